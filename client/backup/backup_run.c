/* backup_run.c: takes a scheduled backup, verifies the chains and applies the retention period. */
#include "client/backup/backup_run.h"

#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "base/config/backup_schedule.h"
#include "base/mem.h"
#include "base/os/env_uv_key.h"
#include "client/backup/backup.h"
#include "client/backup/backup_env.h"
#include "client/backup/backup_series.h"
#include "client/backup/backup_tracker.h"
#include "client/s3/s3_lease.h"

#define SECOND_US UINT64_C(1000000)
/* Long enough for the lease of a killed run to expire. */
#define LOCK_WAIT_US ((S3_LEASE_S + 10) * SECOND_US)

/* A chain of this length is not continued, because each run reads the index of every file. */
enum { CHAIN_FILES_MAX = 2000 };
/* An archive writes a file this often even without changes. That renews its hold. */
#define QUIET_US_MAX (300 * SECOND_US)
/* An archive with indexes asks this often whether a switchover or a stop is waiting for it. */
#define POLL_US (SECOND_US / 5)

struct run {
    struct backup_schedule schedule;
    struct backup_series series;
    const struct backup_link *link;
    uint64_t point_us; /* The recovery point of this run's backup. */
    bool has_damage;
    struct backup_tracker tracker;
    /* The remaining fields belong to a continuous schedule. */
    struct backup_job *archive; /* The chain that receives the changes, or NULL. */
    struct err archive_failure;
    uint64_t round_due_us;
    const struct backup_job *successor; /* The job of a new chain's full backup, or NULL. */
    uint64_t poll_due_us;
};

static void report(const char *word, const char *text, const char *hint)
{
    char line[1000];
    snprintf(line, sizeof line, "%s%s%s", text, *hint ? ". " : "", hint);
    for (char *at = line; (at = strchr(at, '\n'));)
        *at = ' ';
    printf("%s\t%s\n", word, line);
    fflush(stdout);
}

static void report_worker_failure(const char *text)
{
    report("worker_failed", text, "");
}

/* Reports an error as damage and returns 0, unless it says that the whole store is unusable. */
static int take_damage(struct run *r, struct err *err)
{
    if (err->code == ERR_CONNECTION_FAILURE || err->code == ERR_INVALID_AUTHORIZATION_SPECIFICATION)
        return err->code;
    report("damaged", err->message, "");
    r->has_damage = true;
    err_clear(err);
    return 0;
}

/* ---- backing up ---- */

static int check_destination(struct run *r, struct err *err)
{
    struct backup_series *s = &r->series;
    uint64_t highest;
    if (s->root->ops->list(s->root, &highest, err) || backup_series_list(s, err))
        return err->code;
    int rc = highest ? err_set(err, ERR_OBJECT_IN_USE, "%s holds a manual backup", s->place) : 0;
    for (size_t i = 0; !rc && i < s->count; i++)
        if (strncmp(s->folders[i].cluster, r->link->cluster, strlen(s->folders[i].cluster)) != 0)
            rc = err_set(err, ERR_OBJECT_IN_USE,
                         "%s holds backups of cluster %s, but this is cluster %.8s", s->place,
                         s->folders[i].cluster, r->link->cluster);
    return rc ? err_hint(err, "Give the schedule a destination of its own.") : 0;
}

static size_t count_rounds(const struct backup_chain *chain)
{
    size_t count = 0;
    for (size_t i = 0; i < chain->n_files; i++)
        count += !chain->files[i]->is_checkpoint;
    return count;
}

/* An incremental backup does not read the earlier rows, so their corruption is found only by a
 * verification. The catalog of the full backup is small, and every restore needs it. */
static int verify_catalog(const struct backup_chain *chain, struct err *err)
{
    struct backup_cursor c = {
        .run = backup_chain_run(chain, backup_chain_last(chain), BACKUP_OBJECTS, 0)};
    int rc = 0;
    while (c.run && c.run->older)
        c.run = c.run->older;
    while (c.run && !(rc = backup_cursor_next(&c, err)) && c.version.kind)
        ;
    backup_cursor_done(&c);
    return rc;
}

