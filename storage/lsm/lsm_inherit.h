/* lsm_inherit.h: lets a row version inherit long values instead of storing them again.
 *
 * The version has a reference (row_inherit.h) in the value's place. The value's holder is the
 * newest older version of the key that stores the column. All reads of lsm.h return the value
 * itself.
 *
 * Invariants:
 * 1. An inherited value equals that of the key's preceding version, which is not a tombstone. The
 *    writer ensures this by locking the row from lsm_inherit_shorten until its write is applied.
 * 2. A flush or compaction that drops a holder moves the value to the oldest version that it keeps
 *    above the holder (lsm_carry.h). A version outside its inputs can inherit only through that
 *    version, by invariant 1. No reference counts are needed.
 * 3. A reference names no file, so it is valid on every replica, whatever each has compacted.
 * 4. A reader skips the versions back to the reference's origin, so their number does not matter.
 * 5. A value is returned or moved only if it has the reference's length and hash.
 */
#ifndef CAIRN_STORAGE_LSM_LSM_INHERIT_H
#define CAIRN_STORAGE_LSM_LSM_INHERIT_H

#include "base/encoding/row_inherit.h"
#include "storage/lsm/lsm.h"

struct sst_reads;

/* A row version whose inherited values are looked up. */
struct lsm_inherit {
    const struct lsm_snapshot *snapshot;
    const uint8_t *key;
    uint32_t key_len;
    hlc_time ts;             /* HLC_MAX stands for a version that is not committed yet. */
    struct sst_reads *reads; /* If this is NULL, long values bypass the cache. */
};

/* Appends `row` to `out` with references for the long values that the preceding version has too.
 * Appends nothing if there is no such value. */
int lsm_inherit_shorten(struct task *task, const struct lsm_inherit *version, const uint8_t *row,
                        size_t len, struct buf *out, struct err *err) MUST_CHECK;

/* Appends `row` to `out` with values in place of its references. It omits the inherited columns
 * that are not in `schema` or not `wanted`, which has a flag for each column, or is NULL for all.
 * An inherited column that the schema marks as unread gets a placeholder. */
int lsm_inherit_expand(struct task *task, const struct lsm_inherit *version, struct row_parts row,
                       const struct kv_schema *schema, const bool *wanted, struct buf *out,
                       struct err *err) MUST_CHECK;

/* Replaces the reference in *value by the value, which is in the arena. Fails with
 * data_corrupted (XX001) if no version holds the value. */
int lsm_inherit_resolve(struct task *task, const struct lsm_inherit *version, uint32_t column_id,
                        struct arena *arena, struct datum *value, struct err *err) MUST_CHECK;

#endif
