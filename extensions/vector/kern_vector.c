/* kern_vector.c: the casts and the arithmetic of the extension vector. Each kernel serves all the
 * vector types that have its function. */
#include <math.h>

#include "extensions/vector/vector.h"
#include "types/func/kern_row.h"
#include "types/type/bit.h"
#include "types/type/scalar/scalar_io.h"

static struct vector vector_at(const struct kern_row *r, uint32_t arg)
{
    return vector_of(r->call->info->args[arg], &r->arg[arg].u.bytes);
}

static int begin_result(struct kern_row *r, int32_t typmod, int64_t dimensions, uint32_t count,
                        struct vector_builder *out, struct err *err)
{
    return vector_begin(r->call->info->result, typmod, dimensions, count, r->arena, out, err);
}

static int add_all(struct vector_builder *b, uint32_t offset, const struct vector *v,
                   struct err *err)
{
    for (uint32_t i = 0; i < v->count; i++)
        if (vector_add(b, offset + vector_position(v, i), vector_element(v, i), err))
            return err->code;
    return 0;
}

/* ---- casts ---- */

/* The cast of an array passes only the element to the element's cast function. */
static int32_t cast_typmod(const struct kern_row *r)
{
    return r->n_args > 1 ? r->arg[1].u.i32 : -1;
}

ROW_KERNEL(vector_convert)
{
    struct vector v = vector_at(r, 0);
    struct vector_builder b;
    if (begin_result(r, cast_typmod(r), v.dimensions, v.count, &b, err) || add_all(&b, 0, &v, err))
        return err->code;
    return give(r, vector_finish(&b));
}

ROW_KERNEL(vector_from_array)
{
    struct array a;
    struct vector_builder b;
    struct datum d;
    if (bug_if(!array_open(&r->arg[0].u.bytes, &a), err))
        return err->code;
    if (a.n_dims > 1)
        return err_set(err, ERR_DATA_EXCEPTION, "array must be 1-D");
    if (begin_result(r, cast_typmod(r), a.n, a.n, &b, err))
        return err->code;
    for (uint32_t i = 0; array_next(&a, &d); i++) {
        if (d.null)
            return err_set(err, ERR_NULL_VALUE_NOT_ALLOWED, "array must not contain nulls");
        float value = a.elem == TYPE_INT4     ? (float)d.u.i32
                      : a.elem == TYPE_FLOAT8 ? (float)d.u.f64
                                              : d.u.f32;
        buf_reset(r->text);
        if (a.elem == TYPE_NUMERIC &&
            (type_out(r->call->env, a.elem, &d, r->text, err) ||
             scalar_float4_in((const char *)r->text->data, r->text->len, &value, err)))
            return err->code;
        if (vector_add(&b, i, value, err) || (i % 256 == 255 && compute_check(256, err)))
            return err->code;
    }
    return give(r, vector_finish(&b));
}

ROW_KERNEL(vector_to_array)
{
    struct vector v = vector_at(r, 0);
    struct array_builder b;
    array_begin(&b, TYPE_FLOAT4);
    for (uint32_t i = 0; i < v.count; i++)
        array_add(&b, &(struct datum){
                          .kind = PHYS_FLOAT32, .dec_scale = -1, .u.f32 = vector_element(&v, i)});
    return give_array(r, &b, compute_check(v.count / 8, err));
}

/* ---- functions of one vector ---- */

ROW_KERNEL(vector_dims)
{
    return give_i32(r, (int32_t)vector_at(r, 0).dimensions);
}

static double compute_norm(const struct vector *v)
{
    double sum = 0;
    for (uint32_t i = 0; i < v->count; i++) {
        double value = vector_element(v, i);
        sum += value * value;
    }
    compute_tick(v->count / 32);
    return sqrt(sum);
}

ROW_KERNEL(vector_norm)
{
    struct vector v = vector_at(r, 0);
    return give_f64(r, compute_norm(&v));
}

ROW_KERNEL(vector_normalize)
{
    struct vector v = vector_at(r, 0);
    struct vector_builder b;
    double norm = compute_norm(&v);
    if (begin_result(r, -1, v.dimensions, v.count, &b, err))
        return err->code;
    for (uint32_t i = 0; norm > 0 && i < v.count; i++)
        if (vector_add(&b, vector_position(&v, i), (float)((double)vector_element(&v, i) / norm),
                       err))
            return err->code;
    return give(r, vector_finish(&b));
}

ROW_KERNEL(vector_quantize)
{
    struct vector v = vector_at(r, 0);
    uint8_t *bits = bits_begin(v.count, r->arena, err);
    if (!bits)
        return err->code;
    for (uint32_t i = 0; i < v.count; i++)
        bits[i / 8] |= (uint8_t)((vector_element(&v, i) > 0) << (7 - i % 8));
    compute_tick(v.count / 32);
    return give(r, bits_value(bits, v.count));
}

ROW_KERNEL(vector_slice)
{
    struct vector v = vector_at(r, 0);
    int64_t first = (int64_t)r->arg[1].u.i32 - 1, end = first + r->arg[2].u.i32;
    first = first > 0 ? first : 0;
    end = end < v.count ? end : v.count;
    if (vector_check_dimensions(v.type, -1, end - first, err))
        return err->code;
    int64_t width = v.type == TYPE_HALFVEC ? 2 : 4;
    return give_bytes(r, v.elements + first * width, (size_t)((end - first) * width));
}

