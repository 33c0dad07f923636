/* agg_frames.c: kernels for the frames of windows. Exact sums and extremes take constant time for
 * each frame. Floats are added again, because their rounding depends on the order of addition. */
#include "types/func/aggregate/agg_frames.h"

#include <math.h>

#include "base/runtime/compute.h"
#include "types/func/aggregate/agg_int.h"
#include "types/type/float_rank.h"

/* No sum of such floats or of their squares overflows, so the kernel need not raise errors. */
#define FLOAT_SAFE_MAX 1e100

enum { FLOAT_LANES = 8 };

enum kernel { KERNEL_NONE, KERNEL_COUNT, KERNEL_EXACT_SUM, KERNEL_FLOAT_SUM, KERNEL_EXTREME };

static enum kernel kernel_of(const struct agg_call *call)
{
    const struct agg_info *agg = call->agg;
    if (agg->final == agg_final_count)
        return KERNEL_COUNT;
    if (agg->final == agg_final_isum || agg->final == agg_final_nsum ||
        agg->final == agg_final_navg)
        return KERNEL_EXACT_SUM;
    if (agg->final == agg_final_fsum || agg->final == agg_final_favg)
        return KERNEL_FLOAT_SUM;
    if (agg->final == agg_final_least || agg->final == agg_final_greatest)
        return type_is_unsigned(call->arg_types[0]) ? KERNEL_NONE : KERNEL_EXTREME;
    return KERNEL_NONE;
}

static inline double float_at(const struct vec *v, uint32_t row)
{
    return v->kind == PHYS_FLOAT64 ? ((const double *)v->data)[row]
                                   : (double)((const float *)v->data)[row];
}

static bool is_float(const struct vec *v)
{
    return v->kind == PHYS_FLOAT32 || v->kind == PHYS_FLOAT64;
}

bool agg_has_frames(const struct agg_call *call)
{
    return kernel_of(call) != KERNEL_NONE;
}

bool agg_frames_accept(const struct agg_call *call, const struct vec *values)
{
    enum kernel kernel = kernel_of(call);
    if (kernel == KERNEL_COUNT)
        return true;
    if (kernel == KERNEL_NONE || !values->data || values->kind == PHYS_BOOL ||
        phys_width[values->kind] > sizeof(int64_t))
        return false;
    for (uint32_t i = 0; kernel == KERNEL_FLOAT_SUM && i < values->n; i++)
        if (!(fabs(float_at(values, i)) < FLOAT_SAFE_MAX) && !vec_is_null(values, i))
            return false;
    for (uint32_t i = 0; values->dec_scale >= 0 && i < values->n; i++)
        if (vec_integer(values, i) == NUMERIC_DEC64_NAN)
            return false;
    return true;
}

/* Returns the number of values in each frame. */
static int64_t *count_values(const struct agg_frames *f, struct arena *arena)
{
    int64_t *counts = arena_alloc(arena, f->count * sizeof *counts);
    if (!f->values.valid) {
        for (uint32_t i = 0; i < f->count; i++)
            counts[i] = f->to[i] - f->from[i];
        return counts;
    }
    uint32_t *before = arena_array(f->scratch, uint32_t, f->values.n + 1);
    for (uint32_t row = 0, count = 0; row < f->values.n; row++)
        before[row + 1] = count += bit_get(f->values.valid, row);
    for (uint32_t i = 0; i < f->count; i++)
        counts[i] = before[f->to[i]] - before[f->from[i]];
    return counts;
}

static bool is_repeated(const struct agg_frames *f, uint32_t i)
{
    return i && f->from[i] == f->from[i - 1] && f->to[i] == f->to[i - 1];
}

/* Makes row i of `out` the row rows[i] of `from`, or null for UINT32_MAX. */
static void pick_rows(const struct vec *from, const uint32_t *rows, uint32_t count, struct vec *out,
                      struct arena *arena)
{
    size_t width = phys_width[from->kind];
    vec_alloc(out, (enum phys_kind)from->kind, count, arena);
    out->dec_scale = from->dec_scale;
    for (uint32_t i = 0; i < count; i++) {
        if (rows[i] == UINT32_MAX || vec_is_null(from, rows[i]))
            vec_set_null(out, i, arena);
        else if (width == 8)
            memcpy((uint64_t *)out->data + i, (const uint64_t *)from->data + rows[i], 8);
        else
            memcpy((char *)out->data + i * width, (char *)from->data + rows[i] * width, width);
    }
}

static int sum_exactly(const struct agg_call *call, const struct agg_frames *f, struct vec *out,
                       struct arena *arena, struct err *err)
{
    const struct vec *v = &f->values;
    const int64_t *counts = count_values(f, f->scratch);
    uint32_t *state_of = arena_alloc(f->scratch, f->count * sizeof *state_of), state_count = 0;
    uint8_t **states = arena_alloc(f->scratch, f->count * sizeof *states);
    uint8_t *state = arena_alloc(f->scratch, (size_t)f->count * call->agg->state_bytes);
    int16_t scale = (int16_t)(v->dec_scale < 0 ? 0 : v->dec_scale);
    int128 sum = 0;
    for (uint32_t i = 0, from = 0, to = 0; i < f->count; state_of[i++] = state_count - 1) {
        if (is_repeated(f, i))
            continue;
        for (; to < f->to[i]; to++)
            sum += vec_is_null(v, to) ? 0 : vec_integer(v, to);
        for (; from < f->from[i]; from++)
            sum -= vec_is_null(v, from) ? 0 : vec_integer(v, from);
        void *place = states[state_count++] = state;
        if (call->agg->final == agg_final_isum)
            *(struct agg_state_isum *)place =
                (struct agg_state_isum){.sum = (int64_t)sum, .n = counts[i]};
        else
            *(struct agg_nsum *)place =
                (struct agg_nsum){.sum = sum, .n = counts[i], .scale = scale, .scale_max = scale};
        state += call->agg->state_bytes;
    }
    struct vec results;
    if (agg_final(call, states, 0, state_count, &results, arena, err))
        return err->code;
    pick_rows(&results, state_of, f->count, out, arena);
    return 0;
}