/* Sets *may_continue to false if the newest chain is too old, too long or unreadable. */
static int examine_newest(struct run *r, bool *may_continue, struct err *err)
{
    struct backup_chain chain;
    if (backup_series_read(&r->series, r->series.count - 1, &chain, err))
        return take_damage(r, err);
    uint64_t first_us = hlc_micros(backup_first_point(&chain));
    /* The full backup belongs to the run that is nearest to its time. */
    uint64_t reach_us = (uint64_t)time(NULL) * SECOND_US + r->schedule.every_us / 2;
    *may_continue = !backup_chain_check_files(&chain, err) &&
                    !(chain.n_files && chain.files[0]->has_indexes) &&
                    count_rounds(&chain) < CHAIN_FILES_MAX &&
                    (!first_us || reach_us < first_us + r->schedule.full_every_us);
    *may_continue = *may_continue && !verify_catalog(&chain, err);
    backup_chain_close(&chain);
    return err->code ? take_damage(r, err) : 0;
}

static const char *newest_place(const struct run *r)
{
    return r->series.folders[r->series.count - 1].place;
}

/* Accepts NULL. The job's hold stays in the cluster, for the next run. */
static void close_job(struct backup_job *job)
{
    if (!job)
        return;
    backup_link_end(&job->link);
    backup_link_done(&job->link);
    backup_chain_close(&job->chain);
    free(job);
}

/* Locks and loads a chain, and connects to the node. Returns NULL after a failure. */
static struct backup_job *open_job(const struct run *r, const char *place, struct err *err)
{
    struct backup_store *store;
    if (backup_place_open(place, r->series.access, &store, err))
        return NULL;
    if (backup_place_lock(store, LOCK_WAIT_US, err)) {
        store->ops->close(store);
        return NULL;
    }
    struct backup_job *job = mem_alloc(sizeof *job);
    *job = (struct backup_job){.link = *r->link,
                               .pace_percent = r->schedule.pace_percent,
                               .adapts_pace = !*r->schedule.values[SCHEDULE_PACE],
                               .may_delegate = backup_place_is_bucket(place),
                               .warn = report_worker_failure,
                               .is_recorded = true,
                               .is_scheduled = true,
                               .wants_indexes = r->schedule.has_indexes,
                               .supersedes = !r->archive};
    job->link.has_key = r->series.access->keys;
    if (!backup_chain_open(&job->chain, store, err) && !backup_link_connect(&job->link, err))
        return job;
    close_job(job);
    return NULL;
}

/* Replaces the archive. The next hold of the new one releases that of the old one. */
static void archive_into(struct run *r, struct backup_job *take_job)
{
    close_job(r->archive);
    err_clear(&r->archive_failure);
    r->archive = take_job;
    r->round_due_us = 0;
    if (!take_job)
        return;
    take_job->watch = NULL;
    take_job->supersedes = true;
    take_job->held_floor = 0;
    take_job->pace_percent = 100; /* No change is safe until the round ends. */
    take_job->quiet_us = r->schedule.every_us < QUIET_US_MAX ? r->schedule.every_us : QUIET_US_MAX;
    take_job->copies_staged = backup_chain_last(&take_job->chain)->has_indexes;
    if (take_job->copies_staged) /* A standby measures its lag by the last file. */
        take_job->quiet_us = 0;
}

static bool is_round_due(struct run *r)
{
    uint64_t now_us = backup_clock_us();
    /* The old chain passes the new one's full backup, so that a standby need not read that. */
    if (now_us >= r->round_due_us ||
        (r->successor && r->successor->round_ts > r->archive->round_ts))
        return true;
    if (now_us < r->poll_due_us)
        return false;
    r->poll_due_us = now_us + POLL_US;
    return backup_is_due(r->archive);
}

/* The interval counts from the start of a round. To leave time for other work, a slow round is
 * followed by a rest of its own length, up to one interval. */
static uint64_t find_rest_us(uint64_t round_us, uint64_t every_us)
{
    if (round_us < every_us / 2)
        return every_us - round_us;
    return round_us < every_us ? round_us : every_us;
}

static void archive_if_due(void *run)
{
    struct run *r = run;
    uint64_t began_us = backup_clock_us();
    struct err err;
    if (!r->archive || r->archive_failure.code || !is_round_due(r))
        return;
    if (backup_archive_once(r->archive, 0, &err))
        r->archive_failure = err;
    r->point_us = hlc_micros(backup_chain_last(&r->archive->chain)->ts);

    uint64_t now_us = backup_clock_us();
    r->round_due_us = now_us + find_rest_us(now_us - began_us, r->archive->suggested_every_us);
}