/* ---- operators ---- */

static int combine_elements(struct kern_row *r, char operation, struct err *err)
{
    struct vector left = vector_at(r, 0), right = vector_at(r, 1);
    struct vector_builder b;
    if (vector_check_same_dimensions(left.type, left.count, right.count, err) ||
        begin_result(r, -1, left.count, left.count, &b, err))
        return err->code;
    for (uint32_t i = 0; i < left.count; i++) {
        float x = vector_element(&left, i), y = vector_element(&right, i);
        float value = vector_round(b.type, operation == '+'   ? x + y
                                           : operation == '-' ? x - y
                                                              : x * y);
        if (isinf(value) || (operation == '*' && value == 0 && x != 0 && y != 0))
            return err_set(err, ERR_NUMERIC_VALUE_OUT_OF_RANGE, "value out of range: %s",
                           value == 0 ? "underflow" : "overflow");
        if (vector_add(&b, i, value, err))
            return err->code;
    }
    return give(r, vector_finish(&b));
}

ROW_KERNEL(vector_add)
{
    return combine_elements(r, '+', err);
}

ROW_KERNEL(vector_sub)
{
    return combine_elements(r, '-', err);
}

ROW_KERNEL(vector_mul)
{
    return combine_elements(r, '*', err);
}

ROW_KERNEL(vector_concat)
{
    struct vector left = vector_at(r, 0), right = vector_at(r, 1);
    if (vector_check_dimensions(left.type, -1, (int64_t)left.count + right.count, err))
        return err->code;
    buf_put(r->text, left.elements, row_len(r, 0));
    buf_put(r->text, right.elements, row_len(r, 1));
    return give_text(r);
}

/* ---- the support functions of avg, whose state is an array of the count and the sums ---- */

struct sums {
    double count;
    uint32_t dimensions;
    double *values;
};

static int read_sums(struct kern_row *r, uint32_t arg, struct sums *out, struct err *err)
{
    struct array a;
    struct datum d;
    bool is_valid = array_open(&r->arg[arg].u.bytes, &a) && a.n_dims == 1 && a.n;
    if (is_valid && a.n > 1 &&
        vector_check_dimensions(r->call->info->result == TYPE_HALFVEC ? TYPE_HALFVEC : TYPE_VECTOR,
                                -1, a.n - 1, err))
        return err->code;
    double *numbers = arena_array(r->arena, double, is_valid ? a.n : 1);
    for (uint32_t i = 0; is_valid && array_next(&a, &d); i++) {
        is_valid = !d.null;
        numbers[i] = d.u.f64;
    }
    if (!is_valid)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "%s: expected state array",
                       r->call->info->name);
    *out = (struct sums){numbers[0], a.n - 1, numbers + 1};
    return compute_check(a.n / 4, err);
}

/* `a` may have no dimensions yet. */
static int give_total(struct kern_row *r, const struct sums *a, const struct sums *b,
                      struct err *err)
{
    if (a->dimensions &&
        vector_check_dimensions(TYPE_VECTOR, (int32_t)a->dimensions, b->dimensions, err))
        return err->code;
    struct array_builder total;
    struct datum d = {.kind = PHYS_FLOAT64, .dec_scale = -1, .u.f64 = a->count + b->count};
    int rc = 0;
    array_begin(&total, TYPE_FLOAT8);
    array_add(&total, &d);
    for (uint32_t i = 0; !rc && i < b->dimensions; i++) {
        d.u.f64 = a->dimensions ? a->values[i] + b->values[i] : b->values[i];
        if (isinf(d.u.f64))
            rc = err_set(err, ERR_NUMERIC_VALUE_OUT_OF_RANGE, "value out of range: overflow");
        array_add(&total, &d);
    }
    return give_array(r, &total, rc);
}

ROW_KERNEL(vector_accum)
{
    struct vector v = vector_at(r, 1);
    struct sums state = {0}, one = {1, v.count, arena_array(r->arena, double, v.count)};
    for (uint32_t i = 0; i < v.count; i++)
        one.values[i] = vector_element(&v, i);
    int rc = read_sums(r, 0, &state, err);
    return rc ? rc : give_total(r, &state, &one, err);
}

ROW_KERNEL(vector_combine)
{
    struct sums a = {0}, b = {0};
    if (read_sums(r, 0, &a, err) || read_sums(r, 1, &b, err))
        return err->code;
    if (a.count == 0 || b.count == 0)
        return give(r, r->arg[a.count == 0]);
    return give_total(r, &a, &b, err);
}

ROW_KERNEL(vector_avg)
{
    struct sums state = {0};
    struct vector_builder b;
    if (read_sums(r, 0, &state, err))
        return err->code;
    if (state.count == 0)
        return give_null(r);
    if (begin_result(r, -1, state.dimensions, state.dimensions, &b, err))
        return err->code;
    for (uint32_t i = 0; i < state.dimensions; i++)
        if (vector_add(&b, i, (float)(state.values[i] / state.count), err))
            return err->code;
    return give(r, vector_finish(&b));
}
