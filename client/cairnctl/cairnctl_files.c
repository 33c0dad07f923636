/* cairnctl_files.c: reads the arguments of "import FILE" and "export", and prints the outcome. */
#include "client/cairnctl/cairnctl_files.h"

#include <inttypes.h>
#include <regex.h>
#include <stdlib.h>

#include "base/err_text.h"
#include "base/mem.h"
#include "client/backup/backup_text.h"
#include "client/cairnctl/admin_command.h"
#include "client/cairnctl/cairnctl_memory.h"
#include "client/cairnctl/cairnctl_target.h"
#include "client/files/export_file.h"
#include "client/files/import_file.h"
#include "client/files/output.h"
#include "client/files/spelling.h"
#include "client/files/unfinished.h"

static enum ctl_exit check_values(const struct ctl_arguments *a)
{
    static const struct {
        const char *option, *pattern, *expected;
    } rules[] = {
        {"--format", "^(csv|tsv|jsonl|geojson[ls]?|parquet|sqlite)$",
         "csv, tsv, jsonl, parquet, geojson, geojsonl, geojsons or sqlite"},
        {"--delimiter", "^([\t !#-~]|tab|\\\\t)$",
         "tab, or one ASCII character other than a quotation mark"},
        {"--quote", "^(double|single|none)$", "double, single or none"},
        {"--header", "^(none|[1-9][0-9]{0,8})$", "a line number or none"},
        {"--skip-lines", "^(none|[0-9]+(-[0-9]+)?(,[0-9]+(-[0-9]+)?)*)$",
         "a list such as 2,40-42, or none"},
        {"--decimal", "^(point|comma)$", "point or comma"},
        {"--date-order", "^(dmy|mdy|ymd)$", "dmy, mdy or ymd"},
    };
    for (size_t i = 0; i < sizeof rules / sizeof *rules; i++) {
        const char *value = ctl_argument(a, rules[i].option);
        regex_t pattern;
        if (!value)
            continue;
        int status = regcomp(&pattern, rules[i].pattern, REG_EXTENDED | REG_NOSUB);
        if (!status) {
            status = regexec(&pattern, value, 0, NULL, 0);
            regfree(&pattern);
        }
        if (status)
            return ctl_arguments_refuse(a, "%s must be %s, not \"%s\"", rules[i].option,
                                        rules[i].expected, value);
    }
    return CTL_DONE;
}

static const char *delimiter_of(const struct ctl_arguments *a, bool is_tsv)
{
    const char *given = ctl_argument(a, "--delimiter");
    return (given ? given[1] : is_tsv) ? "\t" : given;
}

static const char *quote_of(const struct ctl_arguments *a)
{
    const char *given = ctl_argument(a, "--quote");
    if (!given)
        return NULL;
    return strcmp(given, "double") == 0 ? "\"" : strcmp(given, "single") == 0 ? "'" : "";
}

static enum ctl_exit report_failure(const struct ctl_arguments *a, const struct err *err)
{
    struct buf message = {0}, text = {0};
    buf_put_text(&message, err_text_get(err, ERR_FIELD_MESSAGE, &text));
    if (*err->detail)
        buf_printf(&message, ": %s", err_text_get(err, ERR_FIELD_DETAIL, &text));
    backup_progress_clear();
    ctl_print_error(buf_text(&message), err_text_get(err, ERR_FIELD_HINT, &text),
                    err_sqlstate(err->code), ctl_argument(a, "--json"));
    buf_done(&message);
    buf_done(&text);
    return CTL_REFUSED;
}

/* A file decides the size of most buffers, so a lack of memory is an ordinary failure. The server
 * rolls the transaction back when the process exits. */
static void exit_without_memory(void *arguments, size_t bytes)
{
    struct err err;
    ctl_memory_set_handler((struct ctl_memory_handler){0});
    unfinished_remove_all();
    err_set(&err, ERR_OUT_OF_MEMORY, "out of memory");
    err_detail(&err, "could not allocate %zu bytes for the file's rows", bytes);
    err_hint(&err, "Nothing was changed. Give cairnctl more memory, or look for a very long row or "
                   "a quotation mark that is not closed.");
    exit(report_failure(arguments, &err));
}

static struct import_options read_import_options(const struct ctl_arguments *a)
{
    const char *format = ctl_argument(a, "--format"), *decimal = ctl_argument(a, "--decimal");
    bool is_tsv = format && strcmp(format, "tsv") == 0;
    return (struct import_options){
        .table = ctl_argument(a, "--into"),
        .from = ctl_argument(a, "--from"),
        .format = is_tsv ? "csv" : format,
        .encoding = ctl_argument(a, "--encoding"),
        .delimiter = delimiter_of(a, is_tsv),
        .quote = quote_of(a),
        .header = ctl_argument(a, "--header"),
        .skip_lines = ctl_argument(a, "--skip-lines"),
        .null = ctl_argument(a, "--null"),
        .decimal = decimal ? (*decimal == 'c' ? "," : ".") : NULL,
        .date_order = ctl_argument(a, "--date-order"),
        .types = ctl_argument(a, "--types"),
        .primary_key = ctl_argument(a, "--primary-key"),
        .rejects = ctl_argument(a, "--rejects"),
        .keeps_spaces = ctl_argument(a, "--keep-spaces"),
        .keeps_empty_rows = ctl_argument(a, "--keep-empty-rows"),
        .ignores_extra = ctl_argument(a, "--ignore-extra-columns"),
        .scans_all = ctl_argument(a, "--scan-all"),
        .is_dry_run = ctl_argument(a, "--dry-run"),
        .is_quiet = ctl_argument(a, "--quiet"),
        .notes = ctl_argument(a, "--json") ? stderr : stdout,
    };
}

