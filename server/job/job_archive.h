/* job_archive.h: lets a continuous archive copy a job's staged tables before the job adopts them.
 *
 *     job: offer ──> archive: list, copy, report ──> job: read the report, switch
 *
 * Otherwise the archive would have to copy them all before its next recovery point. Neither side
 * relies on the other for correctness. Both lists are encoded as struct backup_staged
 * (base/encoding/backup_origin.h).
 */
#ifndef CAIRN_SERVER_JOB_JOB_ARCHIVE_H
#define CAIRN_SERVER_JOB_JOB_ARCHIVE_H

#include "server/job/job.h"
#include "server/job/job_store.h"
#include "storage/kv_stage.h"

/* Publishes the job's tables until it ends or offers others. They must receive no more versions at
 * or below `stable_ts`, which is HLC_MAX if only transactions write them. Tables that do not fit
 * into a checkpoint are left out. */
int job_archive_offer(struct task *task, struct job *job, struct kv_tables tables,
                      hlc_time stable_ts, struct err *err) MUST_CHECK;
/* Replaces *out with the offers of all unfinished jobs. */
int job_archive_list(struct task *task, struct sql_node *node, struct buf *out,
                     struct err *err) MUST_CHECK;
/* Stores the list of the staged tables that the archive has. Their stable timestamps say how far
 * it has copied them. */
int job_archive_report(struct task *task, struct sql_node *node, struct buf_reader copied,
                       struct err *err) MUST_CHECK;

struct job_archive_state {
    hlc_time copied_ts;   /* The archive has the tables up to this timestamp, which may be 0. */
    uint64_t reported_us; /* The time of the last report that names one of them, or 0. */
};

int job_archive_read(struct task *task, struct sql_node *node, struct kv_tables tables,
                     struct job_archive_state *out, struct err *err) MUST_CHECK;

/* ---- the LSN for standbys (recovery/standby.md, SP1) ---- */

/* Backups copy this row with the replication origins. Its value is the u8 version 1 and a u64. */
#define JOB_ARCHIVE_LSN_KEY ((struct job_key){JOB_SECTION_REPLICATION, ORIGIN_STATE + 2})

/* Sets *lsn to 0 if there is no row. Fails with data_corrupted (XX001) if it is malformed. */
int job_archive_get_lsn(struct job_txn *t, enum kv_lock_mode lock, uint64_t *lsn,
                        struct err *err) MUST_CHECK;
int job_archive_put_lsn(struct job_txn *t, uint64_t lsn, struct err *err) MUST_CHECK;

#endif
