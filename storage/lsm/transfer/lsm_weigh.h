/* lsm_weigh.h: estimates how the bytes and row versions of a tree are spread over its keys.
 *
 * A file or block that lies within the span counts as a whole. The keys of a block are read only if
 * the block is too large for the wanted precision. A memtable is sampled by its skip list's towers.
 */
#ifndef CAIRN_STORAGE_LSM_TRANSFER_LSM_WEIGH_H
#define CAIRN_STORAGE_LSM_TRANSFER_LSM_WEIGH_H

#include "storage/lsm/lsm.h"

struct lsm_weight {
    double bytes, versions;
};

/* Adds the weight of the span to *sum. */
int lsm_weigh(struct task *task, struct lsm_snapshot *snapshot, const struct kv_span *span,
              struct lsm_weight *sum, struct err *err) MUST_CHECK;

/* Receives a stored key, and the bytes of some neighboring rows that begin with that key. */
typedef void lsm_weigh_fn(void *ctx, const uint8_t *key, uint32_t key_len, double bytes);

/* Reports the span in at least about `piece_count` pieces, in no particular order. */
int lsm_weigh_pieces(struct task *task, struct lsm_snapshot *snapshot, const struct kv_span *span,
                     uint32_t piece_count, lsm_weigh_fn *visit, void *ctx,
                     struct err *err) MUST_CHECK;

#endif
