/* backup_round_int.h: one round of a backup, which reads every shard at one timestamp.
 *
 * backup_round.c opens the round and commits its files, and backup_copy.c reads the shards.
 * backup_delegate.c has large parts copied by workers, each of which opens the same round.
 *
 * A round is "held" unless it is partial. It then follows the rules of
 * storage/kv_hold.h, reads several shards at once, and saves its progress in checkpoint files, from
 * which any later process continues.
 */
#ifndef CAIRN_CLIENT_BACKUP_BACKUP_ROUND_INT_H
#define CAIRN_CLIENT_BACKUP_BACKUP_ROUND_INT_H

#include "client/backup/backup.h"
#include "client/backup/backup_text.h"

struct backup_round {
    struct backup_job *job;
    bool is_archive;
    hlc_time floor; /* The round reads all row versions newer than this timestamp. */
    /* An archive waits for the cluster until this flag is set. NULL waits for a minute. */
    const volatile sig_atomic_t *stop;

    struct backup_file file;
    struct backup_writer writer;
    struct buf opened;                   /* The response to OPEN. */
    struct buf_reader tables, estimates; /* These and the lists of `file` point into `opened`. */
    bool tolerates_groups;
    bool is_held, is_resumed;
    bool has_begun_file;
    bool must_restart;   /* The round has failed, and is to continue from its last checkpoint. */
    bool has_lost_group; /* A group has failed during an attempt. Only one more attempt follows. */
    bool is_paused;
    hlc_time boot_ts; /* When the node started that opened the round. */
    uint32_t lane_count;
    uint64_t checkpoint_us, saved_us; /* The interval of checkpoints, and the time of the last. */
    uint32_t n_tables;
    uint64_t saved_rows, saved_bytes; /* The totals of the checkpoints that this attempt wrote. */
    /* The name of a table whose data was lost to DDL or a restart before it was read, or "". */
    char lost[200];
    struct backup_bar bar;
    uint32_t pace_percent; /* The current share of the time for reading. */
    uint64_t pace_due_us;
    const struct backup_assignment *assignment; /* It is NULL except in a worker. */
};

/* A part that is left to the workers. */
struct backup_delegated_part {
    struct backup_assignment assignment; /* Its range says where the part continues. */
    uint64_t rows_left, work_left;       /* These are estimates. */
    uint32_t leader_node;
    bool is_taken; /* A worker is copying the part, or it is finished. */
};

/* Runs a round for which the caller has set the first four fields. If the chain ends with usable
 * checkpoints, it completes their round instead. The caller frees r->opened. */
int backup_round_run(struct backup_round *r, struct err *err) MUST_CHECK;

/* Sends the link's request. After a transient error, it tries the other nodes. */
int backup_round_ask(struct backup_round *r, struct err *err) MUST_CHECK;
/* Reports the progress to the job's watcher, and updates r->is_paused. */
int backup_round_watch(struct backup_round *r, struct err *err) MUST_CHECK;
/* Updates r->pace_percent from the application's load, if that is due. */
int backup_round_adapt_pace(struct backup_round *r, struct err *err) MUST_CHECK;
/* Begins the next file, unless that has been done. */
int backup_round_begin_file(struct backup_round *r, struct err *err) MUST_CHECK;
/* Commits the file, which is either a checkpoint or the last one of the round. */
int backup_round_commit(struct backup_round *r, bool is_checkpoint, struct err *err) MUST_CHECK;
/* Reads all shards into the round's files, but does not commit the last file. */
int backup_copy_tables(struct backup_round *r, struct err *err) MUST_CHECK;
/* Reads r->assignment into the round's file, for at most the interval of checkpoints. */
int backup_copy_assigned(struct backup_round *r, struct err *err) MUST_CHECK;
/* Has the parts copied by workers, and adds their data files to the round's files. If the job is
 * paused or all workers fail, it saves a checkpoint and fails with r->must_restart. */
int backup_delegate_parts(struct backup_round *r, struct backup_delegated_part *parts, size_t count,
                          struct err *err) MUST_CHECK;
/* Appends the round's staged tables, each with the timestamp up to which the chain has it. */
void backup_copy_list_staged(const struct backup_round *r, struct buf *out);

#endif
