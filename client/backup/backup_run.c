/* backup_run.c: takes a scheduled backup, verifies the chains and applies the retention period. */
#include "client/backup/backup_run.h"

#include <stdio.h>
#include <time.h>

#include "base/config/backup_schedule.h"
#include "base/os/env_uv_key.h"
#include "client/backup/backup.h"
#include "client/backup/backup_series.h"
#include "client/s3/s3_lease.h"

#define SECOND_US UINT64_C(1000000)
/* Long enough for the lease of a killed run to expire. */
#define LOCK_WAIT_US ((S3_LEASE_S + 10) * SECOND_US)

/* A chain of this length is not continued, because each run reads the index of every file. */
enum { CHAIN_FILES_MAX = 2000 };

struct run {
    struct backup_schedule schedule;
    struct backup_series series;
    const struct backup_link *link;
    uint64_t point_us; /* The recovery point of this run's backup. */
    bool has_damage;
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

/* Sets *may_continue to false if the newest chain is too old, too long or unreadable. */
static int examine_newest(struct run *r, bool *may_continue, struct err *err)
{
    struct backup_chain chain;
    if (backup_series_read(&r->series, r->series.count - 1, &chain, err))
        return take_damage(r, err);
    uint64_t first_us = hlc_micros(backup_first_point(&chain));
    /* The full backup belongs to the run that is nearest to its time. */
    uint64_t reach_us = (uint64_t)time(NULL) * SECOND_US + r->schedule.every_us / 2;
    *may_continue = !chain.broken.code && chain.n_files < CHAIN_FILES_MAX &&
                    (!first_us || reach_us < first_us + r->schedule.full_every_us);
    *err = chain.broken;
    backup_chain_close(&chain);
    return err->code ? take_damage(r, err) : 0;
}

static const char *newest_place(const struct run *r)
{
    return r->series.folders[r->series.count - 1].place;
}

static int extend_newest(struct run *r, struct err *err)
{
    struct backup_job job = {
        .link = *r->link, .pace_percent = r->schedule.pace_percent, .is_recorded = true};
    struct backup_store *store;
    if (backup_place_open(newest_place(r), r->series.access, &store, err))
        return err->code;
    if (backup_place_lock(store, LOCK_WAIT_US, err)) {
        store->ops->close(store);
        return err->code;
    }
    int rc = backup_chain_open(&job.chain, store, err);
    if (!rc)
        rc = backup_link_connect(&job.link, err);
    if (!rc)
        rc = backup_create(&job, err);
    if (!rc) {
        r->point_us = hlc_micros(backup_chain_last(&job.chain)->ts);
        backup_link_end(&job.link);
    }
    backup_link_done(&job.link);
    backup_chain_close(&job.chain);
    return rc;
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
    return 0;
}

/* ---- the run ---- */

static const char *value_of(const struct run *r, enum backup_schedule_field field)
{
    return *r->schedule.values[field] ? r->schedule.values[field] : NULL;
}

static int run_steps(struct run *r, bool verifies, struct err *err)
{
    struct operator_keys keys;
    const char *key = value_of(r, SCHEDULE_KEY);
    struct backup_access access = {
        .s3 = {.endpoint = value_of(r, SCHEDULE_ENDPOINT),
               .region = value_of(r, SCHEDULE_REGION),
               .is_virtual_host = strcmp(r->schedule.values[SCHEDULE_ADDRESSING], "virtual") == 0,
               .part_bytes = (size_t)r->schedule.part_size_mb << 20},
        .keys = key ? &keys : NULL};
    if (key && key_source_read(key, &keys, err))
        return err->code;
    bool has_failed =
        backup_series_open(&r->series, r->schedule.values[SCHEDULE_TO], &access, err) ||
        backup_place_lock(r->series.root, LOCK_WAIT_US, err) || check_destination(r, err) ||
        back_up(r, err) || (verifies && verify_all(r, err)) || prune(r, err);
    if (!has_failed)
        report("succeeded", newest_place(r), "");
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
    report("failed", err.message, err.hint);
    return false;
}
