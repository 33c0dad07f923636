/* stripe_plan.h: decides whether a table with a busy growing end is hashed into a few shards, which
 * are called *stripes*, and which group gets each of them (placement.md). The functions do no I/O.
 *
 * Invariants:
 * 1. The stripes are in different groups, and there is at most one for each node.
 * 2. A plan at least doubles the table's shards.
 */
#ifndef CAIRN_STORAGE_PLACEMENT_STRIPE_PLAN_H
#define CAIRN_STORAGE_PLACEMENT_STRIPE_PLAN_H

#include "storage/placement/shard_plan.h"

/* Returns why a table with a `busy_group` is not striped whatever the model predicts, or NULL. The
 * text is static. */
const char *stripe_plan_find_obstacle(const struct move_view *view, uint32_t table);
/* Plans the stripes of such a table, and applies them to the model's prediction. Moved requests
 * cost at least `factor` times as much as before. Returns false, and changes nothing, if there is
 * an obstacle. */
bool stripe_plan_make(struct load_model *m, uint32_t table, double factor, struct shard_plan *out);

#endif
