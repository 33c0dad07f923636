/* destination.c: names, creates and matches the columns of the table. */
#include "client/files/destination.h"

#include <inttypes.h>
#include <regex.h>
#include <stdlib.h>
#include <unicode/uchar.h>

#include "base/mem.h"
#include "base/utf8.h"
#include "client/files/headings.h"
#include "client/files/spelling.h"
#include "client/files/table_plan.h"

void destination_simplify_name(const char *text, char out[64])
{
    size_t used = 0, len = strlen(text), size;
    bool has_gap = false;
    for (size_t at = 0; at < len; at += size) {
        uint32_t code;
        char bytes[4];
        if (!utf8_decode_checked(text, len, at, &code, &size) ||
            !(code == '_' || U_GET_GC_MASK(code) & (U_GC_L_MASK | U_GC_M_MASK | U_GC_N_MASK))) {
            has_gap = used > 0;
            continue;
        }
        size_t count = utf8_encode(u_tolower(code), bytes);
        if (used + has_gap + count > 63)
            break;
        if (has_gap)
            out[used++] = '_';
        memcpy(out + used, bytes, count);
        used += count;
        has_gap = false;
    }
    out[used] = 0;
}

static bool is_positional(const struct source *s)
{
    return s->options->header && strcmp(s->options->header, "none") == 0;
}

static int find_column(const struct mapping *m, int count, const char *name)
{
    while (count-- && strcmp(m->columns[count].name, name) != 0)
        ;
    return count;
}

int destination_name_columns(struct mapping *m, struct err *err)
{
    const struct source *s = m->source;
    for (int i = 0; i < s->column_count; i++) {
        struct mapping_column *c = &m->columns[i];
        const char *heading = s->columns[i].name;
        if (heading[utf8_valid_prefix(heading, strlen(heading))])
            return err_set(err, ERR_BAD_COPY_FILE_FORMAT,
                           "the name of column %d has an invalid byte", i + 1);
        c->is_loaded = *heading || c->filled || !s->delimiter || is_positional(s);
        destination_simplify_name(heading, c->name);
        memcpy(c->stem, c->name, sizeof c->stem);
        if (!*c->name)
            snprintf(c->name, sizeof c->name, "column%d", i + 1);
        /* Every table has system columns with these names. */
        if (spelling_is_one_of((struct field){c->name, strlen(c->name)},
                               "xmin|xmax|cmin|cmax|ctid|tableoid|"))
            memcpy(c->name + strlen(c->name), "_", 2);
        size_t len = utf8_cut(c->name, strlen(c->name), 50);
        for (int number = 2; find_column(m, i, c->name) >= 0; number++)
            snprintf(c->name + len, sizeof c->name - len, "_%d", number);
    }
    return 0;
}

/* Reads --types, in which a comma between parentheses belongs to a type. */
static int read_types(const struct mapping *m, struct field *types, struct err *err)
{
    for (const char *at = m->source->options->types; at && *at; at += *at == ',') {
        char *heading = mem_strdup(at), name[64];
        int len = (int)strcspn(at, "=");
        heading[len] = 0;
        destination_simplify_name(heading, name);
        int column = find_column(m, m->source->column_count, name);
        /* A heading that is not a simplified name selects its own column among similar ones. */
        for (int i = m->source->column_count; strcmp(heading, name) != 0 && i--;)
            if (strcmp(m->source->columns[i].name, heading) == 0)
                column = i;
        free(heading);
        if (column < 0 || !at[len])
            return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                           "--types needs COLUMN=TYPE with a column of the file, not \"%s\"", at);
        types[column].text = at += len + 1;
        for (int depth = 0; *at && (depth || *at != ','); at++)
            depth += (*at == '(') - (*at == ')');
        types[column].len = at - types[column].text;
    }
    return 0;
}