/* Returns whether FLOAT_LANES frames from the i-th on each lie one row after the previous one. */
static bool are_shifted(const struct agg_frames *f, uint32_t i)
{
    for (uint32_t k = 1; k < FLOAT_LANES; k++)
        if (i + k >= f->count || f->from[i + k] != f->from[i] + k || f->to[i + k] != f->to[i] + k)
            return false;
    return true;
}

static void sum_shifted(const double *values, uint32_t width, double zero, double *sums)
{
    typedef double pair __attribute__((vector_size(16), aligned(8), may_alias));
    pair a = {zero, zero}, b = a, c = a, d = a;
    for (uint32_t row = 0; row < width; row++) {
        const pair *next = (const pair *)(values + row);
        a += next[0];
        b += next[1];
        c += next[2];
        d += next[3];
    }
    memcpy(sums, (pair[]){a, b, c, d}, FLOAT_LANES * sizeof *sums);
}

/* Adding negative zero changes no float, so it stands for nulls. PostgreSQL starts sum with its
 * first value, and avg with positive zero. */
static int sum_floats(const struct agg_call *call, const struct agg_frames *f, struct vec *out,
                      struct arena *arena, struct err *err)
{
    bool is_average = call->agg->final == agg_final_favg;
    double *values = arena_alloc(f->scratch, (f->values.n + 1) * sizeof *values);
    for (uint32_t row = 0; row < f->values.n; row++)
        values[row] = vec_is_null(&f->values, row) ? -0.0 : float_at(&f->values, row);
    vec_alloc(out, PHYS_FLOAT64, f->count, arena);
    double *sums = out->data, zero = is_average ? 0.0 : -0.0;
    for (uint32_t i = 0; i < f->count;) {
        bool grows = i && f->from[i] == f->from[i - 1];
        uint32_t row = grows ? f->to[i - 1] : f->from[i], width = f->to[i] - row;
        if (width >= 32 && compute_check(width / 32, err))
            return err->code;
        if (!grows && are_shifted(f, i)) {
            sum_shifted(values + row, width, zero, sums + i);
            i += FLOAT_LANES;
            continue;
        }
        double sum = grows ? sums[i - 1] : zero;
        for (; row < f->to[i]; row++)
            sum += values[row];
        sums[i++] = sum;
    }
    const int64_t *counts = count_values(f, f->scratch);
    for (uint32_t i = 0; i < f->count; i++) {
        if (!counts[i])
            vec_set_null(out, i, arena);
        else if (is_average)
            sums[i] /= (double)counts[i];
    }
    return 0;
}

/* A frame is split at `middle`. The best row from each start up to there is computed backward, and
 * the best row after it as the frames grow. Of equal values, the later one wins. */
static void find_extremes(const struct agg_call *call, const struct agg_frames *f, struct vec *out,
                          struct arena *arena)
{
    const struct vec *v = &f->values;
    uint64_t *ranks = arena_alloc(f->scratch, (v->n + 1) * sizeof *ranks);
    uint32_t *heads = arena_alloc(f->scratch, (v->n + 1) * sizeof *heads);
    uint32_t *rows = arena_alloc(f->scratch, f->count * sizeof *rows), tail = UINT32_MAX;
    uint64_t flip = call->agg->final == agg_final_least ? UINT64_MAX : 0, tail_rank = 0;
    for (uint32_t row = 0; row < v->n; row++)
        ranks[row] = flip ^ (is_float(v) ? float_rank(float_at(v, row))
                                         : (uint64_t)vec_integer(v, row) ^ UINT64_C(1) << 63);
    for (uint32_t i = 0, middle = 0, to = 0; i < f->count; i++) {
        if (f->from[i] >= middle) {
            uint64_t best_rank = tail_rank = 0;
            middle = to = f->to[i];
            uint32_t best = heads[middle] = tail = UINT32_MAX;
            for (uint32_t row = middle; row-- > f->from[i];) {
                bool wins = !vec_is_null(v, row) && (best == UINT32_MAX || ranks[row] > best_rank);
                best_rank = wins ? ranks[row] : best_rank;
                heads[row] = best = wins ? row : best;
            }
        }
        for (; to < f->to[i]; to++) {
            bool wins = !vec_is_null(v, to) && ranks[to] >= tail_rank;
            tail_rank = wins ? ranks[to] : tail_rank;
            tail = wins ? to : tail;
        }
        uint32_t head = heads[f->from[i]];
        rows[i] =
            head == UINT32_MAX || (tail != UINT32_MAX && tail_rank >= ranks[head]) ? tail : head;
    }
    pick_rows(v, rows, f->count, out, arena);
}

int agg_frames_compute(const struct agg_call *call, const struct agg_frames *frames,
                       struct vec *out, struct arena *arena, struct err *err)
{
    switch (kernel_of(call)) {
    case KERNEL_EXACT_SUM:
        return sum_exactly(call, frames, out, arena, err);
    case KERNEL_FLOAT_SUM:
        return sum_floats(call, frames, out, arena, err);
    case KERNEL_EXTREME:
        find_extremes(call, frames, out, arena);
        return 0;
    default:
        *out = (struct vec){.kind = PHYS_INT64, .dec_scale = -1, .n = frames->count};
        out->data = count_values(frames, arena);
        return 0;
    }
}
