/* data_file.c: opens a file of any format. A pipe is first copied to a temporary file. */
#include "client/files/data_file.h"

#include <errno.h>
#include <fcntl.h>
#include <sqlite3.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/files/footer.h"
#include "client/files/header_choice.h"
#include "client/files/output.h"
#include "client/files/spelling.h"
#include "client/files/unfinished.h"
#include "client/workbook/workbook.h"

static bool is_format(const struct data_file *f, const char *name)
{
    return strcmp(f->format, name) == 0;
}

/* GeoJSON whose first line is a whole object is also JSON Lines, so it needs its name or --format.
 */
static void recognize_text(struct data_file *f)
{
    const char *name = basename(f->path), *text = buf_text(&f->input.window) + f->input.at;
    size_t len = f->input.window.len - f->input.at;
    const char *first = text + strspn(text, " \t\r\n"), *line_end = first + strcspn(first, "\r\n");
    bool is_json = text[strspn(text, "[ \t\r\n")] == '{' || strcasestr(name, ".json") ||
                   strcasestr(name, ".ndjson");
    f->has_features = source_geojson_recognize(text, len);
    if (f->has_features && (*first != '{' || (*line_end && !json_value_end(first, line_end))))
        f->format = "geojson";
    else
        f->format = is_json ? "jsonl" : "csv";
}

bool data_file_has_geojson_name(const char *path)
{
    size_t len = output_uncompressed_length(path);
    if (len > strlen(".zip") &&
        strncasecmp(path + len - strlen(".zip"), ".zip", strlen(".zip")) == 0)
        len -= strlen(".zip");
    const char *dot = memrchr(path, '.', len);
    return dot && spelling_is_one_of((struct field){dot + 1, path + len - dot - 1},
                                     "geojson|geojsonl|geojsons|geojsonseq|");
}

/* Replaces the input with an uncompressed copy, which allows seeking. */
static int spool_file(struct data_file *f, struct err *err)
{
    struct input *in = &f->input;
    input_name_spool(f->spool, sizeof f->spool);
    unfinished_set(UNFINISHED_SPOOL, f->spool);
    if (input_spool(in, f->spool, &f->fd, err))
        return err->code;
    close(in->fd);
    input_close(in);

    /* SQLite opens the copy by its name. */
    if (!is_format(f, "sqlite") && unlink(f->spool) == 0)
        *f->spool = 0;
    return input_open(in, f->fd, err);
}

static int open_file(struct data_file *f, struct err *err)
{
    struct input *in = &f->input;
    struct stat file;
    bool is_stdin = strcmp(f->path, "-") == 0;
    f->fd = is_stdin ? dup(STDIN_FILENO) : open(f->path, O_RDONLY);
    if (f->fd < 0 || fstat(f->fd, &file))
        return err_set(err, ERR_IO_ERROR, "could not open \"%s\": %s", f->path, strerror(errno));
    if (f->is_one_of_several && !S_ISREG(file.st_mode))
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "a pipe among several files is not supported");

    if (workbook_recognize(f->fd)) {
        if (*f->format)
            return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                           "the file is a workbook, which needs no --format");
        f->format = "workbook";
        return 0;
    }

    if (input_open(in, f->fd, err))
        return err->code;
    snprintf(f->compression, sizeof f->compression, "%s", in->compression ? in->compression : "");

    const char *text = buf_text(&in->window);
    if (strncmp(text, "\xd0\xcf\x11\xe0", 4) == 0)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "a workbook that is compressed or read from a pipe is not supported");
    if (!*f->format && strcmp(text, "SQLite format 3") == 0)
        f->format = "sqlite";
    if (!*f->format && (!strncmp(text, "PAR1\x15", 5) || strcasestr(basename(f->path), ".parquet")))
        f->format = "parquet";

    bool is_binary = is_format(f, "sqlite") || is_format(f, "parquet");
    bool needs_spool = !S_ISREG(file.st_mode) || (is_binary && (in->compression || is_stdin));
    if (needs_spool && spool_file(f, err))
        return err->code;

    if (*f->format)
        return 0;
    if (input_decode(in, f->options->encoding, err))
        return err->code;
    recognize_text(f);
    return 0;
}

