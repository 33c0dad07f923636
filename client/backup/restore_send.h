/* restore_send.h: sends the rows of a restore, over several connections if it is a job
 * (base/encoding/restore_wire.h). */
#ifndef CAIRN_CLIENT_BACKUP_RESTORE_SEND_H
#define CAIRN_CLIENT_BACKUP_RESTORE_SEND_H

#include "client/backup/backup.h"
#include "client/backup/backup_merge.h"
#include "client/backup/backup_text.h"

/* A connection, and the shard that it is sending. */
struct restore_stream {
    struct backup_link *link, own_link;
    struct backup_merge *merge;        /* It is NULL between two shards. */
    const struct history_version *row; /* The next row, or NULL at the end of the shard. */
    struct backup_table table;
    uint16_t shard;
    uint64_t row_count, saved_count; /* The rows that were read, and those not to send again. */
    /* They replace `merge` if the blocks are sent as stored. row_count is then an estimate. */
    struct backup_cursor blocks;
    uint64_t unsent_block_count;
    bool has_unsaved;
};

struct restoring {
    struct backup_job *job;
    const struct backup_file *file; /* The backup file that covers `moment`. */
    hlc_time moment;
    uint64_t job_id, epoch; /* They are 0 without a job. */
    /* The tables of the response to PLAN, the checkpoints of that to START, and the last notes. */
    struct buf tables, positions, notes;
    uint32_t table_count;
    unsigned long long row_count;
    struct backup_bar bar; /* It counts row versions. */
    uint64_t reported_us, reported_done;
    bool was_paused;
    struct restore_stream streams[BACKUP_STREAMS_MAX];
    size_t stream_count;
};

/* Sends the catalog and PLAN over the job's own connection, and resets the counts. */
int restore_send_plan(struct restoring *r, struct err *err) MUST_CHECK;
/* Sends the rows that the job has not saved yet, and waits while the job is paused. */
int restore_send_staged(struct restoring *r, struct err *err) MUST_CHECK;
/* Sends BEGIN, and all rows that belong into that transaction. A dry run only reads the rows. */
int restore_send_final(struct restoring *r, struct err *err) MUST_CHECK;
/* Closes the additional connections. If `is_orderly`, their statements end without an error. */
void restore_send_close(struct restoring *r, bool is_orderly);

#endif
