/* restore_load.h: fills the staged tablets of a restore job (recovery.md, RS1 to RS6).
 *
 * Each connection has its own loader. It writes rows as they arrive, and sorts their index entries.
 * A checkpoint writes these entries, and then saves how many rows of each shard are complete. The
 * slot of a shard is its saved ID << 16 | shard, and holds one byte that is 1 after the last row.
 */
#ifndef CAIRN_SERVER_BACKUP_RESTORE_RESTORE_LOAD_H
#define CAIRN_SERVER_BACKUP_RESTORE_RESTORE_LOAD_H

#include "server/backup/restore/restore.h"

struct restore_load;

struct restore_position {
    storage_id saved_id;
    uint16_t shard;
    uint64_t row_count;
    bool is_finished;
    bool is_shared; /* Other connections load earlier rows, so this is no checkpoint (RS6). */
};

/* Creates a loader for a restore that was just opened. Until it is closed, the session's catalog
 * view shows the planned objects. The first connection of a runner creates the staged tablets, or
 * fences the earlier runners. */
int restore_load_open(struct restore *r, struct job *job, bool is_first, struct restore_load **out,
                      struct err *err) MUST_CHECK;
void restore_load_close(struct restore_load *load); /* Accepts NULL. */
/* Reads the checkpoint of the shard that *position names. */
int restore_load_find_position(struct task *task, struct job *job,
                               struct restore_position *position, struct err *err) MUST_CHECK;
/* Loads the rows that follow position->row_count, and adds them to it. Fails with
 * collation_mismatch (42P21) if their primary keys change with this version of ICU, because only a
 * transaction can find duplicates. */
int restore_load_rows(struct restore_load *load, struct restore_position *position,
                      struct buf_reader *versions, struct err *err) MUST_CHECK;
int restore_load_save(struct restore_load *load, struct err *err) MUST_CHECK;

/* Numbers a restore that was just opened, and makes its transaction adopt the job's tablets. Fails
 * unless all shards are finished. */
int restore_load_adopt(struct restore *r, struct job *job, struct err *err) MUST_CHECK;
/* Drops the staged tablets that are left when the job ends. */
int restore_load_drop_staged(struct task *task, struct job *job, struct err *err) MUST_CHECK;

#endif
