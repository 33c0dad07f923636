/* backup_create.c: creates and extends backups. Each round reads every shard at one timestamp and
 * adds one file to the chain.
 *
 * A shard that is already in the backup is updated in one of two ways, which may change from page
 * to page:
 * - By history. The leader still has every row version since the last file, and sends only those.
 * - By comparison. Tombstones may have been garbage collected, so the leader sends the newer rows
 *   and the keys of all other rows. A key that exists only in the backup has been deleted.
 *
 * History does not reveal writes that the cluster has lost through --recover, --accept-loss or
 * stores restored from a snapshot. Such a loss always involves a restart of every node, so history
 * is trusted only if it comes through a node that has been running since the last file.
 * The recovery of a single group instead makes its leader report that the history was collected.
 */
#include <stdio.h>

#include "base/encoding/key.h"
#include "client/backup/backup.h"
#include "client/backup/backup_env.h"
#include "client/backup/backup_merge.h"
#include "client/backup/backup_partial.h"
#include "client/backup/backup_text.h"

enum { ROUNDS_MAX = 20, PAUSE_US = 200000, REST_US_MAX = 500000, PATIENCE_US = 60000000 };
/* How long to wait for a silent node before trying another. This is shorter than the time for which
 * the cluster retains row versions for a silent node (storage/txn/recovery/txn_upkeep.c). */
enum { SILENCE_MS = 4000 };

static volatile sig_atomic_t is_stopping;

struct round {
    struct backup_job *job;
    bool is_archive;
    hlc_time floor; /* The round reads all row versions newer than this timestamp. */
    struct backup_file file;
    struct backup_writer writer;
    struct buf tables;     /* The list of tables from the OPEN response. */
    struct buf missing;    /* The tables of unavailable groups. file.missing points into it. */
    bool tolerates_groups; /* Whether the round was opened with OPEN_AVAILABLE. */
    uint32_t n_tables;
    /* The name of a table whose data was lost to DDL or a node restart before it was read, or "".
     */
    char lost[200];
    struct backup_bar bar; /* Counts the shards of user tables. */
};

struct shard {
    const struct backup_table *table;
    uint16_t number;
    /* The shard's newest run in the backup, or NULL if the shard is new. */
    const struct backup_run *had;
    struct history_range range;
    struct buf after;
    /* Reads the backup's existing rows for the comparison. It is opened on first use. */
    struct backup_merge *merge;
    const struct history_version *old;
};

/* ---- requests that fail over between nodes ---- */

static void note_lost(struct round *r, const struct shard *s)
{
    snprintf(r->lost, sizeof r->lost, "%s", *s->table->name ? s->table->name : "the catalog");
}

static int ask_open(struct round *r, struct err *err)
{
    struct buf *request = backup_link_request(
        &r->job->link, r->tolerates_groups ? BACKUP_ASK_OPEN_AVAILABLE : BACKUP_ASK_OPEN);
    buf_put_le64(request, r->floor);
    buf_put_le64(request, r->file.ts);
    /* A file that has begun as a complete one must stay complete after a change of node. */
    if (r->tolerates_groups)
        buf_put_u8(request, r->file.ts ? r->file.is_partial : r->job->allows_partial);
    if (backup_link_ask(&r->job->link, err))
        return err->code;
    /* Read the cluster version again after OPEN. An upgrade may have been finalized since the
     * handshake, and the snapshot may then contain the new formats. */
    struct buf opened = r->job->link.answer;
    r->job->link.answer = (struct buf){0};
    int rc = backup_link_handshake(&r->job->link, err);
    buf_done(&r->job->link.answer);
    r->job->link.answer = opened;
    return rc;
}

static int ask_page(struct round *r, const struct shard *s, struct err *err)
{
    struct buf *request = backup_link_request(&r->job->link, BACKUP_ASK_READ);
    buf_put_le64(request, s->table->storage);
    buf_put_le16(request, s->number);
    history_range_put(request, &s->range);
    int rc = backup_link_ask(&r->job->link, err);
    /* An empty response means that the node failed, so fetch its error. */
    return rc || r->job->link.answer.len ? rc : backup_link_finish(&r->job->link, err);
}

