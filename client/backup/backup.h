/* backup.h: the verbs of `cairnctl backup` and `cairnctl restore` (backup-restore.md).
 *
 * Each prints its result to the standard output and leaves its error to the caller. 40001 and 72000
 * mean that nothing is wrong but the moment: the same command may do it.
 */
#ifndef CAIRN_CLIENT_BACKUP_H
#define CAIRN_CLIENT_BACKUP_H

#include "client/backup/backup_chain.h"
#include "client/backup/backup_link.h"

struct backup_name {
    char schema[64], table[64];
};

struct backup_job {
    struct backup_chain chain; /* open */
    struct backup_link link;   /* connected, for verbs that need a cluster */
    bool json, dry_run;
    uint32_t pace_percent;
    uint64_t every_us, lock_wait_us;
    hlc_time as_of;               /* 0: the last moment */
    struct backup_name table, as; /* empty: the whole cluster */
};

int backup_create(struct backup_job *job, struct err *err) MUST_CHECK;
int backup_archive(struct backup_job *job, struct err *err) MUST_CHECK;
/* For these the chain has a file at least. */
int backup_list(struct backup_job *job, struct err *err) MUST_CHECK;
int backup_verify(struct backup_job *job, struct err *err) MUST_CHECK;
int backup_restore(struct backup_job *job, struct err *err) MUST_CHECK;

#endif
