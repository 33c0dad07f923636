/* backup_round.c: opens or resumes a round, follows it from node to node, and commits its files.
 *
 * History does not reveal writes that the cluster has lost through --accept-loss or stores restored
 * from a snapshot. A held round relies on the groups' marks to detect that. Such a loss involves a
 * restart of every node, so other rounds trust history only if it comes through a node that has
 * been running since the last file.
 */
#include "client/backup/backup_round_int.h"

#include <openssl/rand.h>
#include <stdio.h>

#include "base/encoding/history_hold.h"
#include "base/hash.h"
#include "client/backup/backup_env.h"
#include "client/backup/backup_partial.h"

enum { PAUSE_US = 200000, PATIENCE_US = 60000000, PACE_INTERVAL_US = 250000 };
/* How long to wait for a silent node before trying another. This is shorter than the time for which
 * the cluster retains row versions for a silent node (storage/txn/recovery/read_report.h). */
enum { SILENCE_MS = 4000 };

static bool has_indexes(const struct backup_job *job)
{
    return job->chain.n_files ? job->chain.files[0]->has_indexes : job->wants_indexes;
}

/* ---- requests that fail over between nodes ---- */

static int ask_open(struct backup_round *r, struct err *err)
{
    struct backup_link *link = &r->job->link;
    struct buf *request = backup_link_request(link, r->file.has_indexes ? BACKUP_ASK_OPEN_INDEXED
                                                                        : BACKUP_ASK_OPEN_HELD);
    buf_put_le64(request, r->floor);
    buf_put_le64(request, r->file.ts);
    if (!r->file.has_indexes)
        buf_put_u8(request, r->tolerates_groups);
    /* A file that has begun as a complete one must stay complete after a change of node. */
    if (r->tolerates_groups)
        buf_put_u8(request, r->file.ts ? r->file.is_partial : r->job->allows_partial);
    if (backup_link_ask(link, err))
        return err->code;
    /* Read the cluster version again after OPEN. An upgrade may have been finalized since the
     * handshake, and the snapshot may then contain the new formats. */
    struct buf opened = link->answer;
    link->answer = (struct buf){0};
    int rc = backup_link_handshake(link, err);
    /* Only an archive needs the row versions after its round, from which the next round
     * continues. */
    if (!rc && !r->is_archive) {
        backup_link_request(link, BACKUP_ASK_BOUND);
        rc = backup_link_ask(link, err);
    }
    buf_done(&link->answer);
    link->answer = opened;
    return rc;
}

/* Sends the request, or OPEN if it is empty. */
static int ask_once(struct backup_round *r, const struct buf *request, struct err *err)
{
    struct backup_link *link = &r->job->link;
    if (!request->len)
        return ask_open(r, err);

    struct buf own = link->request;
    link->request = *request;
    int rc = backup_link_ask(link, err);
    link->request = own;
    /* An empty response means that the node failed, so fetch its error. */
    return rc || link->answer.len ? rc : backup_link_finish(link, err);
}

/* If the new node has started during the round, the rows that were read may have been lost. */
static int reconnect(struct backup_round *r, struct err *err)
{
    struct backup_link *link = &r->job->link;
    int rc = backup_link_connect(link, err);
    if (rc || !r->opened.len)
        return rc;
    bool is_young = link->boot_ts > r->file.ts && link->boot_ts > r->boot_ts;
    r->must_restart = is_young && r->is_held;
    if (r->must_restart)
        return err_set(err, ERR_SNAPSHOT_TOO_OLD, "the node has restarted");
    if (is_young)
        snprintf(r->lost, sizeof r->lost, "a restart");
    return ask_open(r, err);
}

