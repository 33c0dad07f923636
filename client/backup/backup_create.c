/* backup_create.c: creates and extends backups by running rounds (backup_round_int.h). */
#include <stdio.h>

#include "client/backup/backup_env.h"
#include "client/backup/backup_partial.h"
#include "client/backup/backup_round_int.h"

enum { ROUNDS_MAX = 20, PAUSE_US = 200000 };

static volatile sig_atomic_t is_stopping;

/* Returns the position in the chain of the first file after the last complete round. */
static size_t find_first(const struct backup_job *job)
{
    const struct backup_file *last = backup_chain_last(&job->chain);
    return last ? last->number : 0;
}

/* Prints a summary of the files that were added, starting at position `first` in the chain. */
static void report(const struct backup_round *r, size_t first)
{
    const struct backup_job *job = r->job;
    unsigned long long rows = 0, bytes = 0;
    for (size_t i = first; i < job->chain.n_files; i++) {
        rows += job->chain.files[i]->n_versions;
        bytes += job->chain.files[i]->size_bytes + job->chain.files[i]->data_bytes;
    }
    if (job->json)
        print_json(
            "{\"as_of\":\"%s\",\"from\":\"%s\",\"incremental\":%s,\"tables\":%u,\"rows\":%llu,"
            "\"bytes\":%llu,\"pace\":%u,\"dry_run\":%s",
            backup_text_timestamp(r->file.ts).s, backup_text_timestamp(r->file.from).s,
            first ? "true" : "false", r->n_tables, rows, bytes, r->pace_percent,
            job->dry_run ? "true" : "false");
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
 * during the previous one, so the rounds get shorter. The round of an earlier process is followed
 * by another, which has the commits since then. */
static int run_rounds(struct backup_round *r, struct err *err)
{
    bool has_checkpoint = find_first(r->job) < r->job->chain.n_files;
    for (int n = 1;; n++) {
        int rc = backup_round_run(r, err);
        if (rc || !(*r->lost || (n == 1 && has_checkpoint && r->is_resumed)))
            return rc;
        if (n == ROUNDS_MAX)
            return err_set(err, ERR_SERIALIZATION_FAILURE,
                           "the backup failed %d times because a table or column was dropped "
                           "before it was read, most recently in %s",
                           n, r->lost);
        buf_done(&r->opened);
        *r = (struct backup_round){
            .job = r->job, .is_archive = r->is_archive, .floor = r->file.ts, .stop = r->stop};
    }
}

int backup_create(struct backup_job *job, struct err *err)
{
    struct backup_round r = {.job = job};
    size_t first = find_first(job);
    int rc = run_rounds(&r, err);
    if (!rc)
        report(&r, first);
    if (!rc || rc == ERR_QUERY_CANCELED)
        backup_release(job);
    buf_done(&r.opened);
    return rc;
}

int backup_archive_once(struct backup_job *job, hlc_time since, struct err *err)
{
    const struct backup_file *last = backup_chain_last(&job->chain);
    struct backup_round r = {.job = job, .is_archive = true, .floor = last ? last->ts : since};
    int rc = run_rounds(&r, err);
    buf_done(&r.opened);
    return rc;
}

/* A pause ends the wait, and the next round then takes it. */
static int await_round(struct backup_round *r, uint64_t due_us, struct err *err)
{
    for (uint64_t now; !is_stopping && !r->is_paused && (now = backup_clock_us()) < due_us;) {
        if (backup_round_watch(r, err))
            return err->code;
        backup_sleep_us(due_us - now < PAUSE_US ? due_us - now : PAUSE_US);
    }
    return 0;
}

static int archive_until_stopped(struct backup_job *job, struct err *err)
{
    for (bool has_begun = false;;) {
        const struct backup_file *last = backup_chain_last(&job->chain);
        struct backup_round r = {
            .job = job, .is_archive = true, .floor = last ? last->ts : 0, .stop = &is_stopping};
        uint64_t next_us = backup_clock_us() + job->every_us;
        size_t first = find_first(job);
        bool is_last = is_stopping;
        int rc = run_rounds(&r, err);
        buf_done(&r.opened); /* An archive's report has no missing tables, which point into it. */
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
        if (await_round(&r, next_us, err))
            return err->code;
    }
}

int backup_archive(struct backup_job *job, struct err *err)
{
    if (job->dry_run)
        return backup_create(job, err);
    int rc = archive_until_stopped(job, err);
    if (!rc || rc == ERR_QUERY_CANCELED)
        backup_release(job);
    return rc;
}