static void put_primary_key(const struct mapping *m, struct buf *sql)
{
    const struct source *s = m->source;
    size_t start = sql->len;
    if (s->options->primary_key) {
        buf_printf(sql, ",\n    PRIMARY KEY (%s)", s->options->primary_key);
        return;
    }
    for (int position = 1; position <= s->column_count; position++)
        for (int i = 0; i < s->column_count; i++)
            if (s->columns[i].key_position == position) {
                buf_put_text(sql, sql->len == start ? ",\n    PRIMARY KEY (" : ", ");
                statement_put_name(sql, m->columns[i].name);
            }
    buf_put(sql, ")", sql->len > start);
}

static int record_headings(PGconn *conn, const char *table, const struct mapping *m,
                           struct err *err)
{
    int code = 0;
    for (int i = 0; !code && i < m->source->column_count; i++) {
        struct buf comment = {0}, sql = {0};
        headings_put_comment(m, i, &comment);
        if (!comment.len)
            continue;
        char *literal = PQescapeLiteral(conn, buf_text(&comment), comment.len);
        buf_printf(&sql, "COMMENT ON COLUMN %s.", table);
        statement_put_name(&sql, m->columns[i].name);
        buf_printf(&sql, " IS %s", literal ? literal : "");
        code = literal ? statement_run(conn, buf_text(&sql), NULL, NULL, err)
                       : statement_check(conn, NULL, NULL, err);
        PQfreemem(literal);
        buf_done(&comment);
        buf_done(&sql);
    }
    return code;
}

/* The name comes from the file, so it must be a type that exists and nothing else. */
static int check_exported_type(PGconn *conn, const struct source *s, int column, bool *is_usable,
                               struct err *err)
{
    const char *type = s->columns[column].exported_type;
    regex_t pattern;
    PGresult *found;
    *is_usable = false;
    if (!type || regcomp(&pattern,
                         "^([a-z0-9_. ]|\"[^\"]+\"|\\([0-9]+(,-?[0-9]+)?\\)|\\[]|"
                         "\\([A-Za-z]+(,[0-9]+)?\\))+$",
                         REG_EXTENDED | REG_NOSUB))
        return 0;
    bool is_name = regexec(&pattern, type, 0, NULL, 0) == 0;
    regfree(&pattern);
    if (is_name) {
        if (statement_run(conn,
                          "SELECT FROM pg_catalog.pg_type WHERE typtype OPERATOR(pg_catalog.<>) "
                          "'p' AND oid OPERATOR(pg_catalog.=) pg_catalog.to_regtype($1)",
                          type, &found, err))
            return err->code;
        *is_usable = PQntuples(found);
        PQclear(found);
    }
    if (!*is_usable)
        source_note(s, "Column \"%s\" was exported with the type %s, which is not available.",
                    s->columns[column].name, type);
    return 0;
}

/* Qualifies the type geometry, because the search path may lack it or have another of that name. */
static int put_postgis_schema(PGconn *conn, struct buf *sql, struct err *err)
{
    PGresult *found;
    if (statement_run(conn,
                      "SELECT extnamespace::pg_catalog.regnamespace FROM pg_catalog.pg_extension "
                      "WHERE extname OPERATOR(pg_catalog.=) 'postgis'",
                      NULL, &found, err))
        return err->code;
    bool is_installed = PQntuples(found);
    if (is_installed)
        buf_printf(sql, "%s.", PQgetvalue(found, 0, 0));
    PQclear(found);
    if (is_installed)
        return 0;
    err_set(err, ERR_UNDEFINED_OBJECT,
            "GeoJSON needs the extension postgis, which this database lacks");
    return err_hint(err, "Run CREATE EXTENSION postgis, and repeat the import.");
}