static int import_paths(int argc, char **argv, const char **paths)
{
    struct ctl_arguments a;
    if (ctl_arguments_read_list(argc, argv, paths, &a) || check_values(&a))
        return CTL_WRONG_ARGUMENTS;
    struct import_options o = read_import_options(&a);
    if (o.is_dry_run && o.rejects)
        return ctl_arguments_refuse(&a, "--dry-run cannot be combined with --rejects");
    for (int i = 0; i < a.operand_count; i++)
        if (strstr(paths[i], "://") || strstr(paths[i], "password="))
            return ctl_arguments_refuse(&a,
                                        "the source must be a local file or a postgresql:// URI");
    PGconn *conn;
    enum ctl_exit status = ctl_target_connect(&a, &conn);
    if (status)
        return status;
    struct loader_totals totals;
    struct err err;
    ctl_memory_set_handler((struct ctl_memory_handler){exit_without_memory, &a});
    int code = import_file(conn, paths, a.operand_count, &o, &totals, &err);
    ctl_memory_set_handler((struct ctl_memory_handler){0});
    PQfinish(conn);
    if (code)
        return report_failure(&a, &err);
    if (ctl_argument(&a, "--json"))
        print_json("{\"rows\":%" PRIu64 ",\"rejected\":%" PRIu64 ",\"dry_run\":%s}\n",
                   totals.loaded, totals.rejected, o.is_dry_run ? "true" : "false");
    else
        printf("%s %" PRIu64 " row%s.\n", o.is_dry_run ? "Would import" : "Imported", totals.loaded,
               totals.loaded == 1 ? "" : "s");
    if (totals.rejected)
        fprintf(o.notes, "Rejected rows: %" PRIu64 ". They are in %s.\n", totals.rejected,
                o.rejects);
    if (totals.skipped_sheets)
        fprintf(o.notes, "Unclear sheets skipped: %d.\n", totals.skipped_sheets);
    return totals.rejected || totals.skipped_sheets ? CTL_NOT_HEALTHY : CTL_DONE;
}

int ctl_import_file_main(int argc, char **argv)
{
    const char **paths = mem_zalloc(argc, sizeof *paths);
    int status = import_paths(argc, argv, paths);
    free(paths);
    return status;
}

static enum ctl_exit choose_format(const struct ctl_arguments *a, struct export_options *o)
{
    const char *given = ctl_argument(a, "--format");
    size_t len = output_uncompressed_length(o->path);
    const char *dot = memrchr(o->path, '.', len);
    struct field name = {"csv", 3};
    if (given)
        name = (struct field){given, strlen(given)};
    else if (dot && !strchr(dot, '/'))
        name = (struct field){dot + 1, o->path + len - dot - 1};
    if (spelling_is_one_of(name, "jsonl|ndjson|"))
        o->format = EXPORT_JSON;
    else if (spelling_is_one_of(name, "parquet|"))
        o->format = EXPORT_PARQUET;
    else if (spelling_is_one_of(name, "geojson|"))
        o->format = EXPORT_GEOJSON;
    else if (spelling_is_one_of(name, "geojsonl|"))
        o->format = EXPORT_GEOJSON_LINES;
    else if (spelling_is_one_of(name, "geojsons|"))
        o->format = EXPORT_GEOJSON_SEQUENCE;
    else if (!spelling_is_one_of(name, "csv|tsv|"))
        return ctl_arguments_refuse(a, "the extension or --format must be csv, tsv, jsonl, "
                                       "parquet, geojson, geojsonl or geojsons");
    const char *delimiter = delimiter_of(a, spelling_is_one_of(name, "tsv|"));
    if (o->format != EXPORT_CSV && (delimiter || o->is_for_spreadsheet))
        return ctl_arguments_refuse(a, "--delimiter and --spreadsheet apply only to CSV and TSV");
    o->delimiter = delimiter ? *delimiter : ',';
    return CTL_DONE;
}

int ctl_export_main(int argc, char **argv)
{
    struct ctl_arguments a;
    if (ctl_arguments_read(argc, argv, 1, 2, &a) || check_values(&a))
        return CTL_WRONG_ARGUMENTS;
    struct export_options o = {
        .table = a.operand_count == 2 ? a.operands[0] : NULL,
        .query = ctl_argument(&a, "--query"),
        .path = a.operands[a.operand_count - 1],
        .is_for_spreadsheet = ctl_argument(&a, "--spreadsheet"),
        .may_replace = ctl_argument(&a, "--overwrite"),
        .is_quiet = ctl_argument(&a, "--quiet"),
    };
    if (!o.table == !o.query)
        return ctl_arguments_refuse(&a, "give either TABLE or --query, and then FILE");
    if (choose_format(&a, &o))
        return CTL_WRONG_ARGUMENTS;
    PGconn *conn;
    enum ctl_exit status = ctl_target_connect(&a, &conn);
    if (status)
        return status;
    uint64_t rows;
    struct err err;
    ctl_memory_set_handler((struct ctl_memory_handler){exit_without_memory, &a});
    int code = export_file(conn, &o, &rows, &err);
    ctl_memory_set_handler((struct ctl_memory_handler){0});
    PQfinish(conn);
    if (code)
        return report_failure(&a, &err);
    if (strcmp(o.path, "-") != 0)
        printf("Exported %" PRIu64 " row%s to %s.\n", rows, rows == 1 ? "" : "s", o.path);
    return CTL_DONE;
}
