/* The aggregates range_agg and range_intersect_agg. A state is a range value in the format of
 * type/module/range.h. The state of range_agg is normalized only by the final function. The state
 * is also its own serialized form, so merging a partial state is the same as adding one input
 * value. */
#include "types/func/aggregate/agg_int.h"

#include "base/runtime/compute.h"
#include "types/type/module/range.h"

void agg_init_range_union(const struct agg_call *call, void *state)
{
    *(struct agg_state_range_union *)state = (struct agg_state_range_union){0};
}
void agg_init_range_meet(const struct agg_call *call, void *state)
{
    *(struct agg_state_range_meet *)state = (struct agg_state_range_meet){0};
}

int agg_merge_range_union(const struct agg_call *call, void *state, const uint8_t *data, size_t len,
                          struct err *err)
{
    struct agg_state_collect *st = state;
    size_t skip = st->len ? RANGE_HEAD_BYTES : 0;
    return len < RANGE_HEAD_BYTES ? 0 : agg_collect_append(call, st, data + skip, len - skip, err);
}

int agg_merge_range_meet(const struct agg_call *call, void *state, const uint8_t *data, size_t len,
                         struct err *err)
{
    struct agg_state_collect *st = state;
    if (!st->len || len < RANGE_HEAD_BYTES)
        return agg_merge_range_union(call, state, data, len, err);
    struct bytes_view kept = view_of(st->data, st->len), next = view_of(data, (uint32_t)len);
    struct buf both = compute_buf();
    range_intersect(&kept, &next, &both);
    st->len = 0;
    int rc = agg_collect_append(call, st, both.data, both.len, err);
    buf_done(&both);
    return rc;
}

static int merge_rows(const struct agg_call *call, const struct vec *args, const uint16_t *sel,
                      uint32_t n, uint8_t *const *states, uint32_t at, void *one, struct err *err)
{
    int rc = 0;
    for (uint32_t i = 0; !rc && i < n; i++) {
        uint32_t row = sel ? sel[i] : i;
        if (vec_is_null(&args[0], row))
            continue;
        const struct bytes_view *range =
            (const struct bytes_view *)args[0].data + (args[0].form == VEC_CONST ? 0 : row);
        rc = call->agg->merge(call, one ? one : agg_state(states, at, i), view_data(range),
                              range->len, err);
    }
    return rc;
}
int agg_step_range_union(const struct agg_call *call, const struct vec *args, const uint16_t *sel,
                         uint32_t n, uint8_t *const *states, uint32_t at, void *one,
                         struct err *err)
{
    return merge_rows(call, args, sel, n, states, at, one, err);
}
int agg_step_range_meet(const struct agg_call *call, const struct vec *args, const uint16_t *sel,
                        uint32_t n, uint8_t *const *states, uint32_t at, void *one, struct err *err)
{
    return merge_rows(call, args, sel, n, states, at, one, err);
}

void agg_serialise_range_union(const struct agg_call *call, const void *state, struct buf *out)
{
    const struct agg_state_collect *st = state;
    buf_put(out, st->data, st->len);
}
void agg_serialise_range_meet(const struct agg_call *call, const void *state, struct buf *out)
{
    agg_serialise_range_union(call, state, out);
}

int agg_final_ranges(const struct agg_call *call, uint8_t *const *states, uint32_t at, uint32_t n,
                     struct vec *out, struct arena *arena, struct err *err)
{
    vec_alloc(out, PHYS_BYTES, n, arena);
    for (uint32_t i = 0; i < n; i++) {
        const struct agg_state_collect *st = agg_state(states, at, i);
        if (!st->len) {
            vec_set_null(out, i, arena);
            continue;
        }
        struct buf value = compute_buf();
        struct datum d;
        buf_put(&value, st->data, st->len);
        int rc = form_finish(range_normalize(&value, arena, err), &value, arena, &d, err);
        if (rc)
            return rc;
        ((struct bytes_view *)out->data)[i] = d.u.bytes;
    }
    return 0;
}