int backup_round_ask(struct backup_round *r, struct err *err)
{
    struct backup_link *link = &r->job->link;
    struct buf request = link->request;
    link->request = (struct buf){0};
    link->silence_ms_max = SILENCE_MS;
    int rc = link->conn ? 0 : reconnect(r, err);
    rc = rc ? rc : ask_once(r, &request, err);
    uint64_t until = backup_clock_us() + PATIENCE_US;
    if (backup_link_may_retry(rc))
        fprintf(stderr, "cairnctl: %s; trying the other nodes\n", err->message);
    bool has_missed_group = false;
    while (backup_link_may_retry(rc)) {
        has_missed_group |= rc == ERR_SYSTEM_ERROR;
        rc = reconnect(r, err);
        rc = rc ? rc : ask_once(r, &request, err);
        if (!rc || (r->stop ? *r->stop : backup_clock_us() > until))
            break;
        backup_progress(&r->bar.shown_us, "waiting for the cluster: %s", err->message);
        backup_sleep_us(PAUSE_US);
        /* Canceling a stalled archive must release its hold, which may keep a disk full. */
        if (r->stop && backup_link_may_retry(rc) && backup_round_watch(r, err)) {
            rc = err->code;
            backup_env_disconnect(link);
        }
    }
    buf_done(&request);

    /* A group that is lost during a round can be left out only by a new round. The round's snapshot
     * can expire while it waits for that group, because no node keeps it between two attempts. */
    bool has_expired = rc == ERR_SNAPSHOT_TOO_OLD && !r->must_restart; /* No node has restarted. */
    bool is_lost = rc == ERR_SYSTEM_ERROR || (has_expired && has_missed_group);
    r->must_restart |= is_lost && r->job->allows_partial && r->opened.len && !r->file.is_partial &&
                       !r->has_lost_group;
    r->has_lost_group |= r->must_restart && is_lost;
    return rc;
}

/* ---- holds ---- */

static void put_hold(struct backup_job *job, struct history_hold hold)
{
    const char *place = job->chain.store->place;
    hold.id = hash_bytes(place, strlen(place), job->site_hash);
    hold.step = job->chain.n_files;
    hold.is_scheduled = job->is_scheduled;
    hold.supersedes = job->supersedes;
    hold.keeps_indexes = has_indexes(job);
    job->held_floor = hold.floor;
    history_hold_put(backup_link_request(&job->link, BACKUP_ASK_HOLD), &hold);
}

static int ask_hold(struct backup_round *r, struct history_hold hold, struct err *err)
{
    hold.is_bounded = !r->is_archive;
    put_hold(r->job, hold);
    return backup_round_ask(r, err);
}

void backup_release(struct backup_job *job)
{
    struct err err;
    if (!job->held_floor)
        return;
    int rc = job->link.conn ? 0 : backup_link_connect(&job->link, &err);
    put_hold(job, (struct history_hold){0});
    if (rc || backup_link_ask(&job->link, &err)) {
        fprintf(stderr, "cairnctl: the cluster keeps old row versions for up to an hour: %s\n",
                err.message);
        backup_env_disconnect(&job->link);
    }
}

/* ---- opening ---- */

