/* restore_wire.h: the requests of a restore. They extend backup_wire.h.
 *
 *     FIND     key (sized), u64 job (0: any)       -> u64 job, u64 moment, u8 has succeeded
 *     PLAN     u8 enum restore_scope, u8 is same cluster, u8 enum restore_flags, u64 moment,
 *              schema, name, new schema, new name (sized), (schema, name (sized)) x n
 *                                                  -> notes (sized), table x n
 *     START    description (sized)                 -> u64 job, u64 epoch
 *     STAGE    nothing                             -> (u64 saved rows, u8 is finished) for each
 *                                                     shard of each table that has a name,
 *                                                     u8 accepts BLOCKS, u32 ms between checkpoints
 *     JOIN     u64 job, u64 epoch                  -> nothing
 *     ROWS     u64 storage, u16 shard, u64 rows before these, versions, u8 is last
 *                                                  -> nothing
 *     BLOCKS   u64 storage, u16 shard, u64 rows of the shard, u8 is first, u8 is last,
 *              Zstandard frame of versions (sized) x n         -> nothing
 *     SHARE    u64 storage, u16 shard, u8 has frames, versions or frames as in BLOCKS
 *                                                  -> nothing
 *     SAVE     nothing                             -> u64 rows of SHARE since the last SAVE
 *     REPORT   u64 done, u64 total, u8 is ending               -> u8 is paused
 *     LEAVE    nothing                             -> nothing, and the statement ends
 *     ABANDON  u64 job, u64 epoch, error (sized; empty: canceled)
 *                                                  -> u8 has succeeded, and the statement ends
 *
 * FIND looks for the unfinished job that has the key, or for the given job. Every connection sends
 * OBJECTS and PLAN. The first one then creates or takes over that job with START, and its tablets
 * with STAGE. The others JOIN it. One connection sends the rows of a shard, starting after the
 * saved ones. The node saves checkpoints when it sees fit, and at SAVE. BLOCKS replaces ROWS for
 * a shard that is sent from its start, and whose stored blocks have exactly its rows.
 *
 * PLAN can name a schema or a set of tables. Both have an empty new
 * name. The further tables of a set follow it, and an empty new schema leaves each in its own.
 *
 * SHARE loads any rows of a shard, and leaves its checkpoint to a later ROWS without versions.
 *
 * From BACKUP_PREPARED_LEVEL on, a restore of less than the cluster sends PREPARED before PLAN. It
 * has versions of BACKUP_ORIGINS, among which the node finds the prepared transactions. Its
 * response is empty.
 *
 * When all shards are saved, the first connection sends BEGIN, then ROWS and INDEX of backup_wire.h
 * for the catalog's tables, and COMMIT. Without START, all tables are sent in that way. The
 * response to COMMIT has the notes, which are sized sentences about differences from the backup.
 *
 * With RESTORE_REFUSES_LOSS, PLAN, BEGIN and COMMIT fail with RESTORE_LOSS_ERROR if the result
 * would lack a constraint or a protection of the backup. The error's detail has a line for each
 * loss.
 */
#ifndef CAIRN_BASE_ENCODING_RESTORE_WIRE_H
#define CAIRN_BASE_ENCODING_RESTORE_WIRE_H

enum restore_ask {
    RESTORE_ASK_FIND = 32,
    RESTORE_ASK_PLAN,
    RESTORE_ASK_START,
    RESTORE_ASK_STAGE,
    RESTORE_ASK_JOIN,
    RESTORE_ASK_ROWS,
    RESTORE_ASK_SAVE,
    RESTORE_ASK_REPORT,
    RESTORE_ASK_LEAVE,
    RESTORE_ASK_ABANDON,
    RESTORE_ASK_BLOCKS,
    RESTORE_ASK_SHARE,
    RESTORE_ASK_PREPARED,
};

enum { RESTORE_BLOCK_BYTES_MAX = 1 << 20 }; /* A node decompresses a frame without yielding. */

enum restore_scope {
    RESTORE_CLUSTER,
    RESTORE_DATABASE,
    RESTORE_TABLE,
    RESTORE_BARE_TABLE, /* Only the columns, keys, indexes and partitions of a table. */
    RESTORE_SCHEMA,
};

enum restore_flags {
    RESTORE_WITH_SETTINGS = 1,
    RESTORE_WITHOUT_TABLESPACES = 2,
    RESTORE_WITH_ORIGINS = 4, /* The backup has the table BACKUP_ORIGINS. */
    RESTORE_REFUSES_LOSS = 8, /* Nodes before release 0.16 ignore it. */
};

#define RESTORE_LOSS_ERROR ERR_INTEGRITY_CONSTRAINT_VIOLATION

#endif
