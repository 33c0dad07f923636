/* txn_copy.h: the log entries with which resharding copies row versions (resharding.md, T6 to T10).
 *
  * A job's entries (txn_stage.h) have these items. So have TXN_BULK entries with the flag
 * TXN_VERSIONS, which release 0.15 writes, after a first item that creates the tablets.
 *
 *     PUT, DELETE  data := u64 commit timestamp, row
 *     NONE         data := u64 complete_from, origin; mode is an enum txn_made
 *     origin       := u64 until, u64 source, u32 group x n
 *
 * The NONE item ends the copy. It sets the table's age ('Y' in the state store) to `complete_from`,
 * and stores the origin under the key 'V' until no snapshot is older than `until`. Applying an
 * entry twice has no further effect.
 */
#ifndef CAIRN_STORAGE_TXN_TXN_COPY_H
#define CAIRN_STORAGE_TXN_TXN_COPY_H

#include "base/encoding/history.h"
#include "storage/tablet/group.h"
#include "storage/txn/entry/txn_command.h"

/* The physical table from which another one was copied. */
struct txn_copy_origin {
    hlc_time until; /* Every write to the source committed at or below this timestamp. */
    storage_id source;
    uint32_t n_groups;
    const uint8_t *groups; /* The source's Raft groups, as little-endian u32 values. */
};

void txn_copy_put_end(struct buf *out, storage_id target, hlc_time complete_from, uint8_t made,
                      const struct txn_copy_origin *origin);

void txn_copy_apply(struct group_apply *apply, const struct txn_command *command,
                    struct txn_answer *answer);
/* These apply the first and the last item of a copy. */
void txn_copy_create_tablets(struct group_apply *apply, const struct txn_item *item);
void txn_copy_apply_end(struct group_apply *apply, const struct txn_item *item,
                        struct txn_answer *answer);

/* Returns whether the physical table is an uncommitted copy whose rows have commit timestamps. */
bool txn_copy_is_filling(const struct group *group, storage_id storage);
/* Returns false if the table is no copy, or if every snapshot is newer than the copy. The result
 * points into the state store, and is valid until the caller yields. */
bool txn_copy_find_origin(const struct group *group, storage_id storage,
                          struct txn_copy_origin *out);

#endif
