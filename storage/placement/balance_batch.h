/* balance_batch.h: combines consecutive steps of balance.h into a batch that is carried out at
 * once. The functions do no I/O.
 *
 * A batch adds groups, moves replicas or transfers leaderships, but never mixes these. It is the
 * beginning of the sequence that balance_next would give, so it cannot cause oscillation. The one
 * exception is the transfers that prepare replica moves, which are taken ahead of their turn.
 *
 * Invariants:
 * 1. A batch names each group at most once, and at most a third of the data groups.
 * 2. No node receives more than `copies_per_node` replicas, or sends more as their leader.
 */
#ifndef CAIRN_STORAGE_PLACEMENT_BALANCE_BATCH_H
#define CAIRN_STORAGE_PLACEMENT_BALANCE_BATCH_H

#include "storage/placement/membership_plan.h"

enum { BALANCE_BATCH_MAX = 32 };

struct balance_batch {
    uint32_t n_steps;
    /* A single BALANCE_ADD step stands for all the groups that the view has gained. */
    struct balance_step steps[BALANCE_BATCH_MAX];
};

static inline bool balance_moves_leader(const struct balance_step *step)
{
    return step->kind == BALANCE_LEAD || step->kind == BALANCE_RELIEVE ||
           step->kind == BALANCE_ATTRACT;
}

/* Plans the next batch, given the step that balance_next has returned for `view`. It simulates
 * steps on the view, which is afterwards good only for balance_batch_apply.
 *
 * If some replicas could move now and others after a transfer of their leadership, `may_prepare`
 * chooses those transfers. The caller clears it after such a batch, because transfers can fail.
 */
void balance_plan_batch(struct balance_view *view, const struct balance_step *first,
                        uint32_t copies_per_node, bool may_prepare, struct balance_batch *batch);
/* Applies a batch that adds groups or moves replicas to `id`, as one new membership record. */
void balance_batch_apply(const struct balance_batch *batch, const struct balance_view *view,
                         struct store_identity *id, struct admin_result *out);

#endif
