/* import_file.c: lists the tables of all files, orders them, and loads them. */
#include "client/files/import_file.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/err_text.h"
#include "base/mem.h"
#include "client/files/data_file.h"
#include "client/files/destination.h"
#include "client/files/file_list.h"
#include "client/files/table_plan.h"
#include "client/files/unfinished.h"

/* A table of a database, a sheet of a workbook, or the whole of any other file. */
struct part {
    const char *path;
    char *member;
    char table[66]; /* The quoted name that it gets without --into. */
    Oid oid;        /* The table, if it existed before the import. */
    bool has_names; /* That table has columns with other names than column1, column2 and so on. */
    bool is_begun, is_loaded;
};

struct import {
    PGconn *conn;
    const struct import_options *options;
    struct buf paths; /* Each is zero-terminated. */
    bool has_several_files;
    struct data_file file; /* Only one file is open at a time. */
    struct part *parts;
    int part_count, loaded_count;
    struct table_plan *plan;
    FILE *rejects;
    struct loader_totals totals;
};

static const char *table_of(const struct import *im, const struct part *p)
{
    return im->options->table ? im->options->table : p->table;
}

/* Adds the file and the member to an error, unless the command line leaves no doubt. */
static int name_origin(const struct import *im, const char *member, struct err *err)
{
    struct buf message = {0}, text = {0};
    if (im->has_several_files)
        buf_printf(&message, "%s: ", im->file.path);
    if (*member && im->part_count > 1)
        buf_printf(&message, "%s \"%s\": ", im->file.workbook ? "sheet" : "table", member);
    buf_put_text(&message, err_text_get(err, ERR_FIELD_MESSAGE, &text));
    err_text_set(err, ERR_FIELD_MESSAGE, buf_text(&message));
    if (*member && im->part_count > 1 && im->file.workbook && !im->options->from) {
        buf_reset(&message);
        buf_put_text(&message, err_text_get(err, ERR_FIELD_HINT, &text));
        err_hint(err, "%s%s--from selects one sheet.", buf_text(&message), message.len ? " " : "");
    }
    buf_done(&message);
    buf_done(&text);
    return err->code;
}

/* Scripts load files with the name of GeoJSON as JSON Lines. That name therefore selects the format
 * only if the table can take geometries. */
static int choose_geojson(struct import *im, struct err *err)
{
    static const char sql[] =
        "SELECT FROM pg_catalog.pg_extension WHERE extname OPERATOR(pg_catalog.=) 'postgis' AND "
        "(pg_catalog.to_regclass($1) IS NULL OR EXISTS (SELECT FROM pg_catalog.pg_attribute JOIN "
        "pg_catalog.pg_type t ON t.oid OPERATOR(pg_catalog.=) atttypid WHERE attrelid "
        "OPERATOR(pg_catalog.=) pg_catalog.to_regclass($1) AND typoutput::pg_catalog.text "
        "OPERATOR(pg_catalog.~) '(^|[.])geo(metry|graphy)_out$'))";
    const char *file = basename(im->file.path), *into = im->options->table;
    char stem[NAME_MAX + 1], simple[64], table[66];
    PGresult *found;
    if (im->options->format || !data_file_has_geojson_name(file))
        return 0;
    snprintf(stem, sizeof stem, "%.*s", (int)strcspn(file, "."), file);
    destination_simplify_name(stem, simple);
    snprintf(table, sizeof table, "\"%s\"", simple);
    if (statement_run(im->conn, sql, into ? into : table, &found, err))
        return err->code;
    im->file.prefers_geojson = PQntuples(found);
    PQclear(found);
    return 0;
}

static int open_file(struct import *im, const char *path, struct err *err)
{
    if (im->file.path == path)
        return 0;
    if (im->file.path)
        data_file_close(&im->file);
    im->file =
        (struct data_file){im->options, path, .is_one_of_several = im->has_several_files, .fd = -1};
    return choose_geojson(im, err) ? (int)err->code : data_file_open(&im->file, err);
}

