/* txn_stage.h: the log entries and the replicated state of staged tablets (storage/kv_stage.h).
 *
 * The transaction ID of a TXN_STAGE entry has the gateway 0, the runner's
 * epoch as the boot epoch, and the job as the number. `epoch` is the round, and `session` is an
 * enum txn_stage_op. Each item names a physical table. The one item of a write is followed by row
 * versions up to the end of the entry:
 *
 *     version := varint (2 * shard + has_ts), [u64 timestamp], key (sized), row (sized)
 *
 * A version without a timestamp has that of its predecessor, and an empty row is a deletion. If the
 * mode of the item is 1, the versions are compressed like a block (sst_compress.h).
 *
 * In the state store, a staged table has a 'B' key whose transaction has the gateway 0 and the job
 * as the number. The commit that creates the table removes that key. The key 'J' + job has:
 *
 *     0  u32 epoch    4  u32 round    8  u64 hold    16  u64 held table    24  u64 stamp
 *    32  u8 sealed   33  u8 closed   34  u64 index of its first log entry
 */
#ifndef CAIRN_STORAGE_TXN_TXN_STAGE_H
#define CAIRN_STORAGE_TXN_TXN_STAGE_H

#include "storage/kv_stage.h"
#include "storage/tablet/group.h"
#include "storage/txn/entry/txn_command.h"

enum txn_stage_op {
    TXN_STAGE_CREATE = 1, /* The data of an item is the schema, or empty if it must exist. */
    TXN_STAGE_RESUME,
    TXN_STAGE_WRITE,
    TXN_STAGE_SEAL, /* It precedes the adoption. An item with data ends a copy (txn_copy.h). */
    TXN_STAGE_DROP,
    TXN_STAGE_CLOSE,
    TXN_STAGE_HOLD, /* The entry's `ts` holds the whole group. Only old logs have it. */
    TXN_STAGE_HOLD_TABLES,
};

/* Begins an entry with one item. */
void txn_stage_begin(struct buf *out, const struct kv_stage *stage, enum txn_stage_op op);
/* Appends a version. Returns the offset of its key in `out`. */
size_t txn_stage_put_version(struct buf *out, uint32_t shard, const struct history_version *version,
                             hlc_time previous_ts);
/* Returns the versions of an uncompressed write. */
struct buf_reader txn_stage_versions(const struct buf *entry);
/* Replaces *version by the next one. Returns false at the end, or if that is malformed. */
bool txn_stage_take_version(struct buf_reader *in, uint16_t *shard,
                            struct history_version *version);
/* Sets `out` to the compressed form of a write. Returns false if that would save little. */
bool txn_stage_compress(const struct buf *entry, struct buf *out);
/* Returns whether a log entry is a compressed write, which takes longer than its size suggests. */
bool txn_stage_is_compressed(const uint8_t *bytes, size_t size);
/* The verdict is TXN_DONE, TXN_STALE for a fenced entry, TXN_GONE if a table is not staged, or
 * TXN_PREPARED if it must be repeated after the end of a transaction or a move. A write that has
 * left out the keys of other groups gets TXN_NEWER. Returns the number of versions written. */
uint64_t txn_stage_apply(struct group_apply *apply, const struct txn_command *command,
                         struct txn_answer *answer);
/* Returns the job for which the table is staged, or 0. */
uint64_t txn_stage_find_job(const struct group *group, storage_id table);
/* Returns whether the table is staged, and its tablets may leave the group (ranges.md, N15). */
bool txn_stage_may_move(const struct group *group, storage_id table);
/* Takes over the 'J' key of the group from which staged tablets have just arrived. */
void txn_stage_inherit(struct group_apply *apply, const struct group_state_item *item);
/* Returns whether the value of a 'J' key belongs to a job that was closed before `before`. */
bool txn_stage_is_expired(const struct group_state_item *item, hlc_time before);
/* Returns the lowest hold on the whole group that is in force at `now`, or HLC_MAX. */
hlc_time txn_stage_oldest_hold(struct group *group, hlc_time now);

#endif
