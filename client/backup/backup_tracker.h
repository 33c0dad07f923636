/* backup_tracker.h: shows a backup as a job of the cluster, and learns of its pause or
 * cancellation.
 *
 * The checkpoints are in the backup itself, so the backup goes on while the job's record cannot be
 * written. The tracker has a connection of its own.
 */
#ifndef CAIRN_CLIENT_BACKUP_BACKUP_TRACKER_H
#define CAIRN_CLIENT_BACKUP_BACKUP_TRACKER_H

#include "client/backup/backup.h"
#include "client/backup/backup_text.h"

enum { BACKUP_TRACKER_VALUE_BYTES = 24 };

struct backup_tracker {
    const struct backup_job *job;
    struct pg_conn *conn;
    bool is_archive;
    size_t turn;
    char id[BACKUP_TRACKER_VALUE_BYTES], epoch[BACKUP_TRACKER_VALUE_BYTES];
    char state[BACKUP_TRACKER_VALUE_BYTES];
    struct backup_bar progress;
    uint64_t due_us;
};

/* Creates the job, or takes over the interrupted one of the same place. The link is connected. */
void backup_tracker_open(struct backup_tracker *t, const struct backup_job *job);
/* A backup_watch_fn for a tracker. It fails with query_canceled (57014) if the job is canceled. */
int backup_tracker_watch(void *tracker, const struct backup_bar *progress, bool *is_paused,
                         struct err *err) MUST_CHECK;
/* Ends the job. `failure` is NULL after a success. */
void backup_tracker_close(struct backup_tracker *t, const struct err *failure);

/* These functions run backup_archive or backup_create as a job. With job->detaches, they call
 * backup_detach_finish first. */
int backup_archive_tracked(struct backup_job *job, struct err *err) MUST_CHECK;
int backup_create_tracked(struct backup_job *job, struct err *err) MUST_CHECK;

#endif
