/* backup.h: the subcommands of `cairnctl backup` and `cairnctl restore` (backup-restore.md).
 *
 * Each function prints its result to standard output and returns errors to the caller. The errors
 * serialization_failure (40001) and snapshot_too_old (72000) are transient, so the same command may
 * succeed when it is run again.
 */
#ifndef CAIRN_CLIENT_BACKUP_H
#define CAIRN_CLIENT_BACKUP_H

#include "base/encoding/restore_wire.h"
#include "client/backup/backup_assignment.h"
#include "client/backup/backup_chain.h"
#include "client/backup/backup_link.h"

struct backup_name {
    char schema[64], table[64];
};

struct backup_bar;
/* Is told the progress after each page, and says whether to pause. An error ends the backup. */
typedef int backup_watch_fn(void *context, const struct backup_bar *progress, bool *is_paused,
                            struct err *err);

struct backup_job {
    struct backup_chain chain; /* The backup's chain of files, already opened. */
    struct backup_link link;   /* The connection to the cluster, if the subcommand needs one. */
    bool json, dry_run;
    bool is_recorded; /* Whether the cluster is told of each complete backup. */
    bool names_place; /* Whether the JSON of `ls` and `verify` has the member "place". */
    /* Whether the tables of unavailable groups may be left out, or be restored empty. */
    bool allows_partial;
    bool detaches;
    bool is_scheduled, supersedes; /* They are passed on in holds (history_hold.h). */
    /* Whether a new chain gets index entries. An existing chain stays as it was begun. */
    bool wants_indexes;
    bool copies_staged; /* Whether the rounds also copy the tables that jobs are filling. */
    hlc_time round_ts;  /* The timestamp of the round that was opened last. */
    /* It tells apart backups whose places have the same name, such as those on two machines. */
    uint64_t site_hash;
    hlc_time held_floor; /* The floor of the last hold that was sent. */
    uint64_t quiet_us;   /* A round without changes writes no file until the last is this old. */
    uint64_t suggested_every_us; /* The cluster's interval for the rounds of a schedule. */
    backup_watch_fn *watch;      /* It may be NULL. */
    void *watch_context;
    uint32_t pace_percent;
    uint64_t every_us, lock_wait_us;
    hlc_time as_of; /* The point in time to restore, or 0 for the latest. */
    enum restore_scope scope;
    bool omits_settings;    /* Whether a restored cluster keeps its own settings and login rules. */
    bool omits_tablespaces; /* Whether a restore ignores where the backup's tables were placed. */
    bool accepts_loss;      /* Otherwise a restore can fail with RESTORE_LOSS_ERROR. */
    uint32_t stream_count;  /* The connections that restore rows, or 0 for the default. */
    /* What to restore, and its new name. A database has no schema, and the cluster has no name. */
    struct backup_name table, as;
    struct buf further_tables; /* The names after the first of a set, as in restore_wire.h. */
    const char *table_list;    /* The set as the user wrote it, or NULL. */
    bool adapts_pace; /* Whether pace_percent applies only while the application is busy. */
    /* Whether the nodes can write to the store. `warn` is then told why a worker has failed. */
    bool may_delegate;
    void (*warn)(const char *text);
};

int backup_create(struct backup_job *job, struct err *err) MUST_CHECK;
int backup_archive(struct backup_job *job, struct err *err) MUST_CHECK;
/* Archives the changes up to now, prints nothing, and leaves a hold in the cluster. If the chain is
 * empty, its full backup also covers the time from `since`, unless that is 0. */
int backup_archive_once(struct backup_job *job, hlc_time since, struct err *err) MUST_CHECK;
/* Copies an assigned part, or its beginning, into a new data file, and sets *number to that file.
 * The link is not connected yet. */
int backup_write_data_file(struct backup_store *store, const struct backup_link *link,
                           const struct backup_assignment *assignment, uint64_t *number,
                           struct err *err) MUST_CHECK;
/* Returns whether a switchover is waiting for the next round of an archive with indexes. */
bool backup_is_due(struct backup_job *job);
/* Releases the job's hold, if it has one. A failure is only a warning, because holds expire. */
void backup_release(struct backup_job *job);
/* The following three functions require a chain with at least one file. */
int backup_list(struct backup_job *job, struct err *err) MUST_CHECK;
int backup_verify(struct backup_job *job, struct err *err) MUST_CHECK;
int backup_restore(struct backup_job *job, struct err *err) MUST_CHECK;

/* Checks every byte of a chain, and prints only progress. Even if it fails, it sets *latest to the
 * last intact file that has a restorable point in time, or to NULL. */
int backup_verify_chain(const struct backup_chain *c, const struct backup_file **latest,
                        struct err *err) MUST_CHECK;

#endif