static int put_inferred_type(PGconn *conn, const struct mapping *m, int column, struct buf *sql,
                             struct err *err)
{
    const struct source_column *c = &m->source->columns[column];
    const struct table_plan_column *planned =
        m->plan ? table_plan_find(m->plan, m->columns[column].name) : NULL;
    bool is_exported = false;
    if (c->is_geometry && (!planned || !strncmp(planned->type, "geometry", strlen("geometry"))) &&
        put_postgis_schema(conn, sql, err))
        return err->code;
    if ((!planned || planned->exported_type) &&
        check_exported_type(conn, m->source, column, &is_exported, err))
        return err->code;
    if (is_exported)
        buf_put_text(sql, c->exported_type);
    else
        buf_put_text(sql, planned ? planned->type : mapping_infer_type(m, column));
    if (c->next_identity && !planned)
        buf_printf(sql, " GENERATED BY DEFAULT AS IDENTITY (START %" PRId64 ")", c->next_identity);
    return 0;
}

/* Appends the columns that only later files have. */
static void put_planned_columns(const struct mapping *m, struct buf *sql)
{
    for (int i = 0; m->plan && i < m->plan->count; i++) {
        int own = find_column(m, m->source->column_count, m->plan->columns[i].name);
        if (own >= 0 && m->columns[own].is_loaded)
            continue;
        buf_put_text(sql, ",\n    ");
        statement_put_name(sql, m->plan->columns[i].name);
        buf_printf(sql, " %s", m->plan->columns[i].type);
    }
}

static int create_table(PGconn *conn, const char *table, struct mapping *m, struct err *err)
{
    struct field types[SOURCE_COLUMNS_MAX] = {0};
    struct buf sql = {0};
    if (read_types(m, types, err))
        return err->code;
    buf_printf(&sql, "CREATE TABLE %s (", table);
    for (int i = 0, count = 0; i < m->source->column_count; i++) {
        struct mapping_column *c = &m->columns[i];
        if (!c->is_loaded)
            continue;
        buf_put_text(&sql, count++ ? ",\n    " : "\n    ");
        statement_put_name(&sql, c->name);
        c->is_inferred = !types[i].text;
        c->is_declared = !c->is_inferred;
        buf_put_u8(&sql, ' ');
        if (c->is_inferred && put_inferred_type(conn, m, i, &sql, err)) {
            buf_done(&sql);
            return err->code;
        }
        buf_put(&sql, types[i].text, types[i].len);
    }
    put_planned_columns(m, &sql);
    put_primary_key(m, &sql);
    buf_put_text(&sql, "\n);");
    source_note(m->source, "%s", buf_text(&sql));
    int code = statement_run(conn, buf_text(&sql), NULL, NULL, err);
    buf_done(&sql);
    return code ? code : record_headings(conn, table, m, err);
}

enum {
    NAME,
    OUTPUT,
    GENERATED,
    ELEMENT_OUTPUT,
    COMMENT,
    ATTRIBUTE,
    MODIFIER,
    DOMAIN_MODIFIER,
    TYPE,
    TYPE_NAME
};

/* The output function identifies the base type, also of a domain. The user's search path is in
 * effect, so every function and operator is qualified. */
#define EQUALS " OPERATOR(pg_catalog.=) "
static const char columns_sql[] =
    "SELECT attname, t.typoutput, attgenerated, e.typoutput,"
    " pg_catalog.col_description(attrelid, attnum), attnum, atttypmod, t.typtypmod, t.oid,"
    " pg_catalog.format_type(atttypid, atttypmod)"
    " FROM pg_catalog.pg_attribute JOIN pg_catalog.pg_type t ON t.oid" EQUALS "atttypid"
    " LEFT JOIN pg_catalog.pg_type b ON b.oid" EQUALS "t.typbasetype"
    " LEFT JOIN pg_catalog.pg_range ON coalesce(b.oid, t.oid)" EQUALS
    "ANY (ARRAY[rngtypid, rngmultitypid])"
    " LEFT JOIN pg_catalog.pg_type e ON e.oid" EQUALS "coalesce(rngsubtype, b.typelem, t.typelem)"
    " WHERE attrelid" EQUALS "pg_catalog.to_regclass($1) AND attnum OPERATOR(pg_catalog.>) 0"
    " AND NOT attisdropped ORDER BY attnum";

