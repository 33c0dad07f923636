/* json_shape.c: reads the parts of a type from the catalog, and converts JSON along them. */
#include "client/files/json_shape.h"

#include <stdlib.h>

#include "base/json/json.h"
#include "base/mem.h"
#include "base/quote.h"
#include "client/files/spelling.h"
#include "client/files/statement.h"

enum { DEPTH_MAX = 16 };
enum form { SCALAR, JSON, BOX, SPATIAL, VECTOR, ARRAY, COMPOSITE, HSTORE };

struct json_shape {
    enum form form;
    char name[64]; /* The name of the attribute, if this is part of a composite type. */
    int part_count;
    struct json_shape *parts; /* The attributes, or the type of the elements. */
};

static const char parts_sql[] =
    "SELECT typoutput, typbasetype, coalesce(atttypid, typelem), attname FROM pg_catalog.pg_type t"
    " LEFT JOIN pg_catalog.pg_attribute ON attrelid OPERATOR(pg_catalog.=) typrelid"
    " AND attnum OPERATOR(pg_catalog.>) 0 AND NOT attisdropped"
    " WHERE t.oid OPERATOR(pg_catalog.=) $1::pg_catalog.oid ORDER BY attnum";

static enum form form_of(const char *output_function)
{
    static const char *const names[] = {[JSON] = "json_out|jsonb_out|",
                                        [BOX] = "box_out|",
                                        [SPATIAL] = "geometry_out|geography_out|",
                                        [VECTOR] = "int2vectorout|oidvectorout|",
                                        [ARRAY] = "array_out|",
                                        [COMPOSITE] = "record_out|",
                                        [HSTORE] = "hstore_out|"};
    const char *dot = strrchr(output_function, '.'), *name = dot ? dot + 1 : output_function;
    enum form form = HSTORE;
    while (form != SCALAR && !spelling_is_one_of((struct field){name, strlen(name)}, names[form]))
        form--;
    return form;
}

bool json_shape_is_spatial(const char *output_function)
{
    return form_of(output_function) == SPATIAL;
}

static int read_type(PGconn *conn, const char *type, int depth, struct json_shape *shape,
                     struct err *err)
{
    PGresult *r;
    int code = 0;
    if (depth > DEPTH_MAX)
        return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED,
                       "the type of a column is nested too deeply");
    if (statement_run(conn, parts_sql, type, &r, err))
        return err->code;
    shape->form = PQntuples(r) ? form_of(PQgetvalue(r, 0, 0)) : SCALAR;
    if (shape->form != SCALAR && strcmp(PQgetvalue(r, 0, 1), "0") != 0) {
        code = read_type(conn, PQgetvalue(r, 0, 1), depth + 1, shape, err);
    } else if (shape->form == ARRAY || (shape->form == COMPOSITE && !PQgetisnull(r, 0, 3))) {
        shape->part_count = PQntuples(r);
        shape->parts = mem_zalloc(shape->part_count, sizeof *shape->parts);
        for (int i = 0; !code && i < shape->part_count; i++) {
            snprintf(shape->parts[i].name, sizeof shape->name, "%s", PQgetvalue(r, i, 3));
            code = read_type(conn, PQgetvalue(r, i, 2), depth + 1, &shape->parts[i], err);
        }
    }
    PQclear(r);
    return code;
}

int json_shape_create(PGconn *conn, const char *type, struct json_shape **out, struct err *err)
{
    struct json_shape *shape = mem_zalloc(1, sizeof *shape);
    if (read_type(conn, type, 0, shape, err)) {
        json_shape_destroy(shape);
        return err->code;
    }
    enum form form = shape->form == ARRAY ? shape->parts->form : shape->form;
    *out = form == SCALAR || form == JSON || form == SPATIAL ? NULL : shape;
    if (!*out)
        json_shape_destroy(shape);
    return 0;
}

static bool has_part(const struct json_shape *shape, enum form form)
{
    bool is_found = shape->form == form;
    for (int i = 0; !is_found && i < shape->part_count; i++)
        is_found = has_part(&shape->parts[i], form);
    return is_found;
}

int json_shape_find_losses(PGconn *conn, unsigned type, const char **pattern, struct err *err)
{
#define BOUNDS "[[]-?[0-9]+:-?[0-9]+[]]=[{]"
    struct json_shape *shape = mem_zalloc(1, sizeof *shape);
    char number[16];
    snprintf(number, sizeof number, "%u", type);
    int code = read_type(conn, number, 0, shape, err);
    if (!code && has_part(shape, SPATIAL))
        *pattern = "^"; /* Their cast to json rounds coordinates and drops M. */
    else if (code || (shape->form != ARRAY && shape->form != COMPOSITE))
        *pattern = NULL;
    else if (shape->form == ARRAY && !shape->parts->part_count)
        *pattern = shape->parts->form == JSON ? "^([[]|[{][{])|[{,]\"null\"" : "^[[]";
    else if (has_part(shape, JSON))
        *pattern = BOUNDS "|[(,]null[,)]|\"null[\\\\\"]";
    else
        *pattern = BOUNDS;
    json_shape_destroy(shape);
    return code;
}