static int check_options(const struct data_file *f, struct err *err)
{
    const struct import_options *o = f->options;
    bool is_csv = is_format(f, "csv"), is_workbook = is_format(f, "workbook");
    bool is_jsonl = is_format(f, "jsonl"), is_geojson = is_format(f, "geojson");
    bool is_sqlite = is_format(f, "sqlite"), has_cells = is_csv || is_workbook;
    const struct {
        bool is_given, applies;
        const char *why;
    } rules[] = {
        {o->delimiter || o->quote || o->keeps_spaces, is_csv,
         "--delimiter, --quote and --keep-spaces apply only to CSV and TSV"},
        {o->header || o->null || o->keeps_empty_rows, has_cells,
         "--header, --null and --keep-empty-rows apply only to CSV, TSV and workbooks"},
        {o->encoding, is_csv || is_jsonl || is_geojson, "--encoding applies only to text files"},
        {o->skip_lines, !is_geojson, "--skip-lines does not apply to GeoJSON"},
        {o->skip_lines, has_cells || is_jsonl,
         "--skip-lines applies only to text files and workbooks"},
        {o->from, is_sqlite || is_workbook,
         "--from applies only to SQLite databases and workbooks"},
        {o->table || o->types || o->primary_key, !is_sqlite || o->from,
         "with a SQLite database, --into, --types and --primary-key need --from"}};

    for (size_t i = 0; i < sizeof rules / sizeof *rules; i++)
        if (rules[i].is_given && !rules[i].applies)
            return err_set(err, ERR_INVALID_PARAMETER_VALUE, "%s", rules[i].why);
    return 0;
}

static int fail_in_database(const struct data_file *f, struct err *err)
{
    return err_set(err, ERR_IO_ERROR, "could not open the SQLite database: %s",
                   sqlite3_errmsg(f->db));
}

int data_file_open(struct data_file *f, struct err *err)
{
    const char *name = basename(f->path);
    f->format = f->options->format ? f->options->format : "";
    if (f->prefers_geojson || strncmp(f->format, "geojson", strlen("geojson")) == 0)
        f->format = "geojson";
    if (open_file(f, err)) {
        if (!*f->format && (strcasestr(name, ".jsonl") || strcasestr(name, ".ndjson")))
            f->format = "jsonl";
        f->is_empty = f->input.is_empty && (is_format(f, "jsonl") || is_format(f, "geojson"));
        if (!f->is_empty)
            return err->code;
    }
    input_close(&f->input);
    if (check_options(f, err))
        return err->code;
    if (is_format(f, "workbook"))
        return workbook_open(f->fd, &f->workbook, err);
    if (!is_format(f, "sqlite"))
        return 0;
    if (sqlite3_open_v2(*f->spool ? f->spool : f->path, &f->db, SQLITE_OPEN_READONLY, NULL) ||
        sqlite3_busy_timeout(f->db, 5000) ||
        sqlite3_exec(f->db, "PRAGMA trusted_schema = off; BEGIN", NULL, NULL, NULL))
        return fail_in_database(f, err);
    sqlite3_limit(f->db, SQLITE_LIMIT_LENGTH, INPUT_ROW_BYTES_MAX);
    return 0;
}

static int list_tables(const struct data_file *f, struct buf *out, struct err *err)
{
    static const char sql[] = "SELECT name FROM sqlite_schema WHERE name IN (SELECT name FROM "
                              "pragma_table_list WHERE type IN ('table', 'virtual')) AND type = "
                              "'table' AND name NOT GLOB 'sqlite_*' ORDER BY rowid";
    sqlite3_stmt *tables;
    if (sqlite3_prepare_v2(f->db, sql, -1, &tables, NULL))
        return fail_in_database(f, err);
    while (sqlite3_step(tables) == SQLITE_ROW) {
        buf_put_text(out, (const char *)sqlite3_column_text(tables, 0));
        buf_put_u8(out, 0);
    }
    return sqlite3_finalize(tables) ? fail_in_database(f, err) : 0;
}

/* Reads a sheet to find its tables, unless options describe it as one table. */
static int survey_sheet(const struct data_file *f, struct workbook_sheet *sheet, struct err *err)
{
    if (f->options->header || f->options->skip_lines)
        return workbook_write_sheet(f->workbook, sheet, NULL, err);
    FILE *sink = fopen("/dev/null", "w");
    if (!sink)
        return err_set(err, ERR_IO_ERROR, "could not open /dev/null: %s", strerror(errno));
    int code = workbook_write_sheet(f->workbook, sheet, sink, err);
    fclose(sink);
    return code;
}