/* Requests the next page of shard `s`, or opens the round if `s` is NULL. After a transient error,
 * tries the nodes in turn for PATIENCE_US, or until it is stopped when archiving. */
static int request_with_retries(struct round *r, const struct shard *s, struct err *err)
{
    r->job->link.silence_ms_max = SILENCE_MS;
    int rc = s ? ask_page(r, s, err) : ask_open(r, err);
    uint64_t until = backup_clock_us() + PATIENCE_US;
    if (backup_link_may_retry(rc))
        fprintf(stderr, "cairnctl: %s; trying the other nodes\n", err->message);
    while (backup_link_may_retry(rc)) {
        rc = backup_link_connect(&r->job->link, err);
        if (!rc)
            rc = ask_open(r, err);
        if (!rc && s)
            rc = ask_page(r, s, err);
        if (!rc && s && r->job->link.boot_ts > r->file.ts)
            note_lost(r, s);
        if (!rc || (r->is_archive ? is_stopping : backup_clock_us() > until))
            break;
        backup_progress(&r->bar.shown_us, "waiting for the cluster: %s", err->message);
        backup_sleep_us(PAUSE_US);
    }
    return rc;
}

/* ---- copying one shard ---- */

static int compare_keys(const struct history_version *a, const uint8_t *key, size_t key_len)
{
    return key_compare(a->key, a->key_len, key, key_len);
}

/* Advances through the backup's rows up to the key of `v`, or to the end if `v` is NULL. The
 * cluster no longer has the rows between the previous key and that one, so they are written as
 * deletions. Fails if `v` refers to a row that the backup should have but lacks. */
static int compare_up_to(struct round *r, struct shard *s, const struct history_version *v,
                         struct err *err)
{
    bool is_known = false;
    int cmp;
    if (!s->merge && (backup_merge_open(s->had, s->range.known, &s->merge, err) ||
                      backup_merge_next(s->merge, &s->old, err)))
        return err->code;
    while (s->old && (cmp = v ? compare_keys(s->old, v->key, v->key_len) : -1) <= 0) {
        struct history_version gone = {.kind = HISTORY_DELETE,
                                       .ts = r->file.ts,
                                       .key = s->old->key,
                                       .key_len = s->old->key_len};
        bool is_gone = cmp < 0 && compare_keys(s->old, s->range.after, s->range.after_len) > 0;
        is_known = cmp == 0 && s->old->ts == v->ts;
        if ((is_gone && backup_writer_add(&r->writer, &gone, err)) ||
            backup_merge_next(s->merge, &s->old, err))
            return err->code;
    }
    if (!v || v->kind != HISTORY_KNOWN || is_known)
        return 0;
    err_set(err, ERR_DATA_CORRUPTED, "%s has an old row that is missing from the backup",
            *s->table->name ? s->table->name : "the catalog");
    return err_hint(err, "The cluster may have lost writes. Keep this backup, and start a new one "
                         "in another directory.");
}

static int take_page(struct round *r, struct shard *s, uint8_t flags, struct buf_reader *in,
                     struct err *err)
{
    bool compares = s->had && s->range.floor != s->range.known;
    struct history_version v = {0};
    while (history_take(in, &v))
        if ((compares && compare_up_to(r, s, &v, err)) ||
            (v.kind != HISTORY_KNOWN && backup_writer_add(&r->writer, &v, err)))
            return err->code;
    if (in->bad)
        return backup_link_fail_answer(err);
    if (flags & HISTORY_LAST)
        return compares && !(flags & HISTORY_DROPPED) ? compare_up_to(r, s, NULL, err) : 0;
    buf_reset(&s->after);
    buf_put(&s->after, v.key, v.key_len);
    s->range.after = s->after.data;
    s->range.after_len = s->after.len;
    s->range.after_ts = v.ts;
    return 0;
}

/* Sleeps after a page in proportion to the time that it took, to keep to --pace. A busy cluster
 * therefore gets longer pauses. Reading history is not paced, because it must keep up with writers.
 */
