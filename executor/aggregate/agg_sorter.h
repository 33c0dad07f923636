/* agg_sorter.h: evaluates an aggregate function that has ORDER BY, for the groups of one table.
 *
 * The arguments are sorted by group number and by the function's keys (../sorter.h), in temporary
 * files if necessary. The function runs only when the results of some groups are requested, so its
 * states never exist for all groups at once.
 *
 * Calls of cairn_sorted_value (agg_sorted_value.h) pick values from the sorted rows and need no
 * state. Such calls share one sorter if they have the same values and order.
 */
#ifndef CAIRN_EXECUTOR_AGGREGATE_AGG_SORTER_H
#define CAIRN_EXECUTOR_AGGREGATE_AGG_SORTER_H

#include "executor/aggregate/agg_spec.h"

struct agg_sorter;
struct op;

/* Creates the sorter of function number `index`, which has no state owner. */
struct agg_sorter *agg_sorter_create(struct op *op, const struct agg_spec *spec, uint32_t index);
/* Does nothing for NULL. */
void agg_sorter_destroy(struct agg_sorter *sorter);

/* Adds the live rows of a batch. Live row i belongs to groups[i], or to group 0 if `groups` is
 * NULL, and states[i] has the states of that group. */
MUST_CHECK int agg_sorter_add(struct agg_sorter *sorter, struct batch *batch,
                              const uint32_t *groups, uint8_t *const *states, struct err *err);
/* Computes the results of the next `count` groups. `results` has a vector for each function of the
 * specification, and those of the functions that use this sorter are set. */
MUST_CHECK int agg_sorter_results(struct agg_sorter *sorter, uint8_t *const *states, uint32_t count,
                                  struct vec *results, struct arena *arena, struct err *err);

#endif
