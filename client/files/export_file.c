/* export_file.c: converts the output of COPY to CSV, JSON Lines, GeoJSON or Parquet. */
#include "client/files/export_file.h"

#include <inttypes.h>
#include <stdlib.h>

#include "client/backup/backup_text.h"
#include "client/files/csv_field.h"
#include "client/files/export_header.h"
#include "client/files/geojson.h"
#include "client/files/output.h"
#include "client/parquet/parquet_schema.h"
#include "client/parquet/parquet_writer.h"

enum {
    BOOL_OID = 16,
    INT8_OID = 20,
    INT2_OID = 21,
    INT4_OID = 23,
    JSON_OID = 114,
    FLOAT4_OID = 700,
    FLOAT8_OID = 701,
    DATE_OID = 1082,
    TIMESTAMP_OID = 1114,
    TIMESTAMPTZ_OID = 1184,
    NUMERIC_OID = 1700,
    JSONB_OID = 3802
};
enum { FLUSH_BYTES = 256 << 10 };

struct exporter {
    PGconn *conn;
    const struct export_options *options;
    struct buf query, sql, scratch;
    PGresult *columns;
    struct output output;
    struct parquet_writer *parquet;
    const char *values[PARQUET_COLUMNS_MAX];
    int count;
    uint64_t rows, formulas;
    /* The header of a CSV file is written after the rows that an import would sample are known. */
    bool is_sampling;
    struct export_header header;
};

/* Splits and unescapes a row of COPY's text format in place. */
static void split_row(struct exporter *e, char *at)
{
    static const char letters[] = "bfnrtv", meanings[] = "\b\f\n\r\t\v";
    for (int i = 0; i < e->count; i++) {
        char *to = at;
        e->values[i] = at[0] == '\\' && at[1] == 'N' ? NULL : at;
        for (; *at && *at != '\t' && *at != '\n'; at++) {
            const char *letter = *at == '\\' && at[1] ? strchr(letters, *++at) : NULL;
            *to++ = letter ? meanings[letter - letters] : *at;
        }
        at += *at != 0;
        *to = 0;
    }
}

static bool is_number(Oid type)
{
    return type == INT2_OID || type == INT4_OID || type == INT8_OID || type == FLOAT4_OID ||
           type == FLOAT8_OID || type == NUMERIC_OID;
}

static void put_csv_row(struct exporter *e)
{
    const struct export_options *o = e->options;
    struct buf *out = &e->output.pending;
    for (int i = 0; i < e->count; i++) {
        const char *text = e->values[i];
        Oid type = PQftype(e->columns, i);
        buf_put(out, &o->delimiter, i > 0);
        if (!text)
            continue;
        if (type == BOOL_OID)
            text = *text == 't' ? "true" : "false";
        size_t len = strlen(text);
        bool is_formula = csv_field_is_formula(text, len) && (!is_number(type) || text[1] == 'I');
        e->formulas += is_formula;
        csv_field_put(out, text, len, o->delimiter, is_formula && o->is_for_spreadsheet);
    }
    buf_put_text(out, o->is_for_spreadsheet ? "\r\n" : "\n");
}

static void begin_csv(struct exporter *e)
{
    e->header.options = e->options;
    e->header.count = e->count;
    for (int i = 0; i < e->count; i++) {
        struct export_column *c = &e->header.columns[i];
        Oid type = PQftype(e->columns, i);
        c->name = PQfname(e->columns, i);
        c->is_typed = is_number(type) || type == BOOL_OID || type == DATE_OID ||
                      type == TIMESTAMP_OID || type == TIMESTAMPTZ_OID;
        e->formulas += csv_field_is_formula(c->name, strlen(c->name));
    }
}

/* Inserts the header before the pending rows. */
static int finish_sample(struct exporter *e, struct err *err)
{
    struct buf rows = e->output.pending;
    e->is_sampling = false;
    buf_init(&e->output.pending);
    int code = export_header_put(&e->header, &rows, e->rows, &e->output.pending, err);
    buf_put(&e->output.pending, rows.data, rows.len);
    buf_done(&rows);
    return code;
}

static bool is_geojson(const struct exporter *e)
{
    return e->options->format >= EXPORT_GEOJSON;
}

static int put_feature(struct exporter *e, const char *row, struct err *err)
{
    enum export_format format = e->options->format;
    struct buf *out = &e->output.pending;
    if (format == EXPORT_GEOJSON)
        buf_put_text(out, e->rows > 1 ? ",\n" : "\n");
    if (format == EXPORT_GEOJSON_SEQUENCE)
        buf_put_u8(out, GEOJSON_RECORD_SEPARATOR);
    int code = geojson_put_feature((struct field){row, strlen(row)}, out, err);
    buf_put(out, "\n", format != EXPORT_GEOJSON);
    return code;
}