/* Reads the unavailable groups and their tables from the response to OPEN_AVAILABLE. */
static int take_unavailable(struct backup_round *r, struct buf_reader *in, struct err *err)
{
    size_t groups_len = 0;
    const uint8_t *groups = buf_take_sized(in, &groups_len);
    r->file.missing = backup_list_take(in);
    if (in->bad || groups_len % 4 || (backup_lacks_tables(&r->file) && !groups_len))
        return backup_link_fail_answer(err);
    r->file.is_partial = r->job->allows_partial && groups_len;
    if (!backup_lacks_tables(&r->file) || r->job->allows_partial)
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

static int take_opened(struct backup_round *r, struct err *err)
{
    struct buf_reader in = buf_reader_of(r->opened.data, r->opened.len);
    struct backup_table table;
    r->file.ts = buf_take_le64(&in);
    r->file.from = buf_take_le64(&in);
    if (r->tolerates_groups && take_unavailable(r, &in, err))
        return err->code;
    r->is_held = r->file.has_segments = !r->file.is_partial;
    r->checkpoint_us = buf_take_le32(&in) * UINT64_C(1000);
    r->job->suggested_every_us = buf_take_le32(&in) * UINT64_C(1000);
    r->lane_count = buf_take_u8(&in);
    r->file.drops = backup_list_take(&in);
    r->estimates = backup_list_take(&in);
    uint32_t index_count = r->file.has_indexes ? buf_take_le32(&in) : 0;
    if (r->file.has_indexes && !backup_origin_take(&in, &r->file.origin))
        return backup_link_fail_answer(err);
    r->lane_count = r->is_held ? r->lane_count : 1;
    r->tables = in;
    for (struct buf_reader estimates = r->estimates; backup_table_take(&in, &table);) {
        r->n_tables += *table.name && !backup_lacks_table(&r->file, table.storage);
        buf_take_le64(&estimates);
        r->bar.total += buf_take_le64(&estimates) + table.n_shards;
    }
    r->n_tables -= index_count;
    bool is_valid = !in.bad && r->lane_count && r->lane_count <= BACKUP_LANES_MAX;
    return is_valid ? 0 : backup_link_fail_answer(err);
}

static int check_chain(const struct backup_job *job, struct err *err)
{
    if (job->chain.broken.code) {
        *err = job->chain.broken;
        return err->code;
    }
    if (!job->chain.n_files || strcmp(job->chain.files[0]->cluster, job->link.cluster) == 0)
        return 0;
    err_set(err, ERR_OBJECT_IN_USE, "%s is a backup of cluster %.8s, but this is cluster %.8s",
            job->chain.store->place, job->chain.files[0]->cluster, job->link.cluster);
    return err_hint(err, "Use a separate directory for each cluster. A restored cluster counts "
                         "as a new cluster.");
}

/* Takes over the timestamps of a checkpoint, if the cluster can still serve them. */
static int try_resume(struct backup_round *r, const struct backup_file *saved, struct err *err)
{
    if (ask_hold(r, (struct history_hold){.floor = saved->floor, .previous = saved->ts}, err))
        return err->code;
    r->is_resumed = r->job->link.answer.len && *r->job->link.answer.data;
    fprintf(stderr,
            r->is_resumed
                ? "cairnctl: continuing the backup as of %s\n"
                : "cairnctl: the unfinished backup as of %s has expired; starting again\n",
            backup_text_timestamp(saved->ts).s);
    if (!r->is_resumed) {
        backup_release(r->job);
        return 0;
    }
    r->floor = saved->floor;
    r->file.ts = saved->ts;
    if (!saved->round_from)
        snprintf(r->lost, sizeof r->lost, "an earlier attempt");
    return 0;
}

static int choose_request(struct backup_round *r, struct err *err)
{
    const struct backup_job *job = r->job;
    r->file.has_indexes = has_indexes(job);
    bool waits_for_groups = r->is_archive || r->assignment || r->file.has_indexes;
    r->tolerates_groups = !waits_for_groups;
    if (!job->allows_partial || r->tolerates_groups)
        return 0;
    return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE, "%s cannot be partial",
                   r->file.has_indexes ? "a backup with indexes" : "an archive");
}

static int open_round(struct backup_round *r, struct err *err)
{
    struct backup_job *job = r->job;
    struct backup_link *link = &job->link;
    const struct backup_file *end =
        job->chain.n_files ? job->chain.files[job->chain.n_files - 1] : NULL;
    if (check_chain(job, err) || choose_request(r, err))
        return err->code;
    if (end && end->is_checkpoint && !job->dry_run && !job->allows_partial &&
        try_resume(r, end, err))
        return err->code;
    buf_reset(&link->request);
    if (backup_round_ask(r, err))
        return err->code;
    buf_put(&r->opened, link->answer.data, link->answer.len);
    if (take_opened(r, err))
        return err->code;
    r->boot_ts = link->boot_ts;
    job->round_ts = r->file.ts;
    r->file.level = link->level;
    snprintf(r->file.cluster, sizeof r->file.cluster, "%s", link->cluster);
    if (!r->floor || (!r->is_held && link->boot_ts > r->floor))
        r->floor = r->file.from = r->file.ts;
    if (end && r->is_resumed && end->round_from > r->file.from)
        r->file.from = end->round_from;
    if (end && !r->is_resumed && r->file.ts <= end->ts)
        return err_set(err, ERR_SERIALIZATION_FAILURE,
                       "the cluster's clock is earlier than the latest time in the backup");
    return 0;
}

/* ---- writing ---- */