static void pause_after_page(const struct round *r, const struct shard *s, uint64_t worked_us)
{
    uint64_t us = worked_us * (100 - r->job->pace_percent) / r->job->pace_percent;
    if (s->range.floor != s->range.known)
        backup_sleep_us(us < REST_US_MAX ? us : REST_US_MAX);
}

static int copy_pages(struct round *r, struct shard *s, struct err *err)
{
    const struct backup_link *link = &r->job->link;
    uint8_t flags = 0;
    backup_writer_begin_run(&r->writer, s->table->storage, s->number);
    while (!(flags & HISTORY_LAST)) {
        uint64_t began = backup_clock_us();
        if (request_with_retries(r, s, err))
            return err->code;
        struct buf_reader in = buf_reader_of(link->answer.data, link->answer.len);
        flags = buf_take_u8(&in);
        if (flags & HISTORY_COLLECTED)
            s->range.floor = r->file.from = r->file.ts;
        r->writer.run.is_in_doubt |= (flags & HISTORY_IN_DOUBT) != 0;
        if (flags & (HISTORY_NARROWED | HISTORY_DROPPED))
            note_lost(r, s);
        if (take_page(r, s, flags, &in, err))
            return err->code;
        backup_progress_bar(&r->bar, "%llu rows, %s written; reading %s",
                            (unsigned long long)r->file.n_versions,
                            backup_text_size(r->file.size_bytes).s, s->table->name);
        if (!(flags & HISTORY_LAST))
            pause_after_page(r, s, backup_clock_us() - began);
    }
    enum backup_run_kind kind = s->had ? BACKUP_CHANGES : BACKUP_BASE;
    return backup_writer_end_run(&r->writer, flags & HISTORY_DROPPED ? BACKUP_CUT : kind, err);
}

static int copy_table(struct round *r, const struct backup_table *table, struct err *err)
{
    const struct backup_file *last = backup_chain_last(&r->job->chain);
    int rc = 0;
    bool is_missing = backup_lacks_table(&r->file, table->storage);
    for (uint16_t i = 0; i < table->n_shards && !rc; i++) {
        struct shard s = {.table = table, .number = i, .range = {0, r->floor, r->file.ts}};
        if (is_missing) { /* A cut run makes the next file copy all rows again. */
            backup_writer_begin_run(&r->writer, table->storage, i);
            rc = backup_writer_end_run(&r->writer, BACKUP_CUT, err);
            continue;
        }
        s.had = backup_chain_run(&r->job->chain, last, table->storage, i);
        if (s.had && s.had->is_in_doubt)
            s.had = NULL;
        s.range.known = s.had ? last->ts : 0;
        rc = copy_pages(r, &s, err);
        r->bar.done += *table->name != 0;
        backup_merge_close(s.merge);
        buf_done(&s.after);
    }
    return rc;
}

/* ---- a round ---- */

/* Reads the unavailable groups and their tables from the response to OPEN_AVAILABLE. */
static int take_unavailable(struct round *r, struct buf_reader *in, struct err *err)
{
    size_t groups_len = 0, tables_len = 0;
    const uint8_t *groups = buf_take_sized(in, &groups_len);
    const uint8_t *tables = buf_take_sized(in, &tables_len);
    if (in->bad || groups_len % 4 || (tables_len && !groups_len))
        return backup_link_fail_answer(err);
    buf_put(&r->missing, tables, tables_len);
    r->file.missing = buf_reader_of(r->missing.data, r->missing.len);
    r->file.is_partial = r->job->allows_partial && groups_len;
    if (!tables_len || r->job->allows_partial)
        return 0;
    struct buf text = {0};
    for (size_t at = 0; at < groups_len && at < 40; at += 4)
        buf_printf(&text, "%s%u", at ? ", " : "", load_le32(groups + at));
    buf_printf(&text, "%s %s unavailable, with the tables ", groups_len > 40 ? " and others" : "",
               groups_len > 4 ? "are" : "is");
    backup_name_missing(&r->file, &text);
    err_set(err, ERR_SYSTEM_ERROR, "group%s %s", groups_len > 4 ? "s" : "", buf_text(&text));
    buf_done(&text);
    return err_hint(err, "See \"cairnctl status\". To back up the other tables, run "
                         "\"cairnctl backup create\" with --allow-partial.");
}

