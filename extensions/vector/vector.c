/* vector.c: reads, builds and checks the values of vector, halfvec and sparsevec. */
#include "extensions/vector/vector.h"

#include <math.h>

#include "base/runtime/compute.h"
#include "types/type/scalar/scalar_io.h"

enum { HALF_SIGN = 0x8000, HALF_SHIFT = 13 };
/* The exponent biases of the two formats differ by this factor. */
static const float half_scale = 0x1p112F;

static float half_to_float(uint16_t half)
{
    uint32_t bits = (uint32_t)(half & HALF_SIGN) << 16 | (half & (HALF_SIGN - 1U)) << HALF_SHIFT;
    float value;
    memcpy(&value, &bits, sizeof value);
    return value * half_scale;
}

/* The value must be a finite result of vector_round. */
static uint16_t float_to_half(float value)
{
    uint32_t bits;
    value /= half_scale;
    memcpy(&bits, &value, sizeof bits);
    return (uint16_t)((bits >> 16 & HALF_SIGN) | (bits >> HALF_SHIFT & (HALF_SIGN - 1)));
}

float vector_round(uint32_t type, float value)
{
    if (type != TYPE_HALFVEC || isnan(value))
        return value;
    float size = fabsf(value), bias;
    if (size >= 65520)
        return copysignf(INFINITY, value);
    /* Adding a power of two that is 2^13 times as large rounds the last 13 bits away. */
    uint32_t bits;
    memcpy(&bits, &size, sizeof bits);
    bits = (bits & 0x7f800000) + (HALF_SHIFT << 23);
    memcpy(&bias, &bits, sizeof bias);
    bias = bias < 0.5F ? 0.5F : bias;
    return copysignf(size + bias - bias, value);
}

struct vector vector_of(uint32_t type, const struct bytes_view *v)
{
    const uint8_t *data = view_data(v);
    if (type != TYPE_SPARSEVEC) {
        uint32_t count = type == TYPE_HALFVEC ? v->len / 2 : v->len / 4;
        return (struct vector){type, count, count, data};
    }
    if (v->len < VECTOR_SPARSE_HEADER_BYTES)
        return (struct vector){type, 0, 0, data};
    return (struct vector){type, load_le32(data),
                           (v->len - VECTOR_SPARSE_HEADER_BYTES) / VECTOR_SPARSE_ELEMENT_BYTES,
                           data + VECTOR_SPARSE_HEADER_BYTES};
}

float vector_element(const struct vector *v, uint32_t i)
{
    if (v->type == TYPE_HALFVEC)
        return half_to_float(load_le16(v->elements + 2 * (size_t)i));
    float value;
    memcpy(&value, v->elements + sizeof value * (v->type == TYPE_VECTOR ? i : 2 * i + 1),
           sizeof value);
    return value;
}

uint32_t vector_position(const struct vector *v, uint32_t i)
{
    return v->type == TYPE_SPARSEVEC
               ? load_le32(v->elements + VECTOR_SPARSE_ELEMENT_BYTES * (size_t)i)
               : i;
}

/* The compiler vectorizes the inner loop because its length is constant. */
static void widen_halves(const uint8_t *restrict halves, size_t count, float *restrict out)
{
    enum { BLOCK = 8 };
    size_t at = 0;
    for (; at + BLOCK <= count; at += BLOCK) {
        uint16_t block[BLOCK];
        memcpy(block, halves + 2 * at, sizeof block);
        for (size_t i = 0; i < BLOCK; i++)
            out[at + i] = half_to_float(block[i]);
    }
    for (; at < count; at++)
        out[at] = half_to_float(load_le16(halves + 2 * at));
}

void vector_to_floats(const struct vector *v, float *out)
{
    if (v->type == TYPE_VECTOR) {
        memcpy(out, v->elements, v->count * sizeof *out);
    } else if (v->type == TYPE_HALFVEC) {
        widen_halves(v->elements, v->count, out);
    } else {
        memset(out, 0, v->dimensions * sizeof *out);
        for (uint32_t i = 0; i < v->count; i++)
            out[vector_position(v, i)] = vector_element(v, i);
    }
}

/* ---- checks ---- */