static int watch_backup(void *run, const struct backup_bar *progress, bool *is_paused,
                        struct err *err)
{
    struct run *r = run;
    archive_if_due(r);
    if (r->archive_failure.code && r->archive_failure.code != ERR_DATA_CORRUPTED) {
        *err = r->archive_failure;
        return err->code;
    }
    return backup_tracker_watch(&r->tracker, progress, is_paused, err);
}

static int extend_newest(struct run *r, struct err *err)
{
    struct backup_job *job = open_job(r, newest_place(r), err);
    if (!job)
        return err->code;
    if (r->archive)
        r->archive->supersedes = false;
    hlc_time since = r->archive ? backup_chain_last(&r->archive->chain)->ts : 0;
    job->watch = watch_backup;
    job->watch_context = r;
    r->successor = job;
    backup_tracker_open(&r->tracker, job);
    int rc =
        r->schedule.is_continuous ? backup_archive_once(job, since, err) : backup_create(job, err);
    r->successor = NULL;
    backup_tracker_close(&r->tracker, rc ? err : NULL);
    if (!rc)
        r->point_us = hlc_micros(backup_chain_last(&job->chain)->ts);
    bool is_discarded = rc == ERR_QUERY_CANCELED && !backup_first_point(&job->chain);
    if (is_discarded)
        backup_release(job);
    if (!rc && r->schedule.is_continuous)
        archive_into(r, job);
    else
        close_job(job);
    struct err failure;
    if (is_discarded && backup_series_delete(&r->series, --r->series.count, &failure))
        *err = failure;
    return rc ? err->code : 0;
}

static int start_chain(struct run *r, struct err *err)
{
    backup_series_add(&r->series, (uint64_t)time(NULL), r->link->cluster);
    return extend_newest(r, err);
}

static int back_up(struct run *r, struct err *err)
{
    bool may_continue = false;
    if (r->series.count && examine_newest(r, &may_continue, err))
        return err->code;
    if (may_continue) {
        int rc = extend_newest(r, err);
        if (rc != ERR_DATA_CORRUPTED || take_damage(r, err))
            return rc;
    }
    return start_chain(r, err);
}

/* ---- verification and retention ---- */

/* Sets *is_intact to true if the chain can restore a point at or before `until_us` and all its
 * bytes are as they were written. A chain that begins later is not read. */
static int verify_chain(struct run *r, size_t index, uint64_t until_us, bool *is_intact,
                        struct err *err)
{
    struct backup_chain chain;
    const struct backup_file *latest;
    *is_intact = false;
    if (backup_series_read(&r->series, index, &chain, err))
        return take_damage(r, err);
    hlc_time first = backup_first_point(&chain);
    bool is_read = hlc_micros(first) <= until_us;
    int rc = is_read ? backup_verify_chain(&chain, &latest, err) : 0;
    *is_intact = first && is_read && !rc;
    backup_chain_close(&chain);
    return rc ? take_damage(r, err) : 0;
}

/* If the newest chain is corrupt, a full backup replaces it at once. */
static int verify_all(struct run *r, struct err *err)
{
    bool is_intact = false;
    for (size_t i = 0; i < r->series.count; i++)
        if (verify_chain(r, i, UINT64_MAX, &is_intact, err))
            return err->code;
    if (!is_intact &&
        (start_chain(r, err) || verify_chain(r, r->series.count - 1, UINT64_MAX, &is_intact, err)))
        return err->code;
    if (!is_intact)
        return err_set(err, ERR_DATA_CORRUPTED, "the new backup %s cannot be read back",
                       newest_place(r));
    if (!r->has_damage)
        report("verified", r->series.place, "");
    return 0;
}

static int prune(struct run *r, struct err *err)
{
    uint64_t until_us = r->point_us > r->schedule.keep_us ? r->point_us - r->schedule.keep_us : 0;
    size_t anchor = r->series.count - 1;
    for (bool is_intact = false; anchor > 0; anchor--) {
        if (r->series.folders[anchor].created_s * SECOND_US <= until_us &&
            verify_chain(r, anchor, until_us, &is_intact, err))
            return err->code;
        if (is_intact)
            break;
    }
    for (size_t i = 0; i < anchor; i++) {
        if (backup_series_delete(&r->series, i, err))
            return err_hint(err, "The backup was taken, but an expired one was not deleted.");
        report("deleted", r->series.folders[i].place, "");
    }
    r->series.count -= anchor;
    memmove(r->series.folders, r->series.folders + anchor,
            r->series.count * sizeof *r->series.folders);
    return 0;
}