static enum mapping_kind kind_of(const char *output_function)
{
    static const char *const functions[MAPPING_OTHER] = {
        [MAPPING_TEXT] = "textout|varcharout|bpcharout|",
        [MAPPING_INTEGER] = "int2out|int4out|int8out|",
        [MAPPING_NUMBER] = "numeric_out|float4out|float8out|",
        [MAPPING_DATE] = "date_out|",
        [MAPPING_TIMESTAMP] = "timestamp_out|",
        [MAPPING_TIMESTAMPTZ] = "timestamptz_out|",
        [MAPPING_JSON] = "json_out|jsonb_out|",
        [MAPPING_ARRAY] = "array_out|",
        [MAPPING_BOOLEAN] = "boolout|",
        [MAPPING_MONEY] = "cash_out|",
        [MAPPING_TIME] = "time_out|",
        [MAPPING_TIMETZ] = "timetz_out|",
        [MAPPING_RANGE] = "range_out|multirange_out|",
    };
    if (strncmp(output_function, "pg_catalog.", strlen("pg_catalog.")) == 0)
        output_function += strlen("pg_catalog.");
    enum mapping_kind kind = MAPPING_TEXT;
    while (kind < MAPPING_OTHER &&
           !spelling_is_one_of((struct field){output_function, strlen(output_function)},
                               functions[kind]))
        kind++;
    return kind;
}

static void describe_column(const PGresult *targets, int target, struct mapping_column *c)
{
    enum { MODIFIER_OFFSET = 4, SCALE_MASK = 0x7ff, SCALE_SIGN = 0x400 };
    long modifier = strtol(PQgetvalue(targets, target, MODIFIER), NULL, 10);
    if (modifier < 0)
        modifier = strtol(PQgetvalue(targets, target, DOMAIN_MODIFIER), NULL, 10);
    c->kind = kind_of(PQgetvalue(targets, target, OUTPUT));
    c->element_kind = kind_of(PQgetvalue(targets, target, ELEMENT_OUTPUT));
    c->attribute = strtol(PQgetvalue(targets, target, ATTRIBUTE), NULL, 10);
    c->scale = c->kind == MAPPING_MONEY ? 2 : -1;
    if (c->kind == MAPPING_NUMBER && modifier >= 0 && !((modifier - MODIFIER_OFFSET) & SCALE_SIGN))
        c->scale = (modifier - MODIFIER_OFFSET) & SCALE_MASK;
}

static int match_headings(const PGresult *targets, struct mapping *m, struct err *err)
{
    struct headings_target names[SOURCE_COLUMNS_MAX];
    for (int i = 0; i < PQntuples(targets); i++)
        names[i] =
            (struct headings_target){PQgetvalue(targets, i, NAME), PQgetvalue(targets, i, COMMENT)};
    return headings_match(m, names, PQntuples(targets), err);
}

/* Prepares the conversion of the file's column `i` to the type of its target. */
static int prepare_column(PGconn *conn, const PGresult *targets, int target, struct mapping *m,
                          int i, struct err *err)
{
    struct mapping_column *c = &m->columns[i];
    describe_column(targets, target, c);
    struct source_column *from = &m->source->columns[i];
    c->has_exported_type = from->exported_type &&
                           strcmp(from->exported_type, PQgetvalue(targets, target, TYPE_NAME)) == 0;
    from->wants_json = from->is_list && c->kind != MAPPING_ARRAY;

    bool has_json = m->source->is_json || from->is_nested;
    bool may_have_parts = c->kind == MAPPING_OTHER || c->kind == MAPPING_ARRAY;
    if (!has_json || !may_have_parts)
        return 0;
    return json_shape_create(conn, PQgetvalue(targets, target, TYPE), &c->shape, err);
}

