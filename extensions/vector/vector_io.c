/* vector_io.c: the text and binary formats, modifiers and order of the vector types.
 *
 * The binary formats are pgvector's, and big-endian:
 *
 *     vector, halfvec   0  i16 dimensions    2  i16 zero    4  the elements
 *     sparsevec         0  i32 dimensions    4  i32 count   8  i32 zero
 *                       12 an i32 position for each element, and then the elements
 */
#include <math.h>

#include "base/runtime/compute.h"
#include "extensions/vector/vector.h"
#include "types/type/scalar/float_scan.h"
#include "types/type/scalar/scalar_io.h"
#include "types/type/sort.h"

struct reader {
    const struct type_module_input *in;
    const char *at, *end;
    struct buf elements;
};

struct sparse_element {
    int32_t position;
    float value;
};

/* ---- text ---- */

static inline void skip_spaces(struct reader *r)
{
    if (r->at < r->end && *r->at <= ' ')
        r->at = form_skip_spaces(r->at, r->end);
}

static inline bool take(struct reader *r, char sign)
{
    skip_spaces(r);
    if (r->at == r->end || *r->at != sign)
        return false;
    r->at++;
    return true;
}

static int refuse(const struct reader *r, const char *detail, struct err *err)
{
    int rc = form_bad_syntax(r->in, type_info(r->in->type)->name, err);
    return detail ? err_detail(err, "%s", detail) : rc;
}

static inline int read_element(struct reader *r, float *out, struct err *err)
{
    enum { SHORT_BYTES_MAX = 64 };
    uint32_t type = r->in->type;
    bool is_out_of_range;
    skip_spaces(r);
    const char *start = r->at;
    r->at = float_scan(start, r->end, out, &is_out_of_range);
    size_t len = (size_t)(r->at - start);
    if (!len)
        return refuse(r, NULL, err);
    if ((is_out_of_range && (*out != 0 || type == TYPE_SPARSEVEC)) ||
        (type == TYPE_HALFVEC && isfinite(*out) && isinf(vector_round(type, *out))))
        return err_set(err, ERR_NUMERIC_VALUE_OUT_OF_RANGE, "\"%.*s\" is out of range for type %s",
                       err_shown(len), start, type_info(type)->name);
    if (!isfinite(*out))
        return vector_check_element(type, *out, err);
    return len > SHORT_BYTES_MAX ? compute_check((uint32_t)len / 16, err) : 0;
}

static int read_dense(struct reader *r, struct datum *out, struct err *err)
{
    const struct type_module_input *in = r->in;
    if (!take(r, '['))
        return refuse(r, "Vector contents must start with \"[\".", err);
    if (take(r, ']'))
        return vector_check_dimensions(in->type, -1, 0, err);
    size_t room = in->len / 2 < VECTOR_ELEMENTS_MAX ? in->len / 2 + 1 : VECTOR_ELEMENTS_MAX;
    float *values = (void *)buf_extend(&r->elements, room * sizeof *values);
    uint32_t count = 0;
    do {
        if (count == VECTOR_ELEMENTS_MAX)
            return vector_check_dimensions(in->type, -1, count + 1, err);
        if (read_element(r, &values[count++], err))
            return err->code;
    } while (take(r, ','));
    if (!take(r, ']'))
        return refuse(r, NULL, err);
    if (form_skip_spaces(r->at, r->end) != r->end)
        return refuse(r, "Junk after closing right brace.", err);
    struct vector_builder b;
    if (vector_begin(in->type, in->typmod, count, count, in->arena, &b, err))
        return err->code;
    if (in->type == TYPE_VECTOR)
        memcpy(b.data, values, b.size_bytes);
    for (uint32_t i = 0; in->type != TYPE_VECTOR && i < count; i++)
        if (vector_add(&b, i, values[i], err))
            return err->code;
    *out = vector_finish(&b);
    return 0;
}