static int open_round(struct round *r, struct err *err)
{
    const struct backup_file *last = backup_chain_last(&r->job->chain);
    const struct backup_link *link = &r->job->link;
    struct backup_table table;
    if (r->job->chain.broken.code) {
        *err = r->job->chain.broken;
        return err->code;
    }
    if (last && strcmp(last->cluster, link->cluster) != 0) {
        err_set(err, ERR_OBJECT_IN_USE, "%s is a backup of cluster %.8s, but this is cluster %.8s",
                r->job->chain.store->place, last->cluster, link->cluster);
        return err_hint(err, "Use a separate directory for each cluster. A restored cluster counts "
                             "as a new cluster.");
    }
    /* An archive waits for unavailable groups instead. */
    r->tolerates_groups = !r->is_archive && link->level >= BACKUP_PARTIAL_LEVEL;
    if (r->job->allows_partial && !r->tolerates_groups)
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "a backup cannot be partial until the upgrade is finalized");
    if (request_with_retries(r, NULL, err))
        return err->code;
    struct buf_reader in = buf_reader_of(link->answer.data, link->answer.len);
    r->file.ts = buf_take_le64(&in);
    r->file.from = buf_take_le64(&in);
    if (r->tolerates_groups && take_unavailable(r, &in, err))
        return err->code;
    r->file.level = link->level;
    snprintf(r->file.cluster, sizeof r->file.cluster, "%s", link->cluster);
    if (!r->floor || link->boot_ts > r->floor)
        r->floor = r->file.from = r->file.ts;
    buf_put(&r->tables, in.at, buf_reader_left(&in));
    while (backup_table_take(&in, &table)) {
        bool is_counted = *table.name && !backup_lacks_table(&r->file, table.storage);
        r->n_tables += is_counted;
        r->bar.total += is_counted ? table.n_shards : 0;
    }
    if (in.bad)
        return backup_link_fail_answer(err);
    if (last && r->file.ts <= last->ts)
        return err_set(err, ERR_SERIALIZATION_FAILURE,
                       "the cluster's clock is earlier than the latest time in the backup");
    return 0;
}

static int write_round(struct round *r, struct err *err)
{
    struct buf_reader in = buf_reader_of(r->tables.data, r->tables.len);
    struct backup_table table;
    r->writer.file = &r->file;
    int rc = backup_chain_begin(&r->job->chain, &r->file, err);
    while (!rc && backup_table_take(&in, &table))
        rc = copy_table(r, &table, err);
    if (*r->lost)
        r->file.from = 0;
    if (!rc)
        rc = backup_writer_finish(&r->writer, err);
    if (!rc)
        rc = backup_chain_commit(&r->job->chain, err);
    backup_chain_end(&r->job->chain);
    backup_writer_done(&r->writer);
    backup_progress_clear();
    return rc;
}

/* The backup is complete even if the cluster does not learn of it. */
static void record_round(const struct round *r)
{
    struct backup_link *link = &r->job->link;
    const char *place = r->job->chain.store->place;
    struct err err;
    if (!r->job->is_recorded || link->level < BACKUP_NOTE_LEVEL || !r->file.from ||
        !backup_is_whole(backup_chain_last(&r->job->chain)))
        return;
    buf_put_sized(backup_link_request(link, BACKUP_ASK_NOTE), place, strlen(place));
    if (backup_link_ask(link, &err)) {
        fprintf(stderr, "cairnctl: the cluster's status will not show this backup: %s\n",
                err.message);
        backup_env_disconnect(link); /* A late response must not pass for the next one. */
    }
}

static int run_round(struct round *r, struct err *err)
{
    int rc = open_round(r, err);
    if (!rc && !r->job->dry_run)
        rc = write_round(r, err);
    if (!rc && !r->job->dry_run)
        record_round(r);
    buf_done(&r->tables);
    return rc;
}

/* ---- the subcommands ---- */

