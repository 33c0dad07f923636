/* In-process merging of aggregate states. */
#include "types/func/aggregate/agg_combine.h"

#include <stdckdint.h>

#include "base/runtime/compute.h"
#include "types/func/aggregate/agg_int.h"

uint32_t agg_packed_state_bytes(const struct agg_info *agg)
{
    return agg->step == agg_step_count ? sizeof(struct agg_state_count) : agg->state_bytes;
}

bool agg_may_combine(const struct agg_call *call)
{
    const struct agg_info *agg = call->agg;
    return agg->step == agg_step_count || agg->step == agg_step_isum ||
           agg->step == agg_step_nsum || agg->step == agg_step_nvar ||
           agg->step == agg_step_least || agg->step == agg_step_greatest ||
           agg->step == agg_step_collated || agg->step == agg_step_boolean ||
           agg->step == agg_step_bits;
}

static void detach_sum(struct agg_nsum *sum, struct arena *arena)
{
    sum->wide.cap = sum->wide.len;
    if (sum->wide.len)
        sum->wide.data = arena_memdup(arena, sum->wide.data, sum->wide.len);
}

void *agg_copy_state(const struct agg_info *agg, const void *state, struct arena *arena)
{
    void *copy = arena_memdup(arena, state, agg->state_bytes);
    if (agg->step == agg_step_nsum || agg->step == agg_step_nvar)
        detach_sum(copy, arena);
    if (agg->step == agg_step_nvar)
        detach_sum(&((struct agg_state_nvar *)copy)->xx, arena);
    return copy;
}

/* Adds two numeric sums directly in 128 bits. Returns false if that is not possible, in which case
 * the caller must serialize and merge the state. */
static bool combine_sums(struct agg_nsum *to, const struct agg_nsum *from)
{
    int128 sum;
    if (from->n == 0)
        return true;
    if (from->wide.len || from->nan || from->inf || from->neg_inf)
        return false;
    if (to->n == 0) {
        *to = *from;
        return true;
    }
    if (to->scale != from->scale || to->scale_max != from->scale_max ||
        ckd_add(&sum, to->sum, from->sum))
        return false;
    to->sum = sum;
    to->n += from->n;
    return true;
}

/* Returns false, without changing the target, if the state must be serialized and merged. */
static bool combine_directly(const struct agg_call *call, void *to, const void *from)
{
    const struct agg_info *agg = call->agg;
    if (agg->step == agg_step_count) {
        ((struct agg_state_count *)to)->n += ((const struct agg_state_count *)from)->n;
    } else if (agg->step == agg_step_isum) {
        struct agg_state_isum *total = to;
        const struct agg_state_isum *part = from;
        total->sum = (int64_t)((uint64_t)total->sum + (uint64_t)part->sum);
        total->n += part->n;
    } else if (agg->step == agg_step_greatest || agg->step == agg_step_least) {
        const struct agg_state_greatest *part = from;
        if (part->has)
            agg_pick_value(call, to, &part->value, agg->step == agg_step_greatest);
    } else if (agg->step == agg_step_nvar) {
        struct agg_state_nvar total = *(struct agg_state_nvar *)to;
        const struct agg_state_nvar *part = from;
        if (!combine_sums(&total.x, &part->x) || !combine_sums(&total.xx, &part->xx))
            return false;
        *(struct agg_state_nvar *)to = total;
    } else {
        return agg->step == agg_step_nsum && combine_sums(to, from);
    }
    return true;
}

int agg_combine(const struct agg_call *call, uint8_t *const *to, uint8_t *const *from, uint32_t at,
                uint32_t n, struct err *err)
{
    const struct agg_info *agg = call->agg;
    struct buf bytes = compute_buf();
    int rc = 0;
    for (uint32_t i = 0; !rc && i < n; i++) {
        void *sum = agg_state(to, at, i);
        const void *part = agg_state(from, at, i);
        if (!combine_directly(call, sum, part)) {
            buf_reset(&bytes);
            agg->serialise(call, part, &bytes);
            rc = agg->merge(call, sum, bytes.data, bytes.len, err);
        }
    }
    buf_done(&bytes);
    return rc;
}