/* A number that is too large becomes the largest one. */
static bool read_integer(struct reader *r, int32_t *out)
{
    bool is_negative = !take(r, '+') && take(r, '-');
    int64_t value = 0;
    size_t digits = 0;
    for (; r->at < r->end && form_is_digit(*r->at) && !compute_byte(digits); r->at++, digits++) {
        value = value * 10 + (*r->at - '0');
        value = value < INT32_MAX ? value : INT32_MAX;
    }
    *out = (int32_t)(is_negative ? -value : value);
    return digits > 0;
}

static int add_sparse(struct vector_builder *b, int32_t dimensions, int32_t previous,
                      struct sparse_element e, struct err *err)
{
    if (e.position < 0 || e.position >= dimensions)
        return err_set(err, ERR_DATA_EXCEPTION, "sparsevec index out of bounds");
    if (e.position < previous)
        return err_set(err, ERR_DATA_EXCEPTION, "sparsevec indices must be in ascending order");
    if (e.position == previous)
        return err_set(err, ERR_DATA_EXCEPTION, "sparsevec indices must not contain duplicates");
    if (e.value == 0)
        return err_set(err, ERR_DATA_EXCEPTION,
                       "binary representation of sparsevec cannot contain zero values");
    return vector_add(b, (uint32_t)e.position, e.value, err);
}

static int compare_positions(const void *a, const void *b, void *ctx)
{
    const struct sparse_element *x = a, *y = b;
    return (x->position > y->position) - (x->position < y->position);
}

static int read_sparse_elements(struct reader *r, struct err *err)
{
    size_t count = 0;
    if (!take(r, '{'))
        return refuse(r, "Vector contents must start with \"{\".", err);
    if (take(r, '}'))
        return 0;
    do {
        struct sparse_element e;
        if (!read_integer(r, &e.position) || !take(r, ':'))
            return refuse(r, NULL, err);
        if (vector_check_sparse_count(++count, err) || read_element(r, &e.value, err))
            return err->code;
        e.position--;
        if (e.value != 0)
            buf_put(&r->elements, &e, sizeof e);
    } while (take(r, ','));
    return take(r, '}') ? 0 : refuse(r, NULL, err);
}

static int read_sparse(struct reader *r, struct datum *out, struct err *err)
{
    int32_t dimensions;
    if (read_sparse_elements(r, err))
        return err->code;
    if (!take(r, '/'))
        return refuse(r, "Unexpected end of input.", err);
    if (!read_integer(r, &dimensions))
        return refuse(r, NULL, err);
    if (form_skip_spaces(r->at, r->end) != r->end)
        return refuse(r, "Junk after closing.", err);
    struct sparse_element *elements = (void *)r->elements.data;
    uint32_t count = (uint32_t)(r->elements.len / sizeof *elements);
    struct vector_builder b;
    if (vector_begin(TYPE_SPARSEVEC, r->in->typmod, dimensions, count, r->in->arena, &b, err))
        return err->code;
    sort_items(elements, count, sizeof *elements, compare_positions, NULL);
    for (uint32_t i = 0; i < count; i++)
        if (add_sparse(&b, dimensions, i ? elements[i - 1].position : -1, elements[i], err))
            return err->code;
    *out = vector_finish(&b);
    return 0;
}

static int read_text(const struct type_module_input *in, struct datum *out, struct err *err)
{
    struct reader r = {in, in->text, in->text + in->len};
    int rc = in->type == TYPE_SPARSEVEC ? read_sparse(&r, out, err) : read_dense(&r, out, err);
    buf_done(&r.elements);
    return rc;
}

static int write_text(const struct type_env *env, uint32_t type, const struct datum *value,
                      struct buf *out, struct err *err)
{
    struct vector v = vector_of(type, &value->u.bytes);
    buf_put_u8(out, type == TYPE_SPARSEVEC ? '{' : '[');
    for (uint32_t i = 0; i < v.count; i++) {
        if (i)
            buf_put_u8(out, ',');
        if (type == TYPE_SPARSEVEC)
            buf_printf(out, "%u:", vector_position(&v, i) + 1);
        scalar_put_float4(out, vector_element(&v, i), 0);
        if (i % 256 == 255 && compute_check(256, err))
            return err->code;
    }
    if (type == TYPE_SPARSEVEC)
        buf_printf(out, "}/%u", v.dimensions);
    else
        buf_put_u8(out, ']');
    return compute_check(v.count % 256, err);
}

