/* import_file.c: recognizes the format of a file, and loads its tables. */
#include "client/files/import_file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sqlite3.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/files/destination.h"
#include "client/files/unfinished.h"

struct import {
    PGconn *conn;
    const struct import_options *options;
    const char *path, *format;
    char spool[PATH_MAX]; /* The name of the temporary copy while it has one. */
    int fd;
    struct input input;
    sqlite3 *db;
    FILE *rejects;
    struct buf names; /* The zero-terminated names of the tables so far. */
    struct loader_totals totals;
};

static bool is_format(const struct import *im, const char *name)
{
    return strcmp(im->format, name) == 0;
}

static int open_file(struct import *im, struct err *err)
{
    struct input *in = &im->input;
    struct stat file;
    bool is_stdin = strcmp(im->path, "-") == 0;
    im->fd = is_stdin ? dup(STDIN_FILENO) : open(im->path, O_RDONLY);
    if (im->fd < 0 || fstat(im->fd, &file))
        return err_set(err, ERR_IO_ERROR, "could not open \"%s\": %s", im->path, strerror(errno));
    if (input_open(in, im->fd, err))
        return err->code;
    if (in->compression && im->options->notes)
        fprintf(im->options->notes, "Unpacking %s.\n", in->compression);
    const char *text = buf_text(&in->window);
    if (strncmp(text, "\xd0\xcf\x11\xe0", 4) == 0)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "workbooks are not supported; save the sheet as CSV");
    if (!*im->format && strcmp(text, "SQLite format 3") == 0)
        im->format = "sqlite";
    if (!*im->format &&
        (!strncmp(text, "PAR1\x15", 5) || strcasestr(basename(im->path), ".parquet")))
        im->format = "parquet";
    bool is_binary = is_format(im, "sqlite") || is_format(im, "parquet");
    if (!S_ISREG(file.st_mode) || (is_binary && (in->compression || is_stdin))) {
        const char *directory = getenv("TMPDIR");
        snprintf(im->spool, sizeof im->spool, "%s/cairn-import-XXXXXX",
                 directory ? directory : "/tmp");
        unfinished_set(UNFINISHED_SPOOL, im->spool);
        if (input_spool(in, im->spool, &im->fd, err))
            return err->code;
        close(in->fd);
        input_close(in);
        if (!is_format(im, "sqlite") && unlink(im->spool) == 0)
            *im->spool = 0;
        if (input_open(in, im->fd, err))
            return err->code;
    }
    if (*im->format)
        return 0;
    if (input_decode(in, im->options->encoding, err))
        return err->code;
    text = buf_text(&in->window) + in->at;
    bool is_json = text[strspn(text, "[ \t\r\n")] == '{' ||
                   strcasestr(basename(im->path), ".json") ||
                   strcasestr(basename(im->path), ".ndjson");
    im->format = is_json ? "jsonl" : "csv";
    return 0;
}

static int check_options(const struct import *im, struct err *err)
{
    const struct import_options *o = im->options;
    const char *why = NULL;
    if (!is_format(im, "csv") &&
        (o->delimiter || o->quote || o->header || o->null || o->keeps_spaces))
        why = "--delimiter, --quote, --header, --null and --keep-spaces apply only to CSV and TSV";
    else if (!is_format(im, "csv") && !is_format(im, "jsonl") && (o->encoding || o->skip_lines))
        why = "--encoding and --skip-lines apply only to text files";
    else if (!is_format(im, "csv") && o->keeps_empty_rows)
        why = "--keep-empty-rows applies only to CSV and TSV";
    else if (!is_format(im, "sqlite") && o->from)
        why = "--from applies only to SQLite databases";
    else if (is_format(im, "sqlite") && !o->from && (o->table || o->types || o->primary_key))
        why = "with a SQLite database, --into, --types and --primary-key need --from";
    return why ? err_set(err, ERR_INVALID_PARAMETER_VALUE, "%s", why) : 0;
}

static int claim_name(struct import *im, const char *name, struct err *err)
{
    const char *names = buf_text(&im->names);
    for (size_t at = 0; at < im->names.len; at += strlen(names + at) + 1)
        if (strcmp(names + at, name) == 0) {
            err_set(err, ERR_DUPLICATE_TABLE, "two tables would both be named \"%s\"", name);
            return err_hint(err, "Rename one, or load each table with --from and --into.");
        }
    buf_put(&im->names, name, strlen(name) + 1);
    return 0;
}

static int load_table(struct import *im, const char *name, struct err *err)
{
    char simple[64];
    destination_simplify_name(name, simple);
    if (!*simple && !im->options->table)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "give --into with the name of the table");
    if (claim_name(im, simple, err))
        return err->code;
    struct source *s = source_create(im->fd, im->options);
    struct buf table = {0};
    int code = 0;
    statement_put_name(&table, simple);
    if (im->db)
        code = source_sqlite_open(s, im->db, name, err);
    else if (is_format(im, "parquet"))
        code = source_parquet_open(s, err);
    else if (is_format(im, "csv"))
        code = source_csv_open(s, err);
    else
        source_json_open(s);
    if (!code)
        code = loader_run(im->conn, s, im->options->table ? im->options->table : buf_text(&table),
                          im->rejects, &im->totals, err);
    source_destroy(s);
    buf_done(&table);
    return code;
}

