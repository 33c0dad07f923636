/* agg_frames.h: count, sum, avg, min and max over many overlapping ranges of one vector.
 *
 * Window functions use these kernels. Their results are those of adding each frame's rows, in
 * order, to a new state.
 */
#ifndef CAIRN_TYPES_FUNC_AGGREGATE_AGG_FRAMES_H
#define CAIRN_TYPES_FUNC_AGGREGATE_AGG_FRAMES_H

#include "types/func/aggregate/agg.h"

struct agg_frames {
    /* Flat, and up to a few batches long. `data` is NULL if only the validity is known. */
    struct vec values;
    uint32_t *from, *to; /* Frame i is [from[i], to[i]). Both arrays ascend. */
    uint32_t count;
    struct arena *scratch;
};

/* Returns whether the aggregate has a kernel for some values. */
bool agg_has_frames(const struct agg_call *call);
/* Returns whether it has one for these values. */
bool agg_frames_accept(const struct agg_call *call, const struct vec *values);
/* Computes one result for each frame of accepted values. Fails if the statement is canceled. */
MUST_CHECK int agg_frames_compute(const struct agg_call *call, const struct agg_frames *frames,
                                  struct vec *out, struct arena *arena, struct err *err);

#endif
