/* shard_plan.h: decides whether a set of related tables can be sharded by a common key, and which
 * group gets each tablet. The functions do no I/O.
 *
 * The *main key* of a transaction is the value of a first key column that most of its requests
 * have. A table belongs to the family if most requests for it have the main key, or if a foreign
 * key makes it follow a member. The names of the columns play no part.
 */
#ifndef CAIRN_STORAGE_PLACEMENT_SHARD_PLAN_H
#define CAIRN_STORAGE_PLACEMENT_SHARD_PLAN_H

#include "storage/placement/table_sets.h"

struct shard_plan {
    uint32_t *tables; /* The members of the family. The root comes first. */
    uint32_t table_count;
    uint32_t *groups; /* The group of each tablet. */
    uint32_t tablet_count;
};

/* Plans the sharding of `set` over the groups below `group_end`, and applies it to the model's
 * prediction. Moved requests cost at least `factor` times as much as before. Returns false if the
 * set has no family, if too many of its transactions would span groups, if one key dominates, or
 * if it would not use more groups than now. The prediction must then be restored. */
bool shard_plan_make(struct load_model *m, const struct table_set *set, double factor,
                     uint32_t group_end, struct shard_plan *out);
/* Returns a plan without groups for each set. If the set has a sharded family, the plan lists its
 * root, and then the tables with one tablet that should join it. The model is not changed. */
struct shard_plan *shard_plan_extend(struct load_model *m, const struct table_sets *sets);

#endif
