/* agg_vector.c: sum and avg of vector and halfvec.
 *
 * As in pgvector, sum rounds to the precision of the type after each addition, and avg does not.
 * A serialized state is empty, or is the count (i64) followed by a double for each dimension.
 */
#include <math.h>

#include "base/runtime/compute.h"
#include "extensions/vector/vector.h"
#include "types/func/aggregate/agg_int.h"

struct agg_state_vector {
    double *sums;
    uint64_t count;
    uint32_t dimensions;
};
static_assert(sizeof(struct agg_state_vector) <= 24, "extension.def reserves 24 bytes");

AGG_FAMILY(vector)
AGG_FINAL(vector)

static bool is_sum(const struct agg_call *call)
{
    return call->agg->trans_type != TYPE_FLOAT8_ARRAY;
}

/* Prepares the state for the sums of `count` more vectors. */
static int admit(const struct agg_call *call, struct agg_state_vector *st, uint32_t dimensions,
                 uint64_t count, struct err *err)
{
    uint32_t type = func_info(call->agg->oid)->result;
    if (!st->sums) {
        st->sums = form_zeros(call->arena, dimensions * sizeof *st->sums, err);
        if (!st->sums)
            return err->code;
        st->dimensions = dimensions;
        for (uint32_t i = 0; i < dimensions; i++)
            st->sums[i] = -0.0; /* Unlike 0, this leaves every number unchanged when added. */
    }
    st->count += count;
    compute_tick(dimensions / 16);
    return is_sum(call) ? vector_check_same_dimensions(type, st->dimensions, dimensions, err)
                        : vector_check_dimensions(type, (int32_t)st->dimensions, dimensions, err);
}

static int round_sums(const struct agg_call *call, struct agg_state_vector *st, struct err *err)
{
    for (uint32_t i = 0; is_sum(call) && i < st->dimensions; i++) {
        st->sums[i] = vector_round(func_info(call->agg->oid)->result, (float)st->sums[i]);
        if (isinf(st->sums[i]))
            return err_set(err, ERR_NUMERIC_VALUE_OUT_OF_RANGE, "value out of range: overflow");
    }
    return 0;
}

void agg_init_vector(const struct agg_call *call, void *state)
{
    *(struct agg_state_vector *)state = (struct agg_state_vector){0};
}

int agg_step_vector(const struct agg_call *call, const struct vec *args, const uint16_t *sel,
                    uint32_t n, uint8_t *const *states, uint32_t at, void *one, struct err *err)
{
    for (uint32_t i = 0; i < n; i++) {
        struct datum d = vec_datum(&args[0], sel ? sel[i] : i);
        if (d.null)
            continue;
        struct agg_state_vector *st = one ? one : agg_state(states, at, i);
        struct vector v = vector_of(func_info(call->agg->oid)->result, &d.u.bytes);
        if (admit(call, st, v.count, 1, err))
            return err->code;
        for (uint32_t k = 0; k < st->dimensions; k++)
            st->sums[k] += (double)vector_element(&v, k);
        if (round_sums(call, st, err))
            return err->code;
    }
    return 0;
}

void agg_serialise_vector(const struct agg_call *call, const void *state, struct buf *out)
{
    const struct agg_state_vector *st = state;
    if (!st->count)
        return;
    buf_put_le64(out, st->count);
    buf_put(out, st->sums, st->dimensions * sizeof *st->sums);
}

int agg_merge_vector(const struct agg_call *call, void *state, const uint8_t *data, size_t len,
                     struct err *err)
{
    struct agg_state_vector *st = state;
    double sum;
    if (!len)
        return 0;
    if (len % sizeof sum || len == sizeof sum)
        return err_set(err, ERR_DATA_CORRUPTED, "malformed aggregate state");
    if (admit(call, st, (uint32_t)(len / sizeof sum - 1), load_le64(data), err))
        return err->code;
    for (uint32_t i = 0; i < st->dimensions; i++) {
        memcpy(&sum, data + (i + 1) * sizeof sum, sizeof sum);
        st->sums[i] += sum;
    }
    return round_sums(call, st, err);
}

int agg_final_vector(const struct agg_call *call, uint8_t *const *states, uint32_t at, uint32_t n,
                     struct vec *out, struct arena *arena, struct err *err)
{
    vec_alloc(out, PHYS_BYTES, n, arena);
    for (uint32_t i = 0; i < n; i++) {
        const struct agg_state_vector *st = agg_state(states, at, i);
        struct vector_builder b;
        if (!st->count) {
            vec_set_null(out, i, arena);
            continue;
        }
        if (vector_begin(func_info(call->agg->oid)->result, -1, st->dimensions, st->dimensions,
                         arena, &b, err))
            return err->code;
        double divisor = is_sum(call) ? 1 : (double)st->count;
        for (uint32_t k = 0; k < st->dimensions; k++)
            if (vector_add(&b, k, (float)(st->sums[k] / divisor), err))
                return err->code;
        ((struct bytes_view *)out->data)[i] = vector_finish(&b).u.bytes;
    }
    return 0;
}