int backup_round_begin_file(struct backup_round *r, struct err *err)
{
    if (r->has_begun_file)
        return 0;
    r->has_begun_file = true;
    r->writer.file = &r->file;
    return backup_chain_begin(&r->job->chain, &r->file, err);
}

static void end_file(struct backup_round *r)
{
    if (r->has_begun_file)
        backup_chain_end(&r->job->chain);
    r->has_begun_file = false;
    backup_writer_done(&r->writer);
    r->writer = (struct backup_writer){0};
    r->saved_rows += r->file.n_versions;
    r->saved_bytes += r->file.size_bytes;
    r->file.n_versions = r->file.size_bytes = 0;
    r->saved_us = backup_clock_us();
}

int backup_round_commit(struct backup_round *r, bool is_checkpoint, struct err *err)
{
    const struct backup_file *last = backup_chain_last(&r->job->chain);
    bool keeps_history = is_checkpoint || r->is_archive || r->job->held_floor;
    struct history_hold mark = {.floor = keeps_history ? r->floor : 0,
                                .previous = last ? last->ts : 0,
                                .latest = r->file.ts};
    if (*r->lost)
        r->file.from = 0;
    r->file.floor = r->floor;
    r->file.is_checkpoint = is_checkpoint;
    if (backup_round_begin_file(r, err) || (r->is_held && ask_hold(r, mark, err)) ||
        backup_writer_finish(&r->writer, err) || backup_chain_commit(&r->job->chain, err))
        return err->code;
    end_file(r);
    return 0;
}

/* The backup is complete even if the cluster does not learn of it. */
static void record_round(const struct backup_round *r)
{
    struct backup_link *link = &r->job->link;
    const char *place = r->job->chain.store->place;
    struct err err;
    if (!r->job->is_recorded || !r->file.from ||
        !backup_is_whole(backup_chain_last(&r->job->chain)))
        return;
    buf_put_sized(backup_link_request(link, BACKUP_ASK_NOTE), place, strlen(place));
    if (backup_link_ask(link, &err)) {
        fprintf(stderr, "cairnctl: the cluster's status will not show this backup: %s\n",
                err.message);
        backup_env_disconnect(link); /* A late response must not pass for the next one. */
    }
}

/* Lets the jobs make their switch. Without the report, they do so after a while. */
static void report_staged(const struct backup_round *r)
{
    struct backup_link *link = &r->job->link;
    struct err ignored;
    if (!link->conn || !r->job->copies_staged || !buf_reader_left(&r->file.origin.staged))
        return;
    backup_copy_list_staged(r, backup_link_request(link, BACKUP_ASK_COPIED));
    if (backup_link_ask(link, &ignored))
        backup_env_disconnect(link);
}

bool backup_is_due(struct backup_job *job)
{
    struct backup_link *link = &job->link;
    struct err ignored; /* The next round connects again. */
    if (!has_indexes(job) || !link->conn || !job->round_ts)
        return false;
    backup_link_request(link, BACKUP_ASK_IS_DUE);
    if (!backup_link_ask(link, &ignored))
        return link->answer.len && *link->answer.data;
    backup_env_disconnect(link);
    return true;
}

/* Returns true if the round has found no change, and the next one may cover its time instead. */
static bool is_quiet(const struct backup_round *r)
{
    const struct backup_chain *chain = &r->job->chain;
    const struct backup_file *last = backup_chain_last(chain);
    return last && last->number == chain->n_files && !r->has_begun_file && !*r->lost &&
           r->file.from == last->ts && last->from &&
           hlc_micros(r->file.ts) - hlc_micros(last->ts) < r->job->quiet_us;
}

static int write_round(struct backup_round *r, struct err *err)
{
    struct history_hold hold = {.floor = r->floor};
    r->saved_us = backup_clock_us();
    if (r->is_held ? r->is_archive && !r->job->held_floor && ask_hold(r, hold, err)
                   : backup_round_begin_file(r, err))
        return err->code;
    if (backup_copy_tables(r, err))
        return err->code;
    if (is_quiet(r))
        return r->job->held_floor == r->floor ? 0 : ask_hold(r, hold, err);
    if (backup_round_commit(r, false, err))
        return err->code;
    record_round(r);
    report_staged(r);
    return 0;
}