static int match_columns(PGconn *conn, const PGresult *targets, bool is_new, struct mapping *m,
                         struct buf *copy, struct err *err)
{
    const struct source *s = m->source;
    bool is_used[SOURCE_COLUMNS_MAX] = {0};
    int count = 0;
    if (PQntuples(targets) > SOURCE_COLUMNS_MAX)
        return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED, "the table has more than 1600 columns");
    if (!is_new && !is_positional(s) && match_headings(targets, m, err))
        return err->code;

    for (int i = 0; i < s->column_count; i++) {
        struct mapping_column *c = &m->columns[i];
        if (!c->is_loaded)
            continue;

        int target = is_new ? count : is_positional(s) ? i : c->target;
        const char *heading = *s->columns[i].name ? s->columns[i].name : c->name;
        bool is_extra = target < 0 || target >= PQntuples(targets);
        if (is_extra && !s->options->ignores_extra) {
            err_set(err, ERR_UNDEFINED_COLUMN, "the table has no column \"%s\"", heading);
            return err_hint(err, "Add it, or give --ignore-extra-columns.");
        }
        if (is_extra || *PQgetvalue(targets, target, GENERATED)) {
            source_note(s, "Ignoring column \"%s\", which the table %s.", heading,
                        is_extra ? "lacks" : "generates");
            c->is_loaded = false;
            continue;
        }

        is_used[target] = true;
        if (prepare_column(conn, targets, target, m, i, err))
            return err->code;
        buf_put_text(copy, count++ ? ", " : "");
        statement_put_name(copy, PQgetvalue(targets, target, NAME));
    }

    for (int i = 0; i < PQntuples(targets); i++)
        if (!is_used[i] && !*PQgetvalue(targets, i, GENERATED))
            source_note(s, "Column \"%s\" is not in the file and gets its default.",
                        PQgetvalue(targets, i, NAME));
    return count ? 0
                 : err_set(err, ERR_UNDEFINED_COLUMN, "the table has none of the file's columns");
}

/* Gives the geometry of GeoJSON the name of the first spatial column that no property names. */
static void name_geometry(const PGresult *targets, struct source *s)
{
    struct source_column *geometry = &s->columns[s->column_count ? s->column_count - 1 : 0];
    for (int i = 0; geometry->is_geometry && i < PQntuples(targets); i++) {
        const char *name = PQgetvalue(targets, i, NAME);
        bool is_free = json_shape_is_spatial(PQgetvalue(targets, i, OUTPUT)) &&
                       !*PQgetvalue(targets, i, GENERATED);
        for (const struct source_column *c = s->columns; is_free && c < geometry; c++)
            is_free = strcmp(c->name, name) != 0;
        if (is_free) {
            free(geometry->name);
            geometry->name = mem_strdup(name);
            source_note(s, "The geometries go into column \"%s\".", name);
            return;
        }
    }
}

int destination_prepare(PGconn *conn, const char *table, struct mapping *m, struct buf *copy,
                        struct err *err)
{
    const struct import_options *o = m->source->options;
    PGresult *targets = NULL;
    if (statement_run(conn, columns_sql, table, &targets, err))
        return err->code;
    name_geometry(targets, m->source);
    if (destination_name_columns(m, err)) {
        PQclear(targets);
        return err->code;
    }
    bool is_new = !PQntuples(targets);
    if (is_new || o->types || o->primary_key) {
        PQclear(targets);
        if (!is_new)
            return err_set(err, ERR_DUPLICATE_TABLE,
                           "--types and --primary-key describe a new table, but %s exists", table);
        if (create_table(conn, table, m, err) ||
            statement_run(conn, columns_sql, table, &targets, err))
            return err->code;
    } else {
        source_note(m->source, "Adding rows to the existing table %s.", table);
    }
    buf_printf(copy, "COPY %s (", table);
    int code = match_columns(conn, targets, is_new, m, copy, err);
    buf_put_text(copy, ") FROM STDIN");
    PQclear(targets);
    if (!code)
        mapping_choose(m);
    return code;
}