static void list_ranges(const struct data_file *f, const struct workbook_sheet *sheet,
                        struct buf *out)
{
    if (f->options->notes)
        fprintf(f->options->notes,
                "The sheet \"%s\" has %d tables. --from with its name loads it as one.\n",
                sheet->name, sheet->table_count);
    for (int i = 0; i < sheet->table_count; i++) {
        buf_put_text(out, sheet->name);
        workbook_range_put(sheet->tables[i], out);
        buf_put_u8(out, 0);
    }
}

static int list_sheets(const struct data_file *f, struct buf *out, struct err *err)
{
    struct workbook_sheet *sheet;
    for (int i = 0; (sheet = workbook_sheet(f->workbook, i)); i++) {
        if (!sheet->is_hidden && survey_sheet(f, sheet, err))
            return err->code;
        if (sheet->table_count > 1)
            list_ranges(f, sheet, out);
        else if (sheet->width)
            buf_put(out, sheet->name, strlen(sheet->name) + 1);
        else if (f->options->notes)
            fprintf(f->options->notes, "Skipping the %s sheet \"%s\".\n",
                    sheet->is_hidden ? "hidden" : "empty", sheet->name);
    }
    return out->len ? 0
                    : err_set(err, ERR_BAD_COPY_FILE_FORMAT, "the workbook has no visible values");
}

int data_file_list(struct data_file *f, struct buf *out, struct err *err)
{
    if (f->options->from)
        buf_put_text(out, f->options->from);
    else if (f->db)
        return list_tables(f, out, err);
    else if (f->workbook)
        return list_sheets(f, out, err);
    buf_put_u8(out, 0);
    return 0;
}

static int read_sheet(struct workbook *w, const char *name, struct source *s, struct err *err)
{
    struct workbook_sheet *sheet;
    struct buf names = {0};
    for (int i = 0; (sheet = workbook_sheet(w, i)); i++)
        if (strncasecmp(sheet->name, name, strlen(sheet->name)) == 0 &&
            workbook_range_parse(name + strlen(sheet->name), &sheet->range))
            return source_sheet_open(s, w, sheet, err);
    for (int i = 0; (sheet = workbook_sheet(w, i)); i++)
        buf_printf(&names, "%s\"%s\"", i ? ", " : "", sheet->name);
    err_set(err, ERR_UNDEFINED_TABLE, "the workbook has no sheet \"%s\"", name);
    err_hint(err, "Its sheets are %s.", buf_text(&names));
    buf_done(&names);
    return err->code;
}

int data_file_read(struct data_file *f, const char *member, struct source *s, struct err *err)
{
    if (f->is_one_of_several) {
        s->label = f->path;
        source_note(s, "\nFile %s", f->path);
    }
    if (*f->compression)
        source_note(s, "Unpacking %s.", f->compression);
    if (is_format(f, "parquet"))
        return source_parquet_open(s, err);
    if (s->label && strchr(strchrnul(s->label, '='), '/'))
        source_note(s, "The values in the names of its folders are loaded only for Parquet files.");
    if (f->db)
        return source_sqlite_open(s, f->db, member, err);
    if (f->workbook)
        return read_sheet(f->workbook, member, s, err);

    /* An invalid byte casts doubt on the encoding of all lines, so it is not just a bad row. */
    if (input_check_text(f->fd, s->encoding, err))
        return err->code;
    if (is_format(f, "geojson"))
        return source_geojson_open(s, err);
    if (is_format(f, "jsonl")) {
        source_json_open(s);
        if (f->has_features)
            source_note(s, "The file looks like GeoJSON, but is read as JSON Lines. After CREATE "
                           "EXTENSION postgis, --format geojson loads its features.");
        return 0;
    }
    return header_choice_open(s, NULL, err) ? err->code : footer_find(s, err);
}

void data_file_close(struct data_file *f)
{
    unfinished_set(UNFINISHED_SPOOL, NULL);
    input_close(&f->input);
    sqlite3_close(f->db);
    if (f->workbook)
        workbook_close(f->workbook);
    if (f->fd >= 0)
        close(f->fd);
    if (*f->spool)
        unlink(f->spool);
}
