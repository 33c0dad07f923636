/* topn_threshold.h: discards the rows that cannot be in the result of a top-N sort, using only the
 * first sort key.
 *
 * Each key value maps to a 64-bit rank that never contradicts the sort order. A heap holds the N
 * lowest ranks seen so far. A row whose rank is higher than all of them has at least N rows before
 * it, so it is discarded without decoding its other columns.
 */
#ifndef CAIRN_EXECUTOR_OP_TOPN_THRESHOLD_H
#define CAIRN_EXECUTOR_OP_TOPN_THRESHOLD_H

#include "base/column.h"
#include "planner/plan/plan_op.h"

struct topn_threshold {
    const struct plan_sort_key *key;
    uint64_t *heap; /* A max-heap of the lowest ranks, or NULL if the threshold is disabled. */
    uint32_t n, keep;
    /* The physical kind of the ranked values. Batches of another kind or scale pass unfiltered. */
    uint8_t kind;
    int16_t dec_scale;
    bool is_only_key; /* A row that ties with N earlier rows can be discarded too. */
};

/* Initializes a threshold that retains the first `keep` rows. If `keep` is 0, no row is discarded.
 */
void topn_threshold_init(struct topn_threshold *bar, const struct plan_sort_key *key, uint64_t keep,
                         struct arena *arena);
/* Narrows the selection of `b` to the rows that may be among the first N. */
void topn_threshold_apply(struct topn_threshold *bar, struct batch *b);
/* Returns true and the N-th best value so far if the key is stored as an integer, and if every row
 * that can still be among the first N has that value or a better one, and not a null. */
bool topn_threshold_bound(const struct topn_threshold *bar, struct datum *out);

/* Creates a threshold for each partition of a window, within a share of the account's free memory.
 * `keys` has the partition keys and then at least one ordering key. Returns NULL if `keep` is too
 * large for thresholds. */
struct topn_partitions *topn_partitions_create(const struct plan_sort_key *keys,
                                               uint32_t partition_key_count, uint64_t keep,
                                               struct mem_account *account);
void topn_partitions_destroy(struct topn_partitions *partitions); /* Does nothing for NULL. */
/* Narrows the selection of `b` to the rows whose rank() in their partition may be at most N. */
MUST_CHECK int topn_partitions_apply(struct topn_partitions *partitions, struct batch *b,
                                     struct err *err);

#endif
