/* conversion.c: replaces the marks around the uses of columns with conversions. */
#include "extensions/postgres_fdw/conversion.h"

#include <assert.h>
#include <string.h>

#include "extensions/postgres_fdw/deparse.h"
#include "extensions/postgres_fdw/mark.h"
#include "extensions/postgres_fdw/remote_table.h"
#include "planner/catalog/collation.h"
#include "types/type/array.h"
#include "types/type/numeric/numeric.h"

enum { FRACTION_DIGITS_MAX = 6 };

/* A marked column, as it is declared and as the server has it. */
struct column {
    const struct catalog_view *view;
    const struct cat_column *declared;
    const struct fdw_remote_column *remote;
};

/* ---- comparing the two descriptions ---- */

static bool is_integer(uint32_t type)
{
    return type == TYPE_INT2 || type == TYPE_INT4 || type == TYPE_INT8;
}

static bool is_text(uint32_t type)
{
    return type == TYPE_TEXT || type == TYPE_VARCHAR;
}

/* Returns whether the types differ at most in their limits, so that a cast keeps every value. */
static bool differs_in_width(const struct column *c)
{
    return (is_integer(c->declared->type_oid) && is_integer(c->remote->type)) ||
           (is_text(c->declared->type_oid) && is_text(c->remote->type));
}

/* Returns the declared type modifier, or -1 if that neither rounds nor pads a value. */
static int32_t effective_typmod(const struct cat_column *declared)
{
    uint32_t type = declared->type_oid;
    bool is_timestamp = type == TYPE_TIMESTAMP || type == TYPE_TIMESTAMPTZ;
    bool only_limits = type == TYPE_VARCHAR || array_element_type(type) == TYPE_VARCHAR;
    return only_limits || (is_timestamp && declared->typmod == FRACTION_DIGITS_MAX)
               ? -1
               : declared->typmod;
}

static bool has_declared_type(const struct column *c)
{
    int32_t declared = effective_typmod(c->declared), remote = c->remote->typmod;
    if (c->declared->type_oid != c->remote->type)
        return false;
    if (c->remote->type == TYPE_NUMERIC && declared >= 0 && remote >= 0)
        return numeric_typmod_scale(declared) == numeric_typmod_scale(remote);
    return declared < 0 || declared == remote;
}

static bool has_undeclared_collation(const struct column *c)
{
    if (!c->remote->collation || !fdw_deparse_is_string(c->declared->type_oid))
        return false;

    struct collation declared;
    return !c->remote->is_deterministic ||
           !collation_get(c->view, c->declared->collation, &declared) ||
           strcmp(declared.name, c->remote->collation) != 0;
}

/* ---- conversions ---- */

/* Writes what the output function of a value's type returns. A cast to text differs from that for
 * types such as boolean. */
static void put_output_text(const char *value, struct buf *out)
{
    buf_printf(out, "(CASE WHEN (%s)::text IS NOT NULL THEN concat(%s) END)", value, value);
}

static void put_read(const struct column *c, enum fdw_use use, const char *value, struct buf *out)
{
    bool has_type = has_declared_type(c), has_collation = !has_undeclared_collation(c);
    bool compares_alike = (has_type || differs_in_width(c)) && c->remote->is_deterministic;
    if ((has_type && has_collation) || (use == FDW_COMPARE && compares_alike)) {
        buf_put_text(out, value);
        return;
    }

    buf_put_u8(out, '(');
    if (has_type || differs_in_width(c))
        buf_put_text(out, value);
    else
        put_output_text(value, out);
    buf_put_text(out, "::");
    type_format(c->declared->type_oid, effective_typmod(c->declared), out);
    buf_put_text(out, has_collation ? ")" : " COLLATE \"default\")");
}

/* Writes a call that converts a text to the column's type without naming the type. A null record
 * needs no privilege on the other columns, but a domain among them may refuse it. */
static void put_unnamed_cast(const struct column *c, const char *text, struct buf *out)
{
    const struct fdw_remote_table *table = c->remote->table;
    buf_printf(out, "(json_populate_record(%s%s%s, json_build_object(",
               table->has_domain ? "" : "NULL::", table->name, table->has_domain ? ".*" : "");
    fdw_deparse_literal(out, c->remote->name);
    buf_printf(out, ", %s))).", text);
    fdw_deparse_column(out, c->declared);
}