static void free_parts(struct json_shape *shape)
{
    for (int i = 0; i < shape->part_count; i++)
        free_parts(&shape->parts[i]);
    free(shape->parts);
}

void json_shape_destroy(struct json_shape *shape)
{
    if (shape)
        free_parts(shape);
    free(shape);
}

/* Returns the items of an array or an object. */
static struct json_split inside(struct field value)
{
    struct json_split items = source_json_items(value, *value.text);
    items.allows_final_comma = true;
    return items;
}

static bool put_part(const struct json_shape *shape, struct field value, const char *null,
                     struct buf *out)
{
    if (!value.text || spelling_is_one_of(value, "null|")) {
        buf_put_text(out, null);
        return true;
    }
    struct buf text = {0};
    bool is_valid = json_shape_convert(shape, value, &text);
    quote_put(out, buf_text(&text), text.len, '"', '\\');
    buf_done(&text);
    return is_valid;
}

static bool put_array(const struct json_shape *element, struct json_split rest, int depth,
                      struct buf *out)
{
    buf_put_u8(out, '{');
    const char *delimiter = element->form == BOX ? ";" : ",";
    for (struct field value; source_json_take(&rest, &value);) {
        if (depth > DEPTH_MAX)
            return false;
        buf_put(out, delimiter, rest.count > 1);
        bool is_dimension = *value.text == '[' && element->form != JSON && element->form != ARRAY &&
                            element->form != VECTOR;
        if (!(is_dimension ? put_array(element, inside(value), depth + 1, out)
                           : put_part(element, value, "NULL", out)))
            return false;
    }
    buf_put_u8(out, '}');
    return !rest.is_bad;
}

static bool put_vector(struct json_split rest, struct buf *out)
{
    static const struct json_shape number = {SCALAR};
    for (struct field value; source_json_take(&rest, &value);) {
        buf_put(out, " ", rest.count > 1);
        if (!json_shape_convert(&number, value, out))
            return false;
    }
    return !rest.is_bad;
}

static bool put_hstore(struct json_split rest, struct buf *out)
{
    static const struct json_shape text = {SCALAR};
    for (struct field item; source_json_take(&rest, &item);) {
        bool is_key = rest.count % 2;
        buf_put_text(out, !is_key ? "=>" : rest.count > 1 ? "," : "");
        if (!put_part(&text, item, "NULL", out))
            return false;
    }
    return !rest.is_bad;
}

/* Returns the position of the attribute that a quoted key names, or -1. */
static int find_part(const struct json_shape *shape, struct field key)
{
    struct buf name = {0};
    int i = json_unquote(key.text, key.len, &name) ? shape->part_count - 1 : -1;
    while (i >= 0 && strcmp(shape->parts[i].name, buf_text(&name)) != 0)
        i--;
    buf_done(&name);
    return i;
}

static bool put_composite(const struct json_shape *shape, struct json_split rest, struct buf *out)
{
    struct field *values = mem_zalloc(shape->part_count, sizeof *values);
    bool is_valid = true;
    for (struct field key, value = {0}; is_valid && source_json_take(&rest, &key);) {
        int i = source_json_take(&rest, &value) ? find_part(shape, key) : -1;
        is_valid = i >= 0 && !values[i].text;
        if (is_valid)
            values[i] = value;
    }
    buf_put_u8(out, '(');
    for (int i = 0; is_valid && i < shape->part_count; i++) {
        buf_put(out, ",", i > 0);
        is_valid = put_part(&shape->parts[i], values[i], "", out);
    }
    buf_put_u8(out, ')');
    free(values);
    return is_valid && !rest.is_bad;
}

bool json_shape_convert(const struct json_shape *shape, struct field value, struct buf *out)
{
    if (shape->form != JSON && *value.text == '"')
        return json_unquote(value.text, value.len, out);
    if (shape->form == ARRAY)
        return *value.text == '[' && put_array(shape->parts, inside(value), 0, out);
    if (shape->form == VECTOR && *value.text == '[')
        return put_vector(inside(value), out);
    if (shape->form == COMPOSITE)
        return *value.text == '{' && put_composite(shape, inside(value), out);
    if (shape->form == HSTORE)
        return *value.text == '{' && put_hstore(inside(value), out);
    buf_put(out, value.text, value.len);
    return true;
}
