/* agg_extreme.c: the loops of min and max for integers, floats and text.
 *
 * They compare values in place. agg_pick_value decides whatever they cannot: the first value of a
 * group, a numeric with another scale, NaN and equal floats.
 */
#include "base/config/optimization.h"
#include "base/simd/simd.h"
#include "types/func/aggregate/agg_int.h"

#define INLINED static inline __attribute__((always_inline))

INLINED int64_t load_integer(const void *values, uint32_t index, enum phys_kind kind)
{
    if (kind == PHYS_INT16)
        return ((const int16_t *)values)[index];
    return kind == PHYS_INT32 ? ((const int32_t *)values)[index] : ((const int64_t *)values)[index];
}

INLINED void store_integer(struct datum *to, int64_t value, enum phys_kind kind)
{
    if (kind == PHYS_INT16)
        to->u.i16 = (int16_t)value;
    else if (kind == PHYS_INT32)
        to->u.i32 = (int32_t)value;
    else
        to->u.i64 = value;
}

static void pick_row(const struct agg_extreme_input *in, struct agg_state_greatest *state,
                     uint32_t row)
{
    struct datum value = vec_datum(in->values, row);
    agg_pick_value(in->call, state, &value, in->is_max);
}

INLINED void step_one_group(const struct agg_extreme_input *in, enum phys_kind kind)
{
    const struct vec *values = in->values;
    int64_t min = INT64_MAX, max = INT64_MIN;
    if (!in->sel && !values->valid) {
        simd_integers(phys_width[kind])->extend_bounds(values->data, in->count, &min, &max);
    } else {
        int64_t low = min, high = max;
        for (uint32_t i = 0; i < in->count; i++) {
            uint32_t row = in->sel ? in->sel[i] : i;
            if (values->valid && !bit_get(values->valid, row))
                continue;
            int64_t value = load_integer(values->data, row, kind);
            low = value < low ? value : low;
            high = value > high ? value : high;
        }
        min = low;
        max = high;
    }
    if (min > max)
        return;
    struct datum best = {.kind = (uint8_t)kind, .dec_scale = values->dec_scale};
    store_integer(&best, in->is_max ? max : min, kind);
    agg_pick_value(in->call, in->one, &best, in->is_max);
}

INLINED void step_integers(const struct agg_extreme_input *input, enum phys_kind kind)
{
    const struct agg_extreme_input in = *input;
    const struct vec values = *in.values;
    int64_t flip = in.is_max ? 0 : -1; /* Complementing both sides reverses a comparison. */
    if (in.one) {
        step_one_group(input, kind);
        return;
    }
    for (uint32_t i = 0; i < in.count; i++) {
        uint32_t row = in.sel ? in.sel[i] : i;
        struct agg_state_greatest *state = agg_state(in.states, in.offset, i);
        if (values.valid && !bit_get(values.valid, row))
            continue;
        int64_t value = load_integer(values.data, row, kind);
        if (state->value.kind == kind && state->value.dec_scale == values.dec_scale) {
            int64_t best = load_integer(&state->value.u, 0, kind);
            store_integer(&state->value, (value ^ flip) > (best ^ flip) ? value : best, kind);
        } else {
            pick_row(input, state, row);
        }
    }
}

/* Returns true if the row certainly does not replace the state's value. */
INLINED bool is_worse(const struct agg_extreme_input *in, const struct datum *best, uint32_t row,
                      enum phys_kind kind)
{
    const void *data = in->values->data;
    if (kind == PHYS_BYTES) {
        int order = view_compare((const struct bytes_view *)data + row, &best->u.bytes);
        return in->is_max ? order <= 0 : order >= 0;
    }
    double value =
        kind == PHYS_FLOAT64 ? ((const double *)data)[row] : (double)((const float *)data)[row];
    double other = kind == PHYS_FLOAT64 ? best->u.f64 : (double)best->u.f32;
    return in->is_max ? value < other : value > other;
}

INLINED void step_candidates(const struct agg_extreme_input *in, enum phys_kind kind)
{
    for (uint32_t i = 0; i < in->count; i++) {
        uint32_t row = in->sel ? in->sel[i] : i;
        struct agg_state_greatest *state = in->one ? in->one : agg_state(in->states, in->offset, i);
        if (!vec_is_null(in->values, row) &&
            !(state->has && is_worse(in, &state->value, row, kind)))
            pick_row(in, state, row);
    }
}

bool agg_step_typed_extreme(const struct agg_extreme_input *in)
{
    uint32_t type = in->call->arg_types[0];
    uint8_t kind = in->values->kind;
    if (!OPTIMIZATION(typed_aggregates) || in->values->form != VEC_FLAT || type_is_unsigned(type))
        return false;
    if (kind == PHYS_INT16)
        step_integers(in, PHYS_INT16);
    else if (kind == PHYS_INT32)
        step_integers(in, PHYS_INT32);
    else if (kind == PHYS_INT64)
        step_integers(in, PHYS_INT64);
    else if (kind == PHYS_FLOAT32)
        step_candidates(in, PHYS_FLOAT32);
    else if (kind == PHYS_FLOAT64)
        step_candidates(in, PHYS_FLOAT64);
    else if (kind == PHYS_BYTES && (type == TYPE_TEXT || type == TYPE_VARCHAR))
        step_candidates(in, PHYS_BYTES);
    else
        return false;
    return true;
}