static int name_table(const struct import *im, struct part *p, bool is_only_member, struct err *err)
{
    enum { STEM_BYTES_MAX = 31, RANGE_BYTES = 10 }; /* This leaves room for the name of a sheet. */
    const char *file = basename(p->path);
    int len = im->file.db ? 0 : (int)strcspn(file, ".");
    char name[NAME_MAX + 1], simple[64];
    bool has_member = im->file.db || !is_only_member || im->options->from;
    /* A range must survive the shortening of the name. No name of a sheet has a colon. */
    const char *range =
        im->file.workbook && strchr(p->member, ':') ? strrchr(p->member, '!') : NULL;
    if (range && len > STEM_BYTES_MAX - RANGE_BYTES)
        len = STEM_BYTES_MAX - RANGE_BYTES;
    snprintf(name, sizeof name, "%.*s %s",
             has_member && len > STEM_BYTES_MAX ? STEM_BYTES_MAX : len, file,
             has_member ? p->member : "");
    destination_simplify_name(name, simple);
    if (!*simple)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "give --into with the name of the table");
    snprintf(p->table, sizeof p->table, "\"%s\"", simple);
    for (const struct part *other = im->parts; other < p; other++)
        if (strcmp(other->table, p->table) == 0) {
            err_set(err, ERR_DUPLICATE_TABLE, "two tables would both be named %s", p->table);
            return err_hint(err, "Rename one, or %s.",
                            other->path == p->path ? "load each table with --from and --into"
                                                   : "load all files into one table with --into");
        }
    return 0;
}

static int add_part(struct import *im, const char *member, bool is_only_member, struct err *err)
{
    static const char sql[] =
        "SELECT pg_catalog.to_regclass($1)::pg_catalog.oid, EXISTS (SELECT FROM "
        "pg_catalog.pg_attribute WHERE attrelid OPERATOR(pg_catalog.=) pg_catalog.to_regclass($1) "
        "AND attnum OPERATOR(pg_catalog.>) 0 AND attname OPERATOR(pg_catalog.!~) '^column[0-9]+$')";
    const struct import_options *o = im->options;
    PGresult *found;
    if (!is_only_member && (o->table || o->types || o->primary_key))
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "with several sheets, --into, --types and --primary-key need --from, such "
                       "as --from '%s'",
                       member);
    im->parts = mem_resize(im->parts, (im->part_count + 1) * sizeof *im->parts);
    struct part *p = &im->parts[im->part_count++];
    *p = (struct part){im->file.path, mem_strdup(member)};
    if ((!o->table && name_table(im, p, is_only_member, err)) ||
        statement_run(im->conn, sql, table_of(im, p), &found, err))
        return err->code;
    p->oid = strtoul(PQgetvalue(found, 0, 0), NULL, 10);
    p->has_names = *PQgetvalue(found, 0, 1) == 't';
    PQclear(found);
    /* The export of no rows as JSON Lines is an empty file. It fits any table, but defines none. */
    p->is_begun = p->is_loaded = im->file.is_empty;
    if (im->file.is_empty && !p->oid && !(o->table && im->has_several_files))
        return err_set(err, ERR_BAD_COPY_FILE_FORMAT, "the file is empty");
    return 0;
}

static int list_parts(struct import *im, const char *const *paths, int count, struct err *err)
{
    struct buf members = {0};
    int code = 0;
    for (int i = 0; i < count; i++)
        if (file_list_add(paths[i], im->options->format, im->options->notes, &im->paths, err))
            return err->code;
    file_list_drop_links(&im->paths, im->options->notes);
    const char *path = buf_text(&im->paths), *end = path + im->paths.len;
    im->has_several_files = count > 1 || strcmp(path, paths[0]) != 0;
    for (; !code && path < end; path += strlen(path) + 1, buf_reset(&members)) {
        code = open_file(im, path, err) ? err->code : data_file_list(&im->file, &members, err);
        const char *names = buf_text(&members);
        for (size_t at = 0; !code && at < members.len; at += strlen(names + at) + 1)
            code = add_part(im, names + at, strlen(names) + 1 == members.len, err);
    }
    buf_done(&members);
    return code ? name_origin(im, "", err) : 0;
}

/* Returns true if the import can go on without a sheet. Existing tables get all sheets or none, so
 * that the command can be repeated. */
static bool may_skip(const struct import *im)
{
    for (int i = 0; i < im->part_count; i++)
        if (im->parts[i].oid)
            return false;
    return im->file.workbook && !im->options->table && !im->options->from &&
           im->totals.skipped_sheets + 1 < im->part_count;
}

static void skip_sheet(struct import *im, const struct part *p, struct err *err)
{
    struct buf text = {0};
    name_origin(im, p->member, err);
    fprintf(stderr, "cairnctl: skipping %s\n", err_text_get(err, ERR_FIELD_MESSAGE, &text));
    fprintf(stderr, "%s\n", err_text_get(err, ERR_FIELD_HINT, &text));
    buf_done(&text);
    im->totals.skipped_sheets++;
}