/* Returns whether the server rounds the value by itself, as it does for an unmarked assignment. */
static bool is_rounded(const struct column *c)
{
    uint32_t type = c->declared->type_oid;
    return is_integer(c->remote->type) &&
           (type == TYPE_NUMERIC || type == TYPE_FLOAT4 || type == TYPE_FLOAT8);
}

/* The server gets the value's text, as it does if the row is written from here. A string column
 * gets no cast, because that would truncate a long value instead of failing. */
static void put_assigned(const struct column *c, const char *value, struct buf *out)
{
    if (c->declared->type_oid == c->remote->type || differs_in_width(c) || is_rounded(c)) {
        buf_put_text(out, value);
        return;
    }

    struct buf text = {0};
    if (is_text(c->declared->type_oid))
        buf_put_text(&text, value);
    else
        put_output_text(value, &text);

    if (c->remote->is_string)
        buf_put_text(out, buf_text(&text));
    else if (c->remote->may_name_type)
        buf_printf(out, "CAST(%s AS %s)", buf_text(&text), c->remote->type_name);
    else
        put_unnamed_cast(c, buf_text(&text), out);
    buf_done(&text);
}

/* ---- marks ---- */

static int load_tables(struct task *task, struct fdw_connection *c, const struct catalog_view *view,
                       const char *sql, struct err *err)
{
    struct buf tables = {0};
    uint32_t count = 0;
    for (const char *at = fdw_mark_find_brace(sql); *at; at = fdw_mark_find_brace(at + 1)) {
        if (*at != '{')
            continue;
        struct fdw_mark mark;
        fdw_mark_read(at, &mark);
        const struct cat_object *table = catalog_view_object(view, mark.table_oid);
        if (bug_if(!table, err)) {
            buf_done(&tables);
            return err->code;
        }
        buf_put(&tables, (const void *)&table, sizeof(const struct cat_object *));
        count++;
    }

    int rc =
        fdw_remote_table_load(task, c, view, (const struct cat_object **)tables.data, count, err);
    buf_done(&tables);
    return rc;
}

/* A column that the server has not described, such as a system column, may have any type and
 * collation. If the server lacks the column, the statement itself reports that. Without any
 * descriptions, a comparison is trusted, because each lookup would otherwise scan the table. */
static void put_converted(const struct fdw_connection *c, const struct catalog_view *view,
                          const struct fdw_mark *mark, const char *value, struct buf *out)
{
    static const struct fdw_remote_column unknown = {.collation = ""};
    const struct cat_object *table = catalog_view_object(view, mark->table_oid);
    struct column column = {view, cat_column_at(table->relation, mark->attnum)};
    column.remote = fdw_remote_table_column(c, view, table, column.declared);

    if (mark->use == FDW_READ || (mark->use == FDW_COMPARE && c->may_read_catalog)) {
        column.remote = column.remote ? column.remote : &unknown;
        put_read(&column, mark->use, value, out);
    } else if (column.remote) {
        put_assigned(&column, value, out);
    } else {
        buf_put_text(out, value);
    }
}

/* Copies `sql` up to its end or to the end of the current mark, and returns that position. */
static const char *replace_marks(const struct fdw_connection *c, const struct catalog_view *view,
                                 const char *sql, struct buf *out)
{
    for (;;) {
        const char *brace = fdw_mark_find_brace(sql);
        buf_put(out, sql, (size_t)(brace - sql));
        if (*brace != '{')
            return brace;

        struct fdw_mark mark;
        struct buf value = {0};
        const char *end = replace_marks(c, view, fdw_mark_read(brace, &mark), &value);
        assert(*end == '}');
        put_converted(c, view, &mark, buf_text(&value), out);
        buf_done(&value);
        sql = end + 1;
    }
}

int fdw_conversion_apply(struct task *task, struct fdw_connection *c,
                         const struct catalog_view *view, const char *sql, struct buf *out,
                         struct err *err)
{
    if (load_tables(task, c, view, sql, err))
        return err->code;
    replace_marks(c, view, sql, out);
    return 0;
}