static int put_row(struct exporter *e, char *row, struct err *err)
{
    split_row(e, row);
    e->rows++;
    if (e->parquet)
        return parquet_writer_add_row(e->parquet, e->values, err);
    if (e->options->format == EXPORT_CSV) {
        put_csv_row(e);
        if (!e->is_sampling)
            export_header_watch(&e->header, e->values);
        bool is_full = e->is_sampling && e->output.pending.len >= MAPPING_SAMPLE_BYTES;
        return is_full ? finish_sample(e, err) : 0;
    }
    /* A value of type json keeps its line breaks. */
    for (char *at = row; (at = strpbrk(at, "\r\n"));)
        *at = ' ';
    if (is_geojson(e))
        return put_feature(e, row, err);
    buf_put_text(&e->output.pending, row);
    buf_put_u8(&e->output.pending, '\n');
    return 0;
}

static int describe(struct exporter *e, struct err *err)
{
    const struct export_options *o = e->options;
    buf_printf(&e->query, "%s%s", o->table ? "SELECT * FROM " : "", o->table ? o->table : o->query);
    while (e->query.len && strchr("; \t\r\n", e->query.data[e->query.len - 1]))
        e->query.len--;
    if (statement_begin(e->conn, err) ||
        statement_run(e->conn, "SET TRANSACTION ISOLATION LEVEL REPEATABLE READ, READ ONLY", NULL,
                      NULL, err) ||
        statement_check(e->conn, PQprepare(e->conn, "", buf_text(&e->query), 0, NULL), NULL, err) ||
        statement_check(e->conn, PQdescribePrepared(e->conn, ""), &e->columns, err))
        return err->code;
    e->count = PQnfields(e->columns);
    if (!e->count || e->count > PARQUET_COLUMNS_MAX)
        return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED, "the query must return 1 to 1600 columns");
    for (int i = 0; o->format != EXPORT_CSV && i < e->count; i++)
        for (int k = 0; k < i; k++)
            if (strcmp(PQfname(e->columns, i), PQfname(e->columns, k)) == 0)
                return err_set(err, ERR_DUPLICATE_COLUMN,
                               "two columns are named \"%s\"; rename one with AS",
                               PQfname(e->columns, i));
    return 0;
}

/* Sets `scratch` to the name of a column's type. */
static int read_type_name(struct exporter *e, int column, struct err *err)
{
    PGresult *name;
    buf_reset(&e->scratch);
    buf_printf(&e->scratch, "SELECT pg_catalog.format_type(%u, %d)", PQftype(e->columns, column),
               PQfmod(e->columns, column));
    if (statement_run(e->conn, buf_text(&e->scratch), NULL, &name, err))
        return err->code;
    buf_reset(&e->scratch);
    buf_put_text(&e->scratch, PQgetvalue(name, 0, 0));
    PQclear(name);
    return 0;
}

static int begin_parquet(struct exporter *e, struct err *err)
{
    e->parquet = parquet_writer_create(&e->output.pending);
    for (int i = 0; i < e->count; i++) {
        Oid type = PQftype(e->columns, i);
        struct parquet_column c =
            parquet_schema_choose(PQfname(e->columns, i), type, PQfmod(e->columns, i));
        if (type == NUMERIC_OID && c.logical != LOGICAL_DECIMAL)
            fprintf(stderr,
                    "cairnctl: column \"%s\" is written as text; a Parquet decimal needs a type "
                    "such as numeric(38,2)\n",
                    c.name);
        if (read_type_name(e, i, err))
            return err->code;
        parquet_writer_add_column(e->parquet, c, buf_text(&e->scratch));
    }
    return 0;
}

/* Appends a column in a form that row_to_json does not change. A value whose text matches
 * `pattern` becomes a string, and spacing follows JSON's own null to tell it from NULL. */
static void put_json_column(struct buf *sql, const char *name, Oid type, const char *pattern)
{
    if (type == JSON_OID || type == JSONB_OID)
        buf_printf(sql,
                   "CASE WHEN pg_catalog.%s_typeof(%s) OPERATOR(pg_catalog.=) 'null' THEN '%s' "
                   "ELSE %s::pg_catalog.json END AS ",
                   type == JSON_OID ? "json" : "jsonb", name, SOURCE_JSON_NULL, name);
    else if (pattern)
        buf_printf(
            sql,
            "CASE WHEN %s::pg_catalog.text COLLATE pg_catalog.\"C\" OPERATOR(pg_catalog.~) '%s' "
            "THEN pg_catalog.to_json(%s::pg_catalog.text) ELSE pg_catalog.to_json(%s) END AS ",
            name, pattern, name, name);
    buf_put_text(sql, name);
}

