/* file_list.c: walks a folder and its subfolders. */
#include "client/files/file_list.h"

#include <errno.h>
#include <fts.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "base/mem.h"
#include "client/files/output.h"
#include "client/files/spelling.h"

static int compare_names(const FTSENT **a, const FTSENT **b)
{
    return strverscmp((*a)->fts_name, (*b)->fts_name);
}

static bool has_data_extension(const char *name)
{
    size_t len = output_uncompressed_length(name);
    const char *dot = memrchr(name, '.', len);
    return dot && spelling_is_one_of(
                      (struct field){dot + 1, name + len - dot - 1},
                      "csv|tsv|json|jsonl|ndjson|parquet|xlsx|xlsm|xls|sqlite|sqlite3|zip|");
}

static int visit(FTS *walk, FTSENT *entry, bool takes_all, FILE *notes, struct buf *out,
                 struct err *err)
{
    const char *name = entry->fts_name;
    if (entry->fts_info == FTS_DP)
        return 0;
    /* Such a table also has the files of deleted rows, which only its log tells apart. */
    if (strcmp(name, "_delta_log") == 0 || strcmp(name, ".hoodie") == 0 ||
        strstr(name, ".metadata.json"))
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "Delta Lake, Hudi and Iceberg tables are not supported: \"%s\"",
                       entry->fts_path);
    /* Programs give such names to their markers, locks and unfinished files. */
    bool is_auxiliary = entry->fts_level && strchr("._~", *name) && !strchr(name, '=');
    if (is_auxiliary)
        fts_set(walk, entry, FTS_SKIP);
    else if (entry->fts_errno)
        return err_set(err, ERR_IO_ERROR, "could not read \"%s\": %s", entry->fts_path,
                       strerror(entry->fts_errno));
    /* A broken link is listed, so that its missing rows fail the import. */
    bool is_file = entry->fts_info == FTS_F || entry->fts_info == FTS_SLNONE;
    if (!is_auxiliary && is_file && (takes_all || has_data_extension(name)))
        buf_put(out, entry->fts_path, strlen(entry->fts_path) + 1);
    else if (notes && *name != '.' && (is_auxiliary || entry->fts_info != FTS_D))
        fprintf(notes, "Skipping %s.\n", entry->fts_path);
    return 0;
}

int file_list_add(const char *path, bool takes_all, FILE *notes, struct buf *out, struct err *err)
{
    struct stat file;
    size_t start = out->len;
    int code = 0;
    if (stat(path, &file) || !S_ISDIR(file.st_mode)) {
        buf_put(out, path, strlen(path) + 1);
        return 0;
    }
    FTS *walk = fts_open((char *[]){(char *)path, NULL}, FTS_LOGICAL | FTS_NOCHDIR, compare_names);
    for (FTSENT *entry; walk && !code && (entry = fts_read(walk));)
        code = visit(walk, entry, takes_all, notes, out, err);
    if (!code && errno)
        code = err_set(err, ERR_IO_ERROR, "could not read \"%s\": %s", path, strerror(errno));
    if (walk)
        fts_close(walk);
    if (code || out->len > start)
        return code;
    err_set(err, ERR_INVALID_PARAMETER_VALUE, "the folder \"%s\" has no data files", path);
    return err_hint(err, "Give --format to load files with any extension.");
}

struct listed {
    const char *path;
    char *real;
    size_t shared; /* The length of the ending that both have. It is shorter for a link. */
};

static int compare_listed(const void *left, const void *right)
{
    const struct listed *a = left, *b = right;
    int order = strcmp(a->real, b->real);
    if (!order && a->shared != b->shared)
        return a->shared > b->shared ? -1 : 1;
    return order ? order : strcmp(a->path, b->path);
}

void file_list_drop_links(struct buf *paths, FILE *notes)
{
    struct buf list = {0}, kept = {0};
    const char *start = buf_text(paths), *end = start + paths->len;
    for (const char *at = start; at < end; at += strlen(at) + 1) {
        struct listed file = {at, realpath(at, NULL)};
        if (!file.real)
            continue;
        for (size_t a = strlen(at), b = strlen(file.real); a && b && at[a - 1] == file.real[b - 1];
             a--, b--)
            file.shared++;
        buf_put(&list, &file, sizeof file);
    }
    struct listed *files = (struct listed *)list.data;
    size_t count = list.len / sizeof *files;
    bool *is_dropped = mem_zalloc(paths->len + 1, sizeof *is_dropped);
    if (count)
        qsort(files, count, sizeof *files, compare_listed);
    for (size_t i = 0; i < count; i++) {
        if (i + 1 < count && strcmp(files[i].real, files[i + 1].real) == 0)
            is_dropped[files[i + 1].path - start] = true;
        free(files[i].real);
    }
    for (const char *at = start; at < end; at += strlen(at) + 1)
        if (!is_dropped[at - start])
            buf_put(&kept, at, strlen(at) + 1);
        else if (notes)
            fprintf(notes, "Skipping %s, which is the same file as another.\n", at);
    free(is_dropped);
    buf_done(&list);
    buf_done(paths);
    *paths = kept;
}