/* ---- binary ---- */

static int check_unused(int32_t unused, struct err *err)
{
    return unused ? err_set(err, ERR_DATA_EXCEPTION, "expected unused to be 0, not %d", unused) : 0;
}

static float take_float(struct buf_reader *r)
{
    uint32_t bits = buf_take_be32(r);
    float value;
    memcpy(&value, &bits, sizeof value);
    return value;
}

static int receive_dense(const struct type_module_input *in, struct buf_reader *r,
                         struct datum *out, struct err *err)
{
    enum { HALF_EXPONENT = 0x7c00, HALF_FRACTION = 0x3ff };
    int16_t count = (int16_t)buf_take_be16(r), unused = (int16_t)buf_take_be16(r);
    struct vector_builder b;
    if (vector_begin(in->type, in->typmod, count, (uint32_t)count, in->arena, &b, err) ||
        check_unused(unused, err))
        return err->code;
    for (uint32_t at = 0; in->type == TYPE_VECTOR && at < b.size_bytes; at += 4) {
        float value = take_float(r);
        if (!isfinite(value))
            return vector_check_element(in->type, value, err);
        memcpy(b.data + at, &value, sizeof value);
    }
    for (uint32_t at = 0; in->type == TYPE_HALFVEC && at < b.size_bytes; at += 2) {
        uint16_t half = buf_take_be16(r);
        if ((half & HALF_EXPONENT) == HALF_EXPONENT)
            return vector_check_element(in->type, half & HALF_FRACTION ? NAN : INFINITY, err);
        store_le16(b.data + at, half);
    }
    *out = vector_finish(&b);
    return 0;
}

static int receive_sparse(const struct type_module_input *in, struct buf_reader *r,
                          struct datum *out, struct err *err)
{
    int32_t dimensions = (int32_t)buf_take_be32(r), count = (int32_t)buf_take_be32(r);
    int32_t unused = (int32_t)buf_take_be32(r);
    struct vector_builder b;
    if (vector_begin(in->type, in->typmod, dimensions, (uint32_t)count, in->arena, &b, err))
        return err->code;
    if (count < 0)
        return err_set(err, ERR_DATA_EXCEPTION,
                       "sparsevec cannot have negative number of elements");
    if (vector_check_sparse_count((size_t)count, err) || check_unused(unused, err))
        return err->code;
    if (count > dimensions)
        return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED,
                       "sparsevec cannot have more elements than dimensions");
    struct buf_reader positions = *r;
    (void)buf_take(r, 4 * (size_t)count);
    for (int32_t i = 0, previous = -1; i < count; i++) {
        struct sparse_element e = {(int32_t)buf_take_be32(&positions), take_float(r)};
        if (add_sparse(&b, dimensions, previous, e, err))
            return err->code;
        previous = e.position;
    }
    *out = vector_finish(&b);
    return 0;
}

static int send_dense(const struct type_env *env, uint32_t type, const struct datum *value,
                      struct buf *out, struct err *err)
{
    struct vector v = vector_of(type, &value->u.bytes);
    buf_put_be32(out, v.count << 16);
    for (size_t i = 0; i < v.count; i++)
        if (type == TYPE_HALFVEC)
            buf_put_be16(out, load_le16(v.elements + 2 * i));
        else
            buf_put_be32(out, load_le32(v.elements + 4 * i));
    return compute_check(v.count / 64, err);
}

static int send_sparse(const struct type_env *env, uint32_t type, const struct datum *value,
                       struct buf *out, struct err *err)
{
    struct vector v = vector_of(type, &value->u.bytes);
    buf_put_be32(out, v.dimensions);
    buf_put_be32(out, v.count);
    buf_put_be32(out, 0);
    for (size_t field = 0; field < VECTOR_SPARSE_ELEMENT_BYTES; field += 4)
        for (size_t i = 0; i < v.count; i++)
            buf_put_be32(out, load_le32(v.elements + i * VECTOR_SPARSE_ELEMENT_BYTES + field));
    return compute_check(v.count / 32, err);
}