static int load_database(struct import *im, struct err *err)
{
    static const char sql[] = "SELECT name FROM sqlite_schema WHERE name IN (SELECT name FROM "
                              "pragma_table_list WHERE type IN ('table', 'virtual')) AND type = "
                              "'table' AND name NOT GLOB 'sqlite_*' ORDER BY rowid";
    sqlite3_stmt *tables = NULL;
    if (sqlite3_open_v2(*im->spool ? im->spool : im->path, &im->db, SQLITE_OPEN_READONLY, NULL) ||
        sqlite3_busy_timeout(im->db, 5000) ||
        sqlite3_exec(im->db, "PRAGMA trusted_schema = off; BEGIN", NULL, NULL, NULL) ||
        sqlite3_prepare_v2(im->db, sql, -1, &tables, NULL))
        return err_set(err, ERR_IO_ERROR, "could not open the SQLite database: %s",
                       sqlite3_errmsg(im->db));
    sqlite3_limit(im->db, SQLITE_LIMIT_LENGTH, INPUT_ROW_BYTES_MAX);
    int code = im->options->from ? load_table(im, im->options->from, err) : 0;
    while (!code && !im->options->from && sqlite3_step(tables) == SQLITE_ROW)
        code = load_table(im, (const char *)sqlite3_column_text(tables, 0), err);
    if (sqlite3_finalize(tables) && !code)
        return err_set(err, ERR_IO_ERROR, "could not list the SQLite tables: %s",
                       sqlite3_errmsg(im->db));
    return code;
}

/* JSON Lines has no header, so the export of no rows is an empty file. It fits any existing table.
 * `err` has the error for an empty file. */
static int accept_empty_file(struct import *im, const char *stem, struct err *err)
{
    const char *name = basename(im->path), *table = im->options->table;
    char simple[64], quoted[sizeof simple + 2];
    PGresult *found;
    if (!*im->format && (strcasestr(name, ".jsonl") || strcasestr(name, ".ndjson")))
        im->format = "jsonl";
    destination_simplify_name(stem, simple);
    snprintf(quoted, sizeof quoted, "\"%s\"", simple);
    if (!is_format(im, "jsonl") || (!table && !*simple) || check_options(im, err) ||
        statement_run(im->conn, "SELECT pg_catalog.to_regclass($1)", table ? table : quoted, &found,
                      err))
        return err->code;
    bool is_missing = PQgetisnull(found, 0, 0);
    PQclear(found);
    return is_missing ? err->code : 0;
}

static int run(struct import *im, struct err *err)
{
    const struct import_options *o = im->options;
    char stem[NAME_MAX + 1];
    const char *name = basename(im->path);
    snprintf(stem, sizeof stem, "%.*s", (int)strcspn(name, "."), name);
    if (open_file(im, err))
        return im->input.is_empty ? accept_empty_file(im, stem, err) : err->code;
    if (check_options(im, err) || statement_begin(im->conn, err))
        return err->code;
    /* The server reads the dates within composite values. */
    if (o->date_order &&
        statement_run(im->conn, "SELECT pg_catalog.set_config('DateStyle', $1, true)",
                      o->date_order, NULL, err))
        return err->code;
    input_close(&im->input);
    if (o->rejects) {
        im->rejects = fopen(o->rejects, "wx");
        if (!im->rejects)
            return err_set(err, ERR_IO_ERROR, "could not create \"%s\": %s", o->rejects,
                           strerror(errno));
        unfinished_set(UNFINISHED_REJECTS, o->rejects);
        fputs("table,line,error,row\n", im->rejects);
    }
    if (is_format(im, "sqlite") ? load_database(im, err) : load_table(im, stem, err))
        return err->code;
    if (im->rejects && (fflush(im->rejects) || ferror(im->rejects)))
        return err_set(err, ERR_IO_ERROR, "could not write \"%s\": %s", o->rejects,
                       strerror(errno));
    int code = statement_run(im->conn, o->is_dry_run ? "ROLLBACK" : "COMMIT", NULL, NULL, err);
    if (code && PQstatus(im->conn) != CONNECTION_OK)
        err_hint(err, "The import may have been committed. Check the table before you repeat it.");
    return code;
}

int import_file(PGconn *conn, const char *path, const struct import_options *options,
                struct loader_totals *totals, struct err *err)
{
    struct import im = {.conn = conn,
                        .options = options,
                        .path = path,
                        .format = options->format ? options->format : ""};
    int code = run(&im, err);
    unfinished_set(UNFINISHED_SPOOL, NULL);
    unfinished_set(UNFINISHED_REJECTS, NULL);
    if (!code)
        *totals = im.totals;
    input_close(&im.input);
    buf_done(&im.names);
    sqlite3_close(im.db);
    if (im.fd >= 0)
        close(im.fd);
    if (*im.spool)
        unlink(im.spool);
    if (im.rejects) {
        fclose(im.rejects);
        if (code || !im.totals.rejected)
            unlink(options->rejects);
    }
    return code;
}