int backup_round_watch(struct backup_round *r, struct err *err)
{
    const struct backup_job *job = r->job;
    int rc = job->watch ? job->watch(job->watch_context, &r->bar, &r->is_paused, err) : 0;
    r->is_paused &= !r->stop || !*r->stop; /* An archive that is told to stop fetches once more. */
    return rc;
}

int backup_round_adapt_pace(struct backup_round *r, struct err *err)
{
    struct backup_job *job = r->job;
    bool may_rise = job->adapts_pace && job->pace_percent < 100;
    if (!may_rise || backup_clock_us() < r->pace_due_us)
        return 0;

    buf_put_u8(backup_link_request(&job->link, BACKUP_ASK_PACE), (uint8_t)job->pace_percent);
    if (backup_round_ask(r, err))
        return err->code;
    r->pace_percent = job->link.answer.len ? *job->link.answer.data : 0;
    r->pace_due_us = backup_clock_us() + PACE_INTERVAL_US;
    return r->pace_percent && r->pace_percent <= 100 ? 0 : backup_link_fail_answer(err);
}

/* A paused backup ends its statement, so only its hold keeps row versions, and that expires. */
static int wait_while_paused(struct backup_round *r, struct err *err)
{
    struct backup_job *job = r->job;
    backup_link_end(&job->link);
    backup_env_disconnect(&job->link);
    fprintf(stderr, "cairnctl: the backup is paused\n");
    while (r->is_paused) {
        backup_sleep_us(PAUSE_US);
        if (backup_round_watch(r, err))
            return err->code;
    }
    return 0;
}

int backup_round_run(struct backup_round *r, struct err *err)
{
    r->pace_percent = r->job->pace_percent;
    struct backup_round fresh = *r;
    for (;;) {
        int rc = open_round(r, err);
        if (!rc && !r->job->dry_run)
            rc = write_round(r, err);
        end_file(r);
        backup_progress_clear();
        if (!r->must_restart)
            return rc;
        if (r->is_paused && wait_while_paused(r, err))
            return err->code;
        if (r->has_lost_group && !fresh.has_lost_group)
            fprintf(stderr, "cairnctl: a Raft group does not answer; the backup starts again\n");
        buf_done(&r->opened);
        fresh.has_lost_group = r->has_lost_group;
        *r = fresh;
    }
}

/* ---- the round of a worker ---- */

/* The worker sets no mark, because its rows count only once a file of the chain refers to them. */
static int write_data_file(struct backup_round *r, struct err *err)
{
    struct backup_store *store = r->file.store;
    if (RAND_bytes((uint8_t *)&r->file.number, sizeof r->file.number) != 1)
        return err_set(err, ERR_SYSTEM_ERROR, "could not generate a random file name");
    r->file.number |= BACKUP_DATA_NUMBER_MIN;

    r->has_begun_file = true;
    r->writer.file = &r->file;
    if (store->ops->begin(store, r->file.number, err) || backup_copy_assigned(r, err))
        return err->code;

    if (*r->lost)
        r->file.from = 0;
    return backup_writer_finish(&r->writer, err) ? err->code : store->ops->commit(store, err);
}

int backup_write_data_file(struct backup_store *store, const struct backup_link *link,
                           const struct backup_assignment *assignment, uint64_t *number,
                           struct err *err)
{
    struct backup_job job = {
        .chain = {.store = store}, .link = *link, .wants_indexes = assignment->has_indexes};
    struct backup_round r = {.job = &job,
                             .floor = assignment->range.floor,
                             .file = {.store = store,
                                      .ts = assignment->range.ts,
                                      .floor = assignment->range.floor,
                                      .is_checkpoint = true,
                                      .has_parts = true},
                             .pace_percent = assignment->pace_percent,
                             .assignment = assignment};
    bool has_failed =
        backup_link_connect(&job.link, err) || open_round(&r, err) || write_data_file(&r, err);
    if (!has_failed) {
        *number = r.file.number;
        backup_link_end(&job.link);
    }

    end_file(&r);
    buf_done(&r.opened);
    backup_link_done(&job.link);
    return has_failed ? err->code : 0;
}
