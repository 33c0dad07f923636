/* agg_sorted_value.c: chooses a percentile or the mode among sorted values. */
#include "types/func/aggregate/agg_sorted_value.h"

#include <math.h>

#include "base/runtime/compute.h"
#include "types/func/aggregate/agg_int.h"

bool agg_is_sorted_value(const struct agg_info *agg)
{
    return agg->step == agg_step_sorted_value;
}

int sorted_value_read_rule(struct sorted_value_rule *rule, struct vec methods, struct vec fractions,
                           const struct batch *batch, struct err *err)
{
    vec_flatten(&methods, batch->sel, batch->n_sel, batch->arena);
    vec_flatten(&fractions, batch->sel, batch->n_sel, batch->arena);
    const int32_t *method = methods.data;
    const double *fraction = fractions.data;
    if (!rule->method) {
        rule->method = method[batch_row(batch, 0)];
        rule->fraction = fraction[batch_row(batch, 0)];
    }
    bool is_valid = rule->method >= SORTED_VALUE_DISCRETE && rule->method <= SORTED_VALUE_MODE &&
                    rule->fraction >= 0 && rule->fraction <= 1;
    for (uint32_t i = 0, count = batch_count(batch); is_valid && i < count; i++) {
        uint32_t row = batch_row(batch, i);
        is_valid = !vec_is_null(&methods, row) && !vec_is_null(&fractions, row) &&
                   method[row] == rule->method && fraction[row] == rule->fraction;
    }
    if (!is_valid)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "cairn_sorted_value requires a valid, constant method and fraction");
    return compute_check(1 + batch_count(batch) / 64, err);
}

uint64_t sorted_value_position(const struct sorted_value_rule *rule, uint64_t count)
{
    switch (rule->method) {
    case SORTED_VALUE_DISCRETE:
        return rule->fraction > 0 ? (uint64_t)ceil(rule->fraction * (double)count) - 1 : 0;
    case SORTED_VALUE_LOWER:
        return (uint64_t)floor(rule->fraction * (double)(count - 1));
    case SORTED_VALUE_UPPER:
        return (uint64_t)ceil(rule->fraction * (double)(count - 1));
    default:
        return UINT64_MAX;
    }
}

static void start_run(struct sorted_mode *mode, const struct datum *value)
{
    struct sorted_run *run = &mode->current;
    if (run->length > mode->longest.length) {
        struct sorted_run shorter = mode->longest;
        mode->longest = *run;
        *run = shorter;
    }
    run->length = 1;
    run->value = *value;
    if (value->kind != PHYS_BYTES || value->u.bytes.len <= VIEW_INLINE)
        return;
    buf_reset(&run->bytes);
    compute_copy(buf_extend(&run->bytes, value->u.bytes.len), value->u.bytes.ptr,
                 value->u.bytes.len);
    run->value.u.bytes.ptr = run->bytes.data;
}

void sorted_mode_add(struct sorted_mode *mode, const struct vec *values, const uint16_t *sel,
                     uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        struct datum value = vec_datum(values, sel[i]);
        if (mode->current.length && type_compare(mode->type, &value, &mode->current.value) == 0)
            mode->current.length++;
        else
            start_run(mode, &value);
    }
}

const struct datum *sorted_mode_result(const struct sorted_mode *mode)
{
    return mode->current.length > mode->longest.length ? &mode->current.value
                                                       : &mode->longest.value;
}

void sorted_mode_done(struct sorted_mode *mode)
{
    buf_done(&mode->longest.bytes);
    buf_done(&mode->current.bytes);
}

/* ---- the ordinary interface of an aggregate, which only a call without ORDER BY reaches ---- */

static int refuse_unsorted(struct err *err)
{
    err_set(err, ERR_FEATURE_NOT_SUPPORTED, "cairn_sorted_value without ORDER BY is not supported");
    return err_hint(err, "Use percentile_cont, percentile_disc or mode.");
}

void agg_init_sorted_value(const struct agg_call *call, void *state)
{
}

int agg_step_sorted_value(const struct agg_call *call, const struct vec *args, const uint16_t *sel,
                          uint32_t n, uint8_t *const *states, uint32_t at, void *one,
                          struct err *err)
{
    return refuse_unsorted(err);
}

void agg_serialise_sorted_value(const struct agg_call *call, const void *state, struct buf *out)
{
}

int agg_merge_sorted_value(const struct agg_call *call, void *state, const uint8_t *data,
                           size_t len, struct err *err)
{
    return refuse_unsorted(err);
}

int agg_final_sorted_value(const struct agg_call *call, uint8_t *const *states, uint32_t at,
                           uint32_t n, struct vec *out, struct arena *arena, struct err *err)
{
    return refuse_unsorted(err);
}
