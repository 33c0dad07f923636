/* agg_combine.h: sizes aggregate states, and merges them within the same process. */
#ifndef CAIRN_TYPES_FUNC_AGGREGATE_AGG_COMBINE_H
#define CAIRN_TYPES_FUNC_AGGREGATE_AGG_COMBINE_H

#include "types/func/aggregate/agg.h"

/* Returns the smallest size of a state. It is a multiple of 8, and the state must be aligned to 16
 * bytes only if it is also a multiple of 16. */
uint32_t agg_packed_state_bytes(const struct agg_info *agg);
/* Returns a copy of a state that stays valid when the original gets more rows. The state must not
 * pick or collect values of variable length. */
void *agg_copy_state(const struct agg_info *agg, const void *state, struct arena *arena);
/* Tells a new state how many rows and bytes of arguments it will get, so that a function that
 * collects them can allocate once. The numbers need not be exact. */
void agg_expect_input(const struct agg_call *call, void *state, uint64_t row_count,
                      uint64_t size_bytes);
/* Returns true if the aggregate's result depends neither on how rows are divided among states nor
 * on the session. */
bool agg_may_combine(const struct agg_call *call);
/* For each i below n, merges the state at from[i] + at into the state at to[i] + at. The target
 * keeps no pointers into the source state. */
MUST_CHECK int agg_combine(const struct agg_call *call, uint8_t *const *to, uint8_t *const *from,
                           uint32_t at, uint32_t n, struct err *err);

/* Returns the size of the elements in a state of array_agg. */
uint32_t agg_array_bytes(const void *state);
/* Replaces those elements with the elements of `array`. */
MUST_CHECK int agg_replace_array(const struct agg_call *call, void *state,
                                 const struct bytes_view *array, struct err *err);

#endif