/* Finds the first column of type geometry or geography. */
static int find_geometry(struct exporter *e, int *out, struct err *err)
{
    for (int i = 0; i < e->count; i++) {
        PGresult *type;
        buf_reset(&e->scratch);
        buf_printf(&e->scratch,
                   "SELECT typoutput FROM pg_catalog.pg_type WHERE oid OPERATOR(pg_catalog.=) '%u'",
                   PQftype(e->columns, i));
        if (statement_run(e->conn, buf_text(&e->scratch), NULL, &type, err))
            return err->code;
        bool is_spatial = PQntuples(type) && json_shape_is_spatial(PQgetvalue(type, 0, 0));
        PQclear(type);
        if (is_spatial) {
            *out = i;
            return 0;
        }
    }
    err_set(err, ERR_UNDEFINED_COLUMN, "GeoJSON needs a column of type geometry or geography");
    return err_hint(err, "With the extension postgis, --query can select ST_Point(x, y, 4326).");
}

/* For GeoJSON, the geometry is the first member of each object. */
static int put_json_query(struct exporter *e, struct err *err)
{
    int first = 0;
    if (is_geojson(e) && find_geometry(e, &first, err))
        return err->code;
    buf_put_text(&e->sql, "COPY (SELECT pg_catalog.row_to_json(exported.*) FROM (SELECT ");
    for (int position = 0; position < e->count; position++) {
        int i = position ? position - (position <= first) : first;
        const char *pattern;
        if (json_shape_find_losses(e->conn, PQftype(e->columns, i), &pattern, err))
            return err->code;
        buf_reset(&e->scratch);
        statement_put_name(&e->scratch, PQfname(e->columns, i));
        buf_put(&e->sql, ",", position > 0);
        put_json_column(&e->sql, buf_text(&e->scratch), PQftype(e->columns, i), pattern);
    }
    buf_printf(&e->sql, " FROM (%s\n) original) exported) TO STDOUT", buf_text(&e->query));
    e->count = 1;
    return 0;
}

static int write_rows(struct exporter *e, struct err *err)
{
    const struct export_options *o = e->options;
    uint64_t shown_us = 0;
    e->rows = 0;
    e->is_sampling = o->format == EXPORT_CSV;
    if (statement_run(e->conn, buf_text(&e->sql), NULL, NULL, err))
        return err->code;
    if (o->format == EXPORT_GEOJSON)
        buf_put_text(&e->output.pending, "{\"type\":\"FeatureCollection\",\"features\":[");
    char *row;
    int len;
    while ((len = PQgetCopyData(e->conn, &row, false)) > 0) {
        int code = put_row(e, row, err);
        PQfreemem(row);
        if (code || (!e->is_sampling && e->output.pending.len >= FLUSH_BYTES &&
                     output_flush(&e->output, err)))
            return err->code;
        if (e->rows % 4096 == 0 && !o->is_quiet)
            backup_progress(&shown_us, "%" PRIu64 " rows", e->rows);
    }
    backup_progress_clear();
    if (len == -1 ? statement_finish(e->conn, err) : statement_check(e->conn, NULL, NULL, err))
        return err->code;
    if (o->format == EXPORT_GEOJSON)
        buf_put_text(&e->output.pending, "\n]}\n");
    if (e->parquet)
        parquet_writer_finish(e->parquet);
    if (e->is_sampling)
        return finish_sample(e, err);
    if (o->format == EXPORT_CSV)
        export_header_watch(&e->header, NULL);
    return 0;
}

static int run(struct exporter *e, struct err *err)
{
    const struct export_options *o = e->options;
    if (output_open(&e->output, o->path, o->may_replace, err) || describe(e, err))
        return err->code;
    if (o->format != EXPORT_JSON && !is_geojson(e))
        buf_printf(&e->sql, "COPY (%s\n) TO STDOUT", buf_text(&e->query));
    else if (put_json_query(e, err))
        return err->code;
    if (o->format == EXPORT_CSV)
        begin_csv(e);
    if ((o->format == EXPORT_PARQUET && begin_parquet(e, err)) || write_rows(e, err))
        return err->code;
    /* The second pass reads the same snapshot. Standard output cannot be written again. */
    if (e->header.is_outdated && e->output.partial_path.len) {
        output_close(&e->output);
        if (output_open(&e->output, o->path, o->may_replace, err) || write_rows(e, err))
            return err->code;
    }
    export_header_advise(&e->header);
    if (e->formulas && !o->is_for_spreadsheet)
        fputs("cairnctl: a spreadsheet would run some values as formulas; --spreadsheet prevents "
              "that\n",
              stderr);
    return output_finish(&e->output, err);
}

int export_file(PGconn *conn, const struct export_options *options, uint64_t *row_count,
                struct err *err)
{
    struct exporter e = {.conn = conn, .options = options};
    int code = run(&e, err);
    if (!code)
        *row_count = e.rows;
    if (e.parquet)
        parquet_writer_destroy(e.parquet);
    output_close(&e.output);
    export_header_done(&e.header);
    PQclear(e.columns);
    buf_done(&e.query);
    buf_done(&e.sql);
    buf_done(&e.scratch);
    return code;
}
