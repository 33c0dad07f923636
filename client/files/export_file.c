/* export_file.c: converts the output of COPY to CSV, JSON Lines or Parquet. */
#include "client/files/export_file.h"

#include <inttypes.h>
#include <stdlib.h>

#include "client/backup/backup_text.h"
#include "client/files/csv_field.h"
#include "client/files/mapping.h"
#include "client/files/output.h"
#include "client/files/spelling.h"
#include "client/files/totals.h"
#include "client/parquet/parquet_schema.h"
#include "client/parquet/parquet_writer.h"

enum {
    BOOL_OID = 16,
    INT8_OID = 20,
    INT2_OID = 21,
    INT4_OID = 23,
    TEXT_OID = 25,
    JSON_OID = 114,
    JSON_ARRAY_OID = 199,
    FLOAT4_OID = 700,
    FLOAT8_OID = 701,
    BPCHAR_OID = 1042,
    VARCHAR_OID = 1043,
    NUMERIC_OID = 1700,
    JSONB_OID = 3802,
    JSONB_ARRAY_OID = 3807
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
    uint64_t rows, formulas, empty_rows;
    /* The header of a CSV file is written after the rows that an import would sample are known. */
    bool is_sampling;
    bool has_marked_heading; /* An import takes every row of such a file as data. */
    struct {
        bool has_words, has_values, would_change;
        bool has_unit, has_numbers; /* The first row has a word, and only numbers follow it. */
        bool has_quoted_start;
    } samples[PARQUET_COLUMNS_MAX];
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

static void sample_text(struct exporter *e, int column, struct field f)
{
    if ((e->rows == 1 || e->samples[column].has_unit) && !spelling_is_missing(spelling_trim(f))) {
        buf_reset(&e->scratch);
        bool is_number = spelling_number(spelling_trim(f), '.', &e->scratch) ||
                         spelling_number(spelling_trim(f), ',', &e->scratch);
        e->samples[column].has_unit = is_number == (e->rows > 1);
        e->samples[column].has_numbers = is_number;
    }
    if (e->samples[column].has_words)
        return;
    enum spelling_fate fate = spelling_predict(f, &e->scratch);
    e->samples[column].has_words = fate == SPELLING_STAYS_TEXT;
    e->samples[column].has_values |= !spelling_is_missing(spelling_trim(f));
    e->samples[column].would_change |= fate == SPELLING_CHANGES;
}

static bool would_change(const struct exporter *e, int column)
{
    return e->samples[column].would_change && e->samples[column].has_values &&
           !e->samples[column].has_words;
}

/* Quotes the heading of a text column that an import would convert, which keeps it text. That mark
 * is visible only beside an unquoted heading. Returns false if it has appended nothing. */
static bool put_marked_heading(struct exporter *e, int column)
{
    const char *name = PQfname(e->columns, column);
    if (!would_change(e, column) && !e->samples[column].has_quoted_start)
        return false;
    for (int i = 0; i < e->count && csv_field_is_word(name, strlen(name)); i++) {
        const char *other = PQfname(e->columns, i);
        if (i != column && !would_change(e, i) &&
            !csv_field_needs_quotes(other, strlen(other), e->options->delimiter)) {
            buf_printf(&e->output.pending, "\"%s\"", name);
            e->has_marked_heading = true;
            return true;
        }
    }
    if (!would_change(e, column))
        return false;
    fprintf(stderr,
            "cairnctl: the text in column \"%s\" looks like numbers or dates; import it into a new "
            "table with --types '%s=text'\n",
            name, name);
    return false;
}

/* Returns true if the text needs quotation marks only so that an import takes its row as data. */
static bool needs_data_mark(const struct exporter *e, int column, struct field f)
{
    bool repeats_header = !column && strcmp(f.text, PQfname(e->columns, 0)) == 0;
    /* Every word for a total has one of these letters. */
    bool is_total = strpbrk(f.text, "oOmM") && totals_is_mentioned(f);
    return (repeats_header || is_total) &&
           !csv_field_needs_quotes(f.text, f.len, e->options->delimiter);
}

static void put_csv_row(struct exporter *e, bool is_header)
{
    const struct export_options *o = e->options;
    struct buf *out = &e->output.pending;
    bool is_empty = !is_header;
    for (int i = 0; i < e->count; i++) {
        const char *text = is_header ? PQfname(e->columns, i) : e->values[i];
        Oid type = is_header ? InvalidOid : PQftype(e->columns, i);
        buf_put(out, &o->delimiter, i > 0);
        if (!text || (is_header && put_marked_heading(e, i)))
            continue;
        is_empty = false;
        if (type == BOOL_OID)
            text = *text == 't' ? "true" : "false";
        bool is_number = type == INT2_OID || type == INT4_OID || type == INT8_OID ||
                         type == FLOAT4_OID || type == FLOAT8_OID || type == NUMERIC_OID;
        size_t len = strlen(text);
        if (e->is_sampling && (type == TEXT_OID || type == VARCHAR_OID || type == BPCHAR_OID))
            sample_text(e, i, (struct field){text, len});
        bool is_formula = csv_field_is_formula(text, len) && (!is_number || text[1] == 'I');
        e->formulas += is_formula;
        if (!is_header && !is_number && !is_formula &&
            needs_data_mark(e, i, (struct field){text, len}))
            buf_printf(out, "\"%s\"", text);
        else
            csv_field_put(out, text, len, o->delimiter, is_formula && o->is_for_spreadsheet);
    }
    buf_put_text(out, o->is_for_spreadsheet ? "\r\n" : "\n");
    e->empty_rows += is_empty;
}

/* Returns true if an import would doubt a sampled row, and no heading is marked for its type. */
static bool needs_marked_heading(const struct exporter *e)
{
    bool has_doubtful_rows = e->empty_rows;
    for (int i = 0; i < e->count; i++) {
        if (would_change(e, i))
            return false;
        has_doubtful_rows |= e->samples[i].has_unit && e->samples[i].has_numbers;
    }
    return has_doubtful_rows && e->count > 1;
}

/* Quotes the first value of the rows. The heading of its column can then be marked without
 * declaring the column text. */
static void quote_first_value(struct exporter *e, struct buf *rows)
{
    const char separators[] = {e->options->delimiter, '\r', '\n', 0}, *text = buf_text(rows);
    size_t start = strspn(text, separators), len = strcspn(text + start, separators);
    int column = 0;
    for (size_t at = start; at && text[at - 1] == *separators; at--)
        column++;
    e->samples[column].has_quoted_start = true;
    if (!len || text[start] == '"')
        return;
    struct buf quoted = {0};
    buf_put(&quoted, text, start);
    buf_printf(&quoted, "\"%.*s\"", (int)len, text + start);
    buf_put_text(&quoted, text + start + len);
    buf_done(rows);
    *rows = quoted;
}

/* Inserts the header before the pending rows. */
static void finish_sample(struct exporter *e)
{
    struct buf rows = e->output.pending;
    e->is_sampling = false;
    if (needs_marked_heading(e))
        quote_first_value(e, &rows);
    buf_init(&e->output.pending);
    buf_put_text(&e->output.pending, e->options->is_for_spreadsheet ? "\xef\xbb\xbf" : "");
    put_csv_row(e, true);
    buf_put(&e->output.pending, rows.data, rows.len);
    buf_done(&rows);
}

static int put_row(struct exporter *e, char *row, struct err *err)
{
    split_row(e, row);
    e->rows++;
    if (e->parquet)
        return parquet_writer_add_row(e->parquet, e->values, err);
    if (e->options->format == EXPORT_CSV) {
        put_csv_row(e, false);
        if (e->is_sampling && e->output.pending.len >= MAPPING_SAMPLE_BYTES)
            finish_sample(e);
        return 0;
    }
    /* A value of type json keeps its line breaks. */
    for (char *at = row; (at = strpbrk(at, "\r\n"));)
        *at = ' ';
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

/* Appends a column in a form that row_to_json does not change. An array that JSON cannot express
 * becomes a string, and spacing follows JSON's own null to tell it from NULL. */
static void put_json_column(struct buf *sql, const char *name, Oid type, bool is_array)
{
    const char *pattern = is_array ? "^[[]" : NULL;
    if (type == JSON_ARRAY_OID || type == JSONB_ARRAY_OID)
        pattern = "^([[]|[{][{])|[{,]\"null\"";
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

static int put_json_query(struct exporter *e, struct err *err)
{
    buf_put_text(&e->sql, "COPY (SELECT pg_catalog.row_to_json(exported.*) FROM (SELECT ");
    for (int i = 0; i < e->count; i++) {
        if (read_type_name(e, i, err))
            return err->code;
        bool is_array = strstr(buf_text(&e->scratch), "[]");
        buf_reset(&e->scratch);
        statement_put_name(&e->scratch, PQfname(e->columns, i));
        buf_put(&e->sql, ",", i > 0);
        put_json_column(&e->sql, buf_text(&e->scratch), PQftype(e->columns, i), is_array);
    }
    buf_printf(&e->sql, " FROM (%s\n) original) exported) TO STDOUT", buf_text(&e->query));
    e->count = 1;
    return 0;
}

static int run(struct exporter *e, struct err *err)
{
    const struct export_options *o = e->options;
    uint64_t shown_us = 0;
    if (output_open(&e->output, o->path, o->may_replace, err) || describe(e, err))
        return err->code;
    if (o->format != EXPORT_JSON)
        buf_printf(&e->sql, "COPY (%s\n) TO STDOUT", buf_text(&e->query));
    else if (put_json_query(e, err))
        return err->code;
    if (o->format == EXPORT_PARQUET && begin_parquet(e, err))
        return err->code;
    e->is_sampling = o->format == EXPORT_CSV;
    if (statement_run(e->conn, buf_text(&e->sql), NULL, NULL, err))
        return err->code;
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
    if (e->parquet)
        parquet_writer_finish(e->parquet);
    if (e->is_sampling)
        finish_sample(e);
    if (e->empty_rows && !e->has_marked_heading)
        fputs("cairnctl: some rows have only null values; import them with --keep-empty-rows\n",
              stderr);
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
    PQclear(e.columns);
    buf_done(&e.query);
    buf_done(&e.sql);
    buf_done(&e.scratch);
    return code;
}