/* ---- a continuous schedule ---- */

/* Opens the newest chain as the archive, or the one before it if the newest is unfinished. */
static int resume_archive(struct run *r, bool *is_unfinished, struct err *err)
{
    for (size_t back = 1; back <= 2 && back <= r->series.count && !r->archive; back++) {
        struct backup_job *job = open_job(r, r->series.folders[r->series.count - back].place, err);
        if (!job)
            return err->code == ERR_CONFIG_FILE_ERROR ? take_damage(r, err) : err->code;
        if (!backup_chain_check_files(&job->chain, err) && backup_first_point(&job->chain))
            archive_into(r, job);
        else
            close_job(job);
        if (err->code)
            return take_damage(r, err);
        *is_unfinished |= !r->archive;
    }
    return 0;
}

/* Archives if a round is due, and returns the archive's failure. A corrupt chain is given up. */
static int check_archive(struct run *r, struct err *err)
{
    archive_if_due(r);
    *err = r->archive_failure;
    if (err->code != ERR_DATA_CORRUPTED)
        return err->code;
    archive_into(r, NULL);
    return take_damage(r, err);
}

/* With a time of day, the full backup belongs to the scheduled time that is nearest to its own. */
static bool needs_new_chain(const struct run *r, uint64_t now_us)
{
    const struct backup_schedule *s = &r->schedule;
    uint64_t due_us =
        r->series.folders[r->series.count - 1].created_s * SECOND_US + s->full_every_us;
    if (*s->values[SCHEDULE_AT] && s->every_us <= s->full_every_us)
        due_us = backup_schedule_next_us(s, due_us - s->every_us / 2);
    return now_us >= due_us || backup_chain_is_fragmented(&r->archive->chain) ||
           r->archive->chain.files[0]->has_indexes != s->has_indexes;
}

static uint64_t wall_clock_us(void)
{
    return (uint64_t)time(NULL) * SECOND_US;
}

static int verify_and_prune(struct run *r, bool verifies, struct err *err)
{
    if ((verifies && verify_all(r, err)) || prune(r, err) || check_archive(r, err))
        return err->code;
    r->has_damage = false;
    report("succeeded", newest_place(r), "");
    return 0;
}

static int run_continuously(struct run *r, bool verifies, struct err *err)
{
    uint64_t due_us = 0, postponed_us = 0, verified_us = verifies ? 0 : wall_clock_us();
    bool is_unfinished = false;
    r->series.yield = archive_if_due;
    r->series.yield_context = r;
    if (resume_archive(r, &is_unfinished, err))
        return err->code;
    for (;; is_unfinished = false) {
        if (r->archive)
            r->archive->supersedes = !is_unfinished;
        if (check_archive(r, err))
            return err->code;
        uint64_t now_us = wall_clock_us();
        if (is_unfinished || !r->archive ||
            (now_us >= postponed_us && needs_new_chain(r, now_us))) {
            int rc = is_unfinished ? extend_newest(r, err) : start_chain(r, err);
            if (rc && (rc != ERR_QUERY_CANCELED || !r->archive))
                return rc;
            postponed_us = rc ? backup_schedule_next_us(&r->schedule, wall_clock_us()) : 0;
            due_us = 0;
        }
        verifies = !verified_us || now_us >= verified_us + r->schedule.verify_every_us;
        if (verifies || now_us >= due_us) {
            if (verify_and_prune(r, verifies, err))
                return err->code;
            verified_us = verifies ? wall_clock_us() : verified_us;
            due_us = backup_schedule_next_us(&r->schedule, wall_clock_us());
        }
        now_us = backup_clock_us();
        uint64_t rest_us = r->round_due_us > now_us ? r->round_due_us - now_us : 0;
        backup_sleep_us(r->schedule.has_indexes && rest_us > POLL_US ? POLL_US : rest_us);
    }
}

/* ---- the run ---- */

static const char *value_of(const struct run *r, enum backup_schedule_field field)
{
    return *r->schedule.values[field] ? r->schedule.values[field] : NULL;
}