/* ---- order: vectors sort like the arrays of all their elements ---- */

/* The upper two bytes of a finite number's rank are never both zero. */
static uint32_t rank(float value)
{
    uint32_t bits;
    value += 0.0F; /* Adding 0 turns -0 into 0. */
    memcpy(&bits, &value, sizeof bits);
    return bits >> 31 ? ~bits : bits | UINT32_C(1) << 31;
}

/* In a sparse key, an earlier position sorts first for a negative element and last for a positive
 * one. The end sorts like an infinitely negative element after the last dimension. */
static void append_key(uint32_t type, const struct bytes_view *view, struct buf *out)
{
    struct vector v = vector_of(type, view);
    for (uint32_t i = 0; i < v.count; i++) {
        float value = vector_element(&v, i);
        if (type == TYPE_SPARSEVEC)
            buf_put_be32(out, value < 0 ? vector_position(&v, i) : ~vector_position(&v, i));
        buf_put_be32(out, rank(value));
    }
    if (type == TYPE_SPARSEVEC)
        buf_put_be32(out, v.dimensions);
    buf_put_be16(out, 0);
    compute_tick(v.count / 32);
}

static int compare_dense(struct vector a, struct vector b)
{
    for (uint32_t i = 0; i < a.count && i < b.count; i++) {
        float x = vector_element(&a, i), y = vector_element(&b, i);
        if (x != y)
            return x < y ? -1 : 1;
        if (i % 256 == 255)
            compute_tick(8);
    }
    return (a.count > b.count) - (a.count < b.count);
}

static int compare_singles(const struct bytes_view *a, const struct bytes_view *b)
{
    return compare_dense(vector_of(TYPE_VECTOR, a), vector_of(TYPE_VECTOR, b));
}

static int compare_halves(const struct bytes_view *a, const struct bytes_view *b)
{
    return compare_dense(vector_of(TYPE_HALFVEC, a), vector_of(TYPE_HALFVEC, b));
}

static void append_single_key(const struct bytes_view *v, struct buf *out)
{
    append_key(TYPE_VECTOR, v, out);
}

static void append_half_key(const struct bytes_view *v, struct buf *out)
{
    append_key(TYPE_HALFVEC, v, out);
}

static void append_sparse_key(const struct bytes_view *v, struct buf *out)
{
    append_key(TYPE_SPARSEVEC, v, out);
}

/* ---- the modifier ---- */

static int read_modifier(uint32_t type, const int32_t *numbers, uint32_t count, int32_t *typmod,
                         struct err *err)
{
    return type_module_read_size("dimensions", type_info(type)->name, vector_dimensions_max(type),
                                 numbers, count, typmod, err);
}

static int apply_modifier(uint32_t type, int32_t typmod, bool is_explicit,
                          const struct datum *value, struct arena *arena, struct datum *out,
                          struct err *err)
{
    if (vector_check_dimensions(type, typmod, vector_of(type, &value->u.bytes).dimensions, err))
        return err->code;
    *out = *value;
    return 0;
}

static const struct type_modifier modifier = {read_modifier, apply_modifier};

const struct type_module vector_module = {.in = read_text,
                                          .out = write_text,
                                          .recv = receive_dense,
                                          .send = send_dense,
                                          .compare = compare_singles,
                                          .key_append = append_single_key,
                                          .modifier = &modifier};
const struct type_module halfvec_module = {.in = read_text,
                                           .out = write_text,
                                           .recv = receive_dense,
                                           .send = send_dense,
                                           .compare = compare_halves,
                                           .key_append = append_half_key,
                                           .modifier = &modifier};
const struct type_module sparsevec_module = {.in = read_text,
                                             .out = write_text,
                                             .recv = receive_sparse,
                                             .send = send_sparse,
                                             .key_append = append_sparse_key,
                                             .modifier = &modifier};
