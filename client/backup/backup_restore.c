/* backup_restore.c: restores a backup.
 *
 * The client sends a node the catalog objects as of the chosen point in time, and the node replies
 * with the tables whose rows it needs. The client sends those rows, and a single commit makes
 * everything visible (server/sql/ddl/ddl_restore.h).
 */
#include <stdio.h>

#include "client/backup/backup.h"
#include "client/backup/backup_merge.h"
#include "client/backup/backup_partial.h"
#include "client/backup/backup_text.h"

enum { REQUEST_BYTES = 1024 * 1024 };

struct restoring {
    struct backup_job *job;
    const struct backup_file *file; /* The backup file that covers `moment`. */
    hlc_time moment;
    uint32_t n_tables;
    unsigned long long n_rows;
    struct backup_bar bar; /* Counts row versions. */
};

/* Returns the file that covers the requested point in time, or sets `err` and returns NULL. Users
 * give times in microseconds, so a file that ends within the requested microsecond also matches. */
static const struct backup_file *find_moment(const struct backup_job *job, struct err *err)
{
    const struct backup_file *before = NULL, *after = NULL;
    for (size_t i = 0; i < job->chain.n_files && !after; i++) {
        const struct backup_file *f = job->chain.files[i];
        if (f->from && job->as_of && f->from > job->as_of)
            after = f;
        else if (f->from)
            before = f;
    }
    if (before &&
        (job->as_of ? hlc_micros(job->as_of) <= hlc_micros(before->ts) : !job->chain.broken.code))
        return before;
    if (!after && job->chain.broken.code)
        *err = job->chain.broken;
    else
        err_set(err, ERR_INVALID_PARAMETER_VALUE,
                "the backup does not contain the point in time %s",
                job->as_of ? backup_text_timestamp(job->as_of).s : "for which it was started");
    err_hint(err,
             "The nearest values for --as-of: %s before, %s after. \"cairnctl backup ls\" lists "
             "all recovery points.",
             before ? backup_text_timestamp(before->ts).s : "none",
             after ? backup_text_timestamp(after->from).s : "none");
    return NULL;
}

static int send_shard(struct restoring *r, const struct backup_table *table, uint16_t shard,
                      struct err *err)
{
    struct backup_link *link = &r->job->link;
    const struct backup_run *run = backup_chain_run(&r->job->chain, r->file, table->storage, shard);
    const struct history_version *row = NULL;
    struct backup_merge *merge;
    bool is_objects = table->storage == BACKUP_OBJECTS;
    if (backup_merge_open(run, r->moment, &merge, err))
        return err->code;
    int rc = backup_merge_next(merge, &row, err);
    while (!rc && row) {
        struct buf *request =
            backup_link_request(link, is_objects ? BACKUP_ASK_OBJECTS : BACKUP_ASK_ROWS);
        if (!is_objects)
            buf_put_le64(request, table->storage);
        for (; !rc && row && request->len < REQUEST_BYTES;
             rc = backup_merge_next(merge, &row, err)) {
            history_put(request, row);
            r->bar.done += !is_objects;
            r->n_rows += *table->name != 0;
        }
        if (!rc && (is_objects || !r->job->dry_run))
            rc = backup_link_send(link, err);
        backup_progress_bar(&r->bar, "%llu rows; restoring %s", r->n_rows,
                            *table->name ? table->name : "the catalog");
    }
    backup_merge_close(merge);
    return rc;
}

/* Returns the number of the table's row versions, which is an upper bound for its rows. */
static uint64_t count_versions(const struct restoring *r, const struct backup_table *table)
{
    uint64_t count = 0;
    for (uint16_t shard = 0; shard < table->n_shards; shard++) {
        const struct backup_run *run =
            backup_chain_run(&r->job->chain, r->file, table->storage, shard);
        for (; run; run = run->kind == BACKUP_CHANGES ? run->older : NULL)
            count += run->n_versions;
    }
    return count;
}

static int send_table(struct restoring *r, const struct backup_table *table, struct err *err)
{
    int rc = 0;
    bool is_missing = backup_lacks_table(r->file, table->storage);
    uint64_t done_after = r->bar.done + count_versions(r, table);
    r->n_tables += *table->name && !is_missing;
    for (uint16_t shard = 0; shard < table->n_shards && !is_missing && !rc; shard++)
        rc = send_shard(r, table, shard, err);
    r->bar.done = done_after;
    buf_put_le64(backup_link_request(&r->job->link, BACKUP_ASK_INDEX), table->storage);
    return rc || r->job->dry_run ? rc : backup_link_ask(&r->job->link, err);
}

