/* agg_combine.h: adding one state of an aggregate to another, within one process. */
#ifndef CAIRN_TYPES_FUNC_AGGREGATE_AGG_COMBINE_H
#define CAIRN_TYPES_FUNC_AGGREGATE_AGG_COMBINE_H

#include "types/func/aggregate/agg.h"

/* The result does not hang on how the rows were shared out among states, nor on the session. */
bool agg_may_combine(const struct agg_call *call);
/* Adds the state at from[i] + at to that at to[i] + at, which keeps no pointer into it. */
MUST_CHECK int agg_combine(const struct agg_call *call, uint8_t *const *to, uint8_t *const *from,
                           uint32_t at, uint32_t n, struct err *err);

#endif