/* Prints a summary of the files that were added, starting at position `first` in the chain. */
static void report(const struct round *r, size_t first)
{
    const struct backup_job *job = r->job;
    unsigned long long rows = 0, bytes = 0;
    for (size_t i = first; i < job->chain.n_files; i++) {
        rows += job->chain.files[i]->n_versions;
        bytes += job->chain.files[i]->size_bytes;
    }
    if (job->json)
        print_json(
            "{\"as_of\":\"%s\",\"from\":\"%s\",\"incremental\":%s,\"tables\":%u,\"rows\":%llu,"
            "\"bytes\":%llu,\"dry_run\":%s",
            backup_text_timestamp(r->file.ts).s, backup_text_timestamp(r->file.from).s,
            first ? "true" : "false", r->n_tables, rows, bytes, job->dry_run ? "true" : "false");
    else if (job->dry_run)
        printf("would back up %s of %u tables of cluster %.8s to %s\n",
               first ? "the changes" : "all rows", r->n_tables, r->file.cluster,
               job->chain.store->place);
    else
        printf("%s as of %s: %u tables, %llu %srows, %s written\n",
               backup_is_whole(&r->file) ? "whole" : "PARTIAL", backup_text_timestamp(r->file.ts).s,
               r->n_tables, rows, first ? "changed " : "", backup_text_size(bytes).s);
    backup_print_missing(&r->file, "not backed up:", job->json);
    if (job->json)
        printf("}\n");
    fflush(stdout);
}

/* Runs rounds until one completes without losing a table. Each round copies only the changes made
 * during the previous one, so the rounds get shorter. */
static int run_rounds(struct round *r, struct err *err)
{
    for (int n = 1;; n++) {
        int rc = run_round(r, err);
        if (rc || !*r->lost)
            return rc;
        if (n == ROUNDS_MAX)
            return err_set(err, ERR_SERIALIZATION_FAILURE,
                           "the backup failed %d times because a table or column was dropped "
                           "before it was read, most recently in %s",
                           n, r->lost);
        buf_done(&r->missing);
        *r = (struct round){.job = r->job, .is_archive = r->is_archive, .floor = r->file.ts};
    }
}

int backup_create(struct backup_job *job, struct err *err)
{
    struct round r = {.job = job};
    size_t first = job->chain.n_files;
    int rc = run_rounds(&r, err);
    if (!rc)
        report(&r, first);
    buf_done(&r.missing);
    return rc;
}

int backup_archive(struct backup_job *job, struct err *err)
{
    if (job->dry_run)
        return backup_create(job, err);
    for (bool has_begun = false;;) {
        const struct backup_file *last = backup_chain_last(&job->chain);
        struct round r = {.job = job, .is_archive = true, .floor = last ? last->ts : 0};
        uint64_t next_us = backup_clock_us() + job->every_us;
        size_t first = job->chain.n_files;
        bool is_last = is_stopping;
        int rc = run_rounds(&r, err);
        if (rc && (is_stopping || (rc != ERR_SNAPSHOT_TOO_OLD && rc != ERR_SERIALIZATION_FAILURE)))
            return rc;
        if (!rc && !has_begun) {
            backup_catch_stop(&is_stopping);
            if (job->chain.store->ops->persist)
                job->chain.store->ops->persist(job->chain.store, &is_stopping);
        }
        if (rc)
            fprintf(stderr, "cairnctl: %s; restarting this backup pass\n", err->message);
        else if (last && r.file.from > last->ts)
            fprintf(stderr, "cairnctl: points in time between %s and %s cannot be restored\n",
                    backup_text_timestamp(last->ts).s, backup_text_timestamp(r.file.from).s);
        if (!rc && (job->json || !has_begun || is_last))
            report(&r, first);
        if (!rc && !job->json && !has_begun)
            fprintf(stderr, "archiving all changes every %g s; press Ctrl-C to stop\n",
                    (double)job->every_us / 1e6);
        if (is_last)
            return 0;
        has_begun |= !rc;
        for (uint64_t now; !is_stopping && (now = backup_clock_us()) < next_us;)
            backup_sleep_us(next_us - now < PAUSE_US ? next_us - now : PAUSE_US);
    }
}