/* Fails if the backup lacks a table in `plan`, unless the whole cluster may be restored in part. */
static int check_complete(const struct restoring *r, struct buf_reader plan, struct err *err)
{
    const struct backup_job *job = r->job;
    const struct backup_file *earlier = NULL;
    struct backup_table table;
    bool lacks = false;
    while (!lacks && backup_table_take(&plan, &table))
        lacks = backup_lacks_table(r->file, table.storage);
    bool has_doubts = r->file->has_doubts && !*job->table.table;
    if (!(lacks || has_doubts) || job->allows_partial)
        return 0;
    for (size_t i = 0; job->chain.files[i] != r->file; i++)
        if (job->chain.files[i]->from && backup_is_whole(job->chain.files[i]))
            earlier = job->chain.files[i];
    struct buf names = {0};
    backup_name_missing(r->file, &names);
    err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
            "the backup as of %s is partial: it lacks %s%s", backup_text_timestamp(r->moment).s,
            lacks ? "the tables " : "the writes of undecided transactions",
            lacks ? buf_text(&names) : "");
    buf_done(&names);
    return err_hint(err, "The last complete point in time for --as-of is: %s.%s",
                    earlier ? backup_text_timestamp(earlier->ts).s : "none",
                    *job->table.table ? "" : " With --allow-partial, these tables are left empty.");
}

static int send_all(struct restoring *r, struct err *err)
{
    struct backup_job *job = r->job;
    const char *names[] = {job->table.schema, job->table.table, job->as.schema, job->as.table};
    struct backup_table table = {.storage = BACKUP_OBJECTS};
    if (send_shard(r, &table, 0, err))
        return err->code;
    struct buf *request = backup_link_request(&job->link, BACKUP_ASK_PLAN);
    for (int i = 0; i < 4; i++)
        buf_put_sized(request, names[i], strlen(names[i]));
    if (backup_link_ask(&job->link, err))
        return err->code;
    struct buf plan = job->link.answer;
    struct buf_reader in = buf_reader_of(plan.data, plan.len);
    job->link.answer = (struct buf){0};
    for (struct buf_reader all = in; backup_table_take(&all, &table);)
        r->bar.total += count_versions(r, &table);
    backup_link_request(&job->link, BACKUP_ASK_BEGIN);
    int rc = check_complete(r, in, err);
    if (!rc && !job->dry_run)
        rc = backup_link_ask(&job->link, err);
    while (!rc && backup_table_take(&in, &table))
        rc = send_table(r, &table, err);
    buf_done(&plan);
    return rc;
}

static int commit(struct backup_link *link, struct err *err)
{
    backup_link_request(link, BACKUP_ASK_COMMIT);
    if (!backup_link_ask(link, err) && !backup_link_finish(link, err))
        return 0;
    return err_detail(err,
                      "The failure occurred during the commit, so either everything or nothing was "
                      "restored. Run the command again: it is refused if the restore succeeded.");
}

int backup_restore(struct backup_job *job, struct err *err)
{
    struct restoring r = {.job = job, .file = find_moment(job, err)};
    if (!r.file)
        return err->code;
    r.moment = job->as_of && job->as_of < r.file->ts ? job->as_of : r.file->ts;
    if (r.file->level > job->link.level)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "the backup has cluster version %u, which is newer than this cluster's "
                       "version %u: upgrade the cluster and finalize the upgrade",
                       r.file->level, job->link.level);
    if (send_all(&r, err))
        return err_detail(err, "Nothing was restored.");
    if (!job->dry_run && commit(&job->link, err))
        return err->code;
    backup_progress_clear();
    const char *done = job->dry_run ? "would restore" : "restored";
    struct backup_text moment = backup_text_timestamp(r.moment);
    if (job->json)
        print_json("{\"as_of\":\"%s\",\"tables\":%u,\"rows\":%llu,\"dry_run\":%s", moment.s,
                   r.n_tables, r.n_rows, job->dry_run ? "true" : "false");
    else if (*job->as.table)
        printf("%s %s.%s as of %s: %llu rows, keys and indexes; no defaults, checks or foreign "
               "keys\n",
               done, job->as.schema, job->as.table, moment.s, r.n_rows);
    else
        printf("%s as of %s: %u tables, %llu rows\n", done, moment.s, r.n_tables, r.n_rows);
    if (!*job->as.table)
        backup_print_missing(r.file, "left empty:", job->json);
    if (job->json)
        printf("}\n");
    return 0;
}