/* *access then refers to `keys`, which the caller wipes. */
static int read_access(const struct run *r, struct operator_keys *keys,
                       struct backup_access *access, struct err *err)
{
    const char *key = value_of(r, SCHEDULE_KEY);
    *access = (struct backup_access){
        .s3 = {.endpoint = value_of(r, SCHEDULE_ENDPOINT),
               .region = value_of(r, SCHEDULE_REGION),
               .is_virtual_host = strcmp(r->schedule.values[SCHEDULE_ADDRESSING], "virtual") == 0,
               .part_bytes = (size_t)r->schedule.part_size_mb << 20},
        .keys = key ? keys : NULL};
    return key ? key_source_read(key, keys, err) : 0;
}

static int run_steps(struct run *r, bool verifies, struct err *err)
{
    struct operator_keys keys;
    struct backup_access access;
    if (read_access(r, &keys, &access, err))
        return err->code;
    bool has_failed =
        backup_series_open(&r->series, r->schedule.values[SCHEDULE_TO], &access, err) ||
        backup_place_lock(r->series.root, LOCK_WAIT_US, err) || check_destination(r, err) ||
        (r->schedule.is_continuous ? run_continuously(r, verifies, err)
                                   : back_up(r, err) || verify_and_prune(r, verifies, err));
    close_job(r->archive);
    backup_series_close(&r->series);
    aead_wipe(&keys, sizeof keys);
    return has_failed ? err->code : 0;
}

bool backup_run_schedule(const char *text, const struct backup_link *link, bool verifies)
{
    struct run r = {.link = link};
    struct err err = {0};
    if (!backup_schedule_parse(text, &r.schedule, &err) && !run_steps(&r, verifies, &err))
        return true;
    report(err.code == ERR_QUERY_CANCELED ? "canceled" : "failed", err.message, err.hint);
    return false;
}

/* ---- a worker ---- */

/* The assignment points into `input`. */
static int read_assignment(const struct run *r, struct buf *input, struct backup_assignment *out,
                           struct err *err)
{
    char block[4096];
    while (!feof(stdin) && !ferror(stdin))
        buf_put(input, block, fread(block, 1, sizeof block, stdin));
    if (!backup_assignment_decode(buf_reader_of(input->data, input->len), out))
        return err_set(err, ERR_PROTOCOL_VIOLATION, "the worker's assignment is malformed");

    const char *to = r->schedule.values[SCHEDULE_TO];
    size_t len = strlen(to);
    while (len && to[len - 1] == '/')
        len--;
    bool is_inside = strncmp(out->place, to, len) == 0 && out->place[len] == '/';
    if (is_inside && backup_place_is_bucket(to))
        return 0;
    return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                   "%s is not in the bucket of the node's backup schedule", out->place);
}

static int write_assigned(const struct run *r, const struct backup_access *access,
                          const struct backup_assignment *assignment, uint64_t *number,
                          struct err *err)
{
    struct backup_store *store;
    if (backup_place_open(assignment->place, access, &store, err))
        return err->code;

    /* A node with another endpoint or key must not write any rows. */
    uint64_t size_bytes = 0;
    int rc = store->ops->size(store, 1, true, &size_bytes, err);
    if (!rc && size_bytes == BACKUP_MISSING)
        rc = err_set(err, ERR_IO_ERROR, "there is no backup in %s", store->place);
    struct backup_link link = *r->link;
    link.has_key = access->keys;
    if (!rc)
        rc = backup_write_data_file(store, &link, assignment, number, err);
    store->ops->close(store);
    return rc;
}

bool backup_run_worker(const char *text, const struct backup_link *link)
{
    struct run r = {.link = link};
    struct backup_assignment assignment;
    struct backup_access access;
    struct operator_keys keys;
    struct buf input = {0};
    struct err err = {0};
    uint64_t number = 0;
    bool has_failed = backup_schedule_parse(text, &r.schedule, &err) ||
                      read_assignment(&r, &input, &assignment, &err) ||
                      read_access(&r, &keys, &access, &err) ||
                      write_assigned(&r, &access, &assignment, &number, &err);
    aead_wipe(&keys, sizeof keys);
    buf_done(&input);

    fputs(has_failed ? err.message : backup_store_name_of(number).s, stdout);
    return !has_failed;
}
