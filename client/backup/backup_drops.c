#include "client/backup/backup_drops.h"

#include <stdio.h>

#include "base/sort.h"
#include "client/backup/backup_text.h"

struct drop {
    hlc_time ts;
    enum backup_drop kind;
    char table[200];
};

static int compare_drops(const void *a, const void *b, void *ctx)
{
    const struct drop *x = a, *y = b;
    return (x->ts > y->ts) - (x->ts < y->ts);
}

/* Appends a struct drop for each drop in the file whose preceding moment can be restored. */
static void collect_drops(const struct backup_file *f, struct buf *out)
{
    for (struct buf_reader in = f->drops; f->from && buf_reader_left(&in);) {
        struct drop drop = {.ts = buf_take_le64(&in)};
        size_t len = 0;
        drop.kind = buf_take_u8(&in);
        const char *name = (const char *)buf_take_sized(&in, &len);
        if (in.bad || !drop.kind || drop.kind > BACKUP_DROP_COLUMN)
            return;
        snprintf(drop.table, sizeof drop.table, "%.*s", (int)len, name);
        if (drop.ts > f->from)
            buf_put(out, &drop, sizeof drop);
    }
}

static struct backup_text format_moment_before(const struct drop *drop)
{
    return backup_text_timestamp(hlc_make(hlc_micros(drop->ts) - 1, 0));
}

/* The text for a single chain ends with its latest range, which scripts read, so it has no
 * drops. */
void backup_drops_print(const struct backup_job *job)
{
    static const char *const changes[] = {[BACKUP_DROP_TABLE] = "dropped",
                                          [BACKUP_DROP_ROWS] = "truncated or rewritten",
                                          [BACKUP_DROP_COLUMN] = "column dropped"};
    struct buf list = {0};
    for (size_t i = 0; (job->json || job->names_place) && i < job->chain.n_files; i++)
        collect_drops(job->chain.files[i], &list);
    struct drop *drops = (struct drop *)list.data;
    size_t count = list.len / sizeof *drops;
    if (count)
        sort_stable(drops, count, sizeof *drops, compare_drops, NULL, NULL);
    if (count && !job->json)
        printf("\n%-29s  %-22s  %s\n", "last moment before", "change", "table");
    for (size_t i = 0; i < count; i++) {
        struct backup_text before = format_moment_before(&drops[i]);
        if (job->json)
            print_json("%s{\"before\":\"%s\",\"change\":\"%s\",\"table\":\"%s\"}", i ? "," : "",
                       before.s, changes[drops[i].kind], drops[i].table);
        else
            printf("%-29s  %-22s  %s\n", before.s, changes[drops[i].kind], drops[i].table);
    }
    buf_done(&list);
}

static bool is_within(const char *name, const char *parent)
{
    return parent && strncmp(name, parent, strlen(parent)) == 0 && name[strlen(parent)] == '.';
}

/* Rates how well DATABASE.SCHEMA.TABLE fits what was asked for. 0 means that it does not fit. */
static int rate_name(const char *name, const struct backup_job *job, const char *database)
{
    const struct backup_name *wanted = &job->table;
    const char *schema = strchr(name, '.'), *table = schema ? strchr(schema + 1, '.') : NULL;
    if (!table || job->scope == RESTORE_DATABASE)
        return table && is_within(name, database);
    if (job->scope == RESTORE_SCHEMA)
        return is_within(schema + 1, wanted->schema) * (1 + is_within(name, database));
    if (strcmp(table + 1, wanted->table) == 0)
        return 1 + is_within(schema + 1, wanted->schema) + 2 * is_within(name, database);
    /* All three parts may have been given to --table. */
    return is_within(name, wanted->schema) && strcmp(schema + 1, wanted->table) == 0;
}

void backup_drops_hint(const struct backup_job *job, const char *database, struct err *err)
{
    struct buf list = {0};
    const struct drop *best = NULL;
    int best_rate = 0;
    for (size_t i = 0; i < job->chain.n_files; i++)
        collect_drops(job->chain.files[i], &list);
    for (size_t i = 0; i < list.len / sizeof *best; i++) {
        const struct drop *drop = (const struct drop *)list.data + i;
        int rate = drop->kind == BACKUP_DROP_TABLE ? rate_name(drop->table, job, database) : 0;
        if (rate > best_rate || (best && rate == best_rate && drop->ts > best->ts)) {
            best = drop;
            best_rate = rate;
        }
    }
    if (best && (job->scope == RESTORE_DATABASE || job->scope == RESTORE_SCHEMA)) {
        err_hint(err, "Its last table was dropped just after --as-of '%s'.",
                 format_moment_before(best).s);
    } else if (best) {
        int len = (int)strcspn(best->table, ".");
        err_hint(err,
                 "A table of that name was dropped. To bring it back, use: --database %.*s --table "
                 "%s --as-of '%s'",
                 len, best->table, best->table + len + 1, format_moment_before(best).s);
    }
    buf_done(&list);
}