int vector_check_dimensions(uint32_t type, int32_t typmod, int64_t dimensions, struct err *err)
{
    if (dimensions < 1)
        return err_set(err, ERR_DATA_EXCEPTION, "%s must have at least 1 dimension",
                       type_info(type)->name);
    if (dimensions > vector_dimensions_max(type))
        return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED, "%s cannot have more than %d dimensions",
                       type_info(type)->name, vector_dimensions_max(type));
    if (typmod != -1 && typmod != dimensions)
        return err_set(err, ERR_DATA_EXCEPTION, "expected %d dimensions, not %d", typmod,
                       (int)dimensions);
    return 0;
}

int vector_check_same_dimensions(uint32_t type, uint32_t a, uint32_t b, struct err *err)
{
    if (a == b)
        return 0;
    if (type == TYPE_BIT)
        return err_set(err, ERR_DATA_EXCEPTION, "different bit lengths %u and %u", a, b);
    return err_set(err, ERR_DATA_EXCEPTION, "different %s dimensions %u and %u",
                   type_info(type)->name, a, b);
}

int vector_check_element(uint32_t type, float value, struct err *err)
{
    if (isfinite(value))
        return 0;
    return err_set(err, ERR_DATA_EXCEPTION, "%s not allowed in %s",
                   isnan(value) ? "NaN" : "infinite value", type_info(type)->name);
}

int vector_check_sparse_count(size_t count, struct err *err)
{
    if (count <= VECTOR_ELEMENTS_MAX)
        return 0;
    return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED,
                   "sparsevec cannot have more than %d non-zero elements", VECTOR_ELEMENTS_MAX);
}

/* ---- building ---- */

int vector_begin(uint32_t type, int32_t typmod, int64_t dimensions, uint32_t count,
                 struct arena *arena, struct vector_builder *out, struct err *err)
{
    int rc = vector_check_dimensions(type, typmod, dimensions, err);
    if (rc)
        return rc;
    bool is_sparse = type == TYPE_SPARSEVEC;
    count = count < VECTOR_ELEMENTS_MAX ? count : VECTOR_ELEMENTS_MAX;
    uint32_t size = is_sparse ? VECTOR_SPARSE_HEADER_BYTES + count * VECTOR_SPARSE_ELEMENT_BYTES
                              : (uint32_t)dimensions * (type == TYPE_HALFVEC ? 2 : 4);
    uint8_t *data = form_zeros(arena, size, err);
    if (!data)
        return err->code;
    if (is_sparse)
        store_le32(data, (uint32_t)dimensions);
    *out = (struct vector_builder){type, is_sparse ? VECTOR_SPARSE_HEADER_BYTES : size, data};
    return compute_check(count / 8, err);
}

static int add_half(struct vector_builder *b, uint32_t position, float value, struct err *err)
{
    float rounded = vector_round(TYPE_HALFVEC, value);
    if (isfinite(rounded)) {
        store_le16(b->data + 2 * (size_t)position, float_to_half(rounded));
        return 0;
    }
    struct buf text = {0};
    scalar_put_float4(&text, value, 0);
    err_set(err, ERR_NUMERIC_VALUE_OUT_OF_RANGE, "\"%s\" is out of range for type halfvec",
            buf_text(&text));
    buf_done(&text);
    return err->code;
}

int vector_add(struct vector_builder *b, uint32_t position, float value, struct err *err)
{
    if (!isfinite(value))
        return vector_check_element(b->type, value, err);
    if (b->type == TYPE_HALFVEC)
        return add_half(b, position, value, err);
    if (b->type == TYPE_VECTOR) {
        memcpy(b->data + position * sizeof value, &value, sizeof value);
    } else if (value != 0) {
        if (vector_check_sparse_count(b->size_bytes / VECTOR_SPARSE_ELEMENT_BYTES + 1, err))
            return err->code;
        store_le32(b->data + b->size_bytes, position);
        memcpy(b->data + b->size_bytes + sizeof position, &value, sizeof value);
        b->size_bytes += VECTOR_SPARSE_ELEMENT_BYTES;
    }
    return 0;
}

struct datum vector_finish(const struct vector_builder *b)
{
    return datum_bytes(b->data, b->size_bytes);
}
