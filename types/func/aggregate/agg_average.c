/* agg_average.c: computes exact averages and variances in 128 bits, with numeric_div's results. */
#include "base/config/optimization.h"
#include "types/func/aggregate/agg_int.h"
#include "types/type/numeric/numeric_small.h"

static bool is_plain(const struct agg_nsum *state)
{
    return !state->wide.len && !state->nan && !state->inf && !state->neg_inf &&
           state->scale == state->scale_max;
}

/* Returns false if the state is too large. */
static bool divide(const struct agg_nsum *state, int128 *value, int32_t *scale)
{
    return is_plain(state) && state->sum == (int64_t)state->sum &&
           numeric_small_divide((int64_t)state->sum, state->scale, state->n, 0, value, scale);
}

bool agg_final_small_averages(uint8_t *const *states, uint32_t at, uint32_t n, struct vec *out,
                              struct arena *arena)
{
    if (!OPTIMIZATION(typed_aggregates))
        return false;
    vec_alloc(out, PHYS_INT128, n, arena);
    int128 *values = out->data;
    int32_t *scales = arena_array(arena, int32_t, n);
    bool has_one_scale = true;
    for (uint32_t i = 0; i < n; i++) {
        const struct agg_nsum *state = agg_state(states, at, i);
        if (!state->n) {
            vec_set_null(out, i, arena);
            continue;
        }
        if (!divide(state, &values[i], &scales[i]))
            return false;
        has_one_scale &= out->dec_scale < 0 || out->dec_scale == scales[i];
        out->dec_scale = (int16_t)scales[i];
    }
    if (has_one_scale && out->dec_scale >= 0)
        return true;
    out->kind = PHYS_BYTES;
    out->dec_scale = -1;
    for (uint32_t i = 0; i < n; i++) {
        struct bytes_view view = numeric_small_num(values[i], scales[i], arena);
        memcpy(&values[i], &view, sizeof view);
    }
    return true;
}

bool agg_small_variance(const struct agg_state_nvar *state, bool is_sample, struct arena *arena,
                        struct numeric *out)
{
    const struct agg_nsum *x = &state->x, *xx = &state->xx;
    if (!OPTIMIZATION(typed_aggregates) || !is_plain(x) || !is_plain(xx) ||
        xx->scale != 2 * x->scale || x->n > INT32_MAX || x->sum != (int64_t)x->sum ||
        xx->sum != (int64_t)xx->sum)
        return false;
    struct agg_nsum fraction = *xx;
    int128 value;
    int32_t scale;
    fraction.sum = x->n * xx->sum - x->sum * x->sum;
    fraction.n = x->n * (x->n - is_sample);
    if (fraction.sum <= 0 || !divide(&fraction, &value, &scale))
        return false;
    *out = numeric_of_i128(value, scale, arena);
    return true;
}
