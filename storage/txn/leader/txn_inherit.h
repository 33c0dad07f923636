/* txn_inherit.h: keeps the long values that a write leaves unchanged out of the lock table and the
 * Raft log.
 *
 * The leader compares a written row with the newest committed version, and replaces equal long
 * values by references (lsm_inherit.h). It never compares with the transaction's own earlier
 * writes, which a rollback can remove. The row lock lasts as long as the write, so that committed
 * version is still the newest one when the write is read back or applied.
 */
#ifndef CAIRN_STORAGE_TXN_LEADER_TXN_INHERIT_H
#define CAIRN_STORAGE_TXN_LEADER_TXN_INHERIT_H

#include "storage/lsm/lsm_inherit.h"
#include "storage/txn/group/txn_group.h"

/* Returns whether new rows of the tablet, which may be NULL, can have references. */
bool txn_inherit_is_allowed(const struct txn_group *g, const struct lsm *lsm);
/* Appends the shortened form of a locked row to `out`, or nothing if the row inherits no value. */
int txn_inherit_shorten(struct task *task, struct txn_group *g, const struct txn_item *row,
                        struct buf *out, struct err *err) MUST_CHECK;

/* Returns whether the `count` remaining rows of a write request are so long on average that
 * shortening them saves more than spilling them directly. */
bool txn_inherit_is_preferred(const struct buf_reader *rows, uint64_t count);

/* Completes the rows that a scan takes from the lock table or from a spill tablet. */
struct txn_inherit_reader {
    struct lsm_snapshot *snapshot;
    const struct lsm_scan *scan; /* If it is not NULL, it supplies the snapshot. */
    const struct kv_schema *schema;
    const bool *wanted; /* The columns of the schema that the scan needs, or NULL for all. */
    struct buf row;
};

/* Pins the tablet. The caller must not have yielded since it collected the rows. */
void txn_inherit_reader_init(struct txn_inherit_reader *reader, struct txn_group *g,
                             const struct kv_schema *schema, uint16_t shard);
/* Unpins the tablet. The reader uses the snapshot of a scan from now on, which may pause. */
void txn_inherit_reader_follow(struct txn_inherit_reader *reader, const struct lsm_scan *scan);
/* Releases the reader, which may be zeroed. */
void txn_inherit_reader_done(struct txn_inherit_reader *reader);
/* Replaces *row and *len by a row without references, which is valid until the next call. */
int txn_inherit_expand(struct task *task, struct txn_inherit_reader *reader, const uint8_t *key,
                       uint32_t key_len, const uint8_t **row, uint32_t *len,
                       struct err *err) MUST_CHECK;

#endif
