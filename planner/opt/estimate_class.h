/* estimate_class.h: estimates joins on a class of equal columns from its frequent keys.
 *
 * Tables that reference one parent tend to have the same frequent keys, and a join of several of
 * them consists mostly of those keys. Multiplying the selectivities of pairs of tables misses this.
 * A key model therefore lists the frequent keys of all members of a class, with each member's rows
 * for each key. The size of a join is the sum over those keys of the product of the members' rows.
 * The other keys are assumed to be uniform.
 *
 * A key counts only if its parent row passes the parent's conditions, because such conditions often
 * select exactly the frequent keys or exactly the rare ones. If they cannot be evaluated, the model
 * gives no estimate for a join that includes the parent.
 *
 * The lists are the most common values of the statistics. If they predict a join that is much
 * larger than its tables, the model is built again from longer lists (stat_keyed.h), if the caller
 * of the planner has them.
 *
 * The model reads only values that the user may see (statistics_are_visible).
 */
#ifndef CAIRN_PLANNER_OPT_ESTIMATE_CLASS_H
#define CAIRN_PLANNER_OPT_ESTIMATE_CLASS_H

#include "planner/opt/node/opt.h"

enum { KEY_MODEL_INPUTS_MAX = 12 };

/* A join input and its column in the class. The input may itself be a join on that column. */
struct key_input {
    const struct pnode *node;
    const struct expr *key;
    uint64_t bit; /* The bit that identifies the input in a set. */
};

struct key_model;

/* Returns the model of a class, or NULL if fewer than two of its tables have skewed keys. With
 * `takes_one_child`, one such table is enough if its parent has conditions. */
struct key_model *key_model_create(struct planner *p, const struct key_input *inputs, uint32_t n,
                                   bool takes_one_child);
/* Returns the fraction of all combinations of rows of the inputs in `set` whose keys are equal, or
 * 0 if the model is NULL or has no estimate. */
double key_model_share(struct key_model *m, uint64_t set);

#endif