/* Loads a part, or only adds it to the plan. */
static int read_part(struct import *im, const struct part *p, bool is_planning, struct err *err)
{
    struct import_options options = *im->options;
    if (open_file(im, p->path, err))
        return name_origin(im, "", err);
    options.scans_all |= im->plan && strcmp(im->file.format, "parquet") != 0;
    if (is_planning)
        options.notes = NULL;
    else if (im->loaded_count++ && options.table)
        options.types = options.primary_key = NULL; /* The first file has created the table. */
    struct source *s = source_create(im->file.fd, &options);
    s->has_named_table = p->has_names;
    int code = data_file_read(&im->file, p->member, s, err);
    if (!code)
        code = is_planning ? table_plan_add(im->plan, s, err)
                           : loader_run(im->conn, s, table_of(im, p), im->plan, im->rejects,
                                        &im->totals, err);
    if (code && s->is_unclear && !s->is_loading && may_skip(im)) {
        skip_sheet(im, p, err);
        code = 0;
    }
    source_destroy(s);
    return code ? name_origin(im, p->member, err) : 0;
}

/* Loads the tables that a part's table references, and then the part. */
static int load_part(struct import *im, struct part *p, struct err *err)
{
    static const char sql[] =
        "SELECT confrelid FROM pg_catalog.pg_constraint WHERE contype OPERATOR(pg_catalog.=) 'f' "
        "AND conrelid OPERATOR(pg_catalog.=) pg_catalog.to_regclass($1) AND NOT condeferred";
    PGresult *parents = NULL;
    p->is_begun = true;
    int code =
        p->oid && !im->options->table ? statement_run(im->conn, sql, p->table, &parents, err) : 0;
    for (int i = 0; i < PQntuples(parents); i++) {
        Oid oid = strtoul(PQgetvalue(parents, i, 0), NULL, 10);
        for (struct part *parent = im->parts; !code && parent < im->parts + im->part_count;
             parent++)
            if (parent->oid == oid && parent != p && !parent->is_loaded)
                /* No order satisfies a cycle. */
                code = parent->is_begun ? statement_run(im->conn, "SET CONSTRAINTS ALL DEFERRED",
                                                        NULL, NULL, err)
                                        : load_part(im, parent, err);
    }
    PQclear(parents);
    p->is_loaded = true;
    return code ? code : read_part(im, p, false, err);
}

static int load_parts(struct import *im, struct err *err)
{
    if (im->options->table && im->part_count > 1 && !im->parts->oid)
        im->plan = mem_zalloc(1, sizeof *im->plan);
    for (int i = 0; im->plan && i < im->part_count; i++)
        if (!im->parts[i].is_loaded && read_part(im, &im->parts[i], true, err))
            return err->code;
    for (int i = 0; i < im->part_count; i++)
        if (!im->parts[i].is_loaded && load_part(im, &im->parts[i], err))
            return err->code;
    return 0;
}

static int run(struct import *im, const char *const *paths, int count, struct err *err)
{
    const struct import_options *o = im->options;
    if (statement_begin(im->conn, err) || list_parts(im, paths, count, err))
        return err->code;
    /* The server reads the dates within composite values. */
    if (o->date_order &&
        statement_run(im->conn, "SELECT pg_catalog.set_config('DateStyle', $1, true)",
                      o->date_order, NULL, err))
        return err->code;
    if (o->rejects) {
        im->rejects = fopen(o->rejects, "wx");
        if (!im->rejects)
            return err_set(err, ERR_IO_ERROR, "could not create \"%s\": %s", o->rejects,
                           strerror(errno));
        unfinished_set(UNFINISHED_REJECTS, o->rejects);
        fputs("table,line,error,row\n", im->rejects);
    }
    if (load_parts(im, err))
        return err->code;
    if (im->rejects && (fflush(im->rejects) || ferror(im->rejects)))
        return err_set(err, ERR_IO_ERROR, "could not write \"%s\": %s", o->rejects,
                       strerror(errno));
    int code = statement_run(im->conn, o->is_dry_run ? "ROLLBACK" : "COMMIT", NULL, NULL, err);
    if (code && PQstatus(im->conn) != CONNECTION_OK)
        err_hint(err, "The import may have been committed. Check the table before you repeat it.");
    return code;
}

int import_file(PGconn *conn, const char *const *paths, int count,
                const struct import_options *options, struct loader_totals *totals, struct err *err)
{
    struct import im = {.conn = conn, .options = options};
    int code = run(&im, paths, count, err);
    unfinished_set(UNFINISHED_REJECTS, NULL);
    if (!code)
        *totals = im.totals;
    if (im.file.path)
        data_file_close(&im.file);
    if (im.plan)
        table_plan_destroy(im.plan);
    for (int i = 0; i < im.part_count; i++)
        free(im.parts[i].member);
    free(im.parts);
    buf_done(&im.paths);
    if (im.rejects) {
        fclose(im.rejects);
        if (code || !im.totals.rejected)
            unlink(options->rejects);
    }
    return code;
}
