/* kern_vector_distance.c: the distances of the extension vector.
 *
 * Sums have single precision, as in pgvector. Their order is the same on every processor, so a
 * distance can be stored or indexed.
 */
#include <math.h>

#include "extensions/vector/ann/distance.h"
#include "extensions/vector/vector.h"
#include "types/func/kern_row.h"
#include "types/type/bit.h"

enum term { PRODUCT, SQUARED_DIFFERENCE, ABSOLUTE_DIFFERENCE };

struct operand {
    struct vector vector;
    const void *floats; /* The elements of a dense vector, or NULL. */
};

static int open_operands(struct kern_row *r, struct operand out[2], struct err *err)
{
    uint32_t type = r->call->info->args[0];
    for (int i = 0; i < 2; i++)
        out[i] = (struct operand){vector_of(type, &r->arg[i].u.bytes)};
    size_t count = out[0].vector.count;
    if (vector_check_same_dimensions(type, out[0].vector.dimensions, out[1].vector.dimensions, err))
        return err->code;
    if (type == TYPE_SPARSEVEC)
        return compute_check((out[0].vector.count + out[1].vector.count) / 8, err);
    float *room =
        type == TYPE_HALFVEC ? (void *)buf_extend(r->text, 2 * count * sizeof *room) : NULL;
    for (size_t i = 0; i < 2; i++) {
        out[i].floats = out[i].vector.elements;
        if (room) {
            vector_to_floats(&out[i].vector, room + i * count);
            out[i].floats = room + i * count;
        }
    }
    return compute_check((uint32_t)count / 256, err);
}

static float sum_sparse(enum term term, const struct vector *a, const struct vector *b)
{
    float sum = 0;
    for (uint32_t i = 0, j = 0; i < a->count || j < b->count;) {
        uint32_t p = i < a->count ? vector_position(a, i) : UINT32_MAX;
        uint32_t q = j < b->count ? vector_position(b, j) : UINT32_MAX;
        float x = p <= q ? vector_element(a, i++) : 0, y = q <= p ? vector_element(b, j++) : 0;
        sum += term == PRODUCT              ? x * y
               : term == SQUARED_DIFFERENCE ? (x - y) * (x - y)
                                            : fabsf(x - y);
    }
    return sum;
}

static double sum_terms(enum term term, const struct operand *a, const struct operand *b)
{
    if (!a->floats || !b->floats)
        return sum_sparse(term, &a->vector, &b->vector);
    if (term == ABSOLUTE_DIFFERENCE)
        return distance_l1(a->floats, b->floats, a->vector.count);
    return term == PRODUCT ? distance_dot(a->floats, b->floats, a->vector.count)
                           : distance_l2_squared(a->floats, b->floats, a->vector.count);
}

static int give_sum(struct kern_row *r, enum term term, struct err *err)
{
    struct operand v[2];
    int rc = open_operands(r, v, err);
    return rc ? rc : give_f64(r, sum_terms(term, &v[0], &v[1]));
}

/* NaN stays NaN. */
static double clamp_cosine(double cosine)
{
    return cosine > 1 ? 1 : cosine < -1 ? -1 : cosine;
}

ROW_KERNEL(vector_l1_distance)
{
    return give_sum(r, ABSOLUTE_DIFFERENCE, err);
}

ROW_KERNEL(vector_l2_squared_distance)
{
    return give_sum(r, SQUARED_DIFFERENCE, err);
}

ROW_KERNEL(vector_l2_distance)
{
    int rc = give_sum(r, SQUARED_DIFFERENCE, err);
    return rc ? rc : give_f64(r, sqrt(r->out.u.f64));
}

ROW_KERNEL(vector_inner_product)
{
    return give_sum(r, PRODUCT, err);
}

ROW_KERNEL(vector_negative_inner_product)
{
    int rc = give_sum(r, PRODUCT, err);
    return rc ? rc : give_f64(r, -r->out.u.f64);
}

ROW_KERNEL(vector_spherical_distance)
{
    int rc = give_sum(r, PRODUCT, err);
    return rc ? rc : give_f64(r, acos(clamp_cosine(r->out.u.f64)) / M_PI);
}

ROW_KERNEL(vector_cosine_distance)
{
    struct operand v[2];
    if (open_operands(r, v, err))
        return err->code;
    double norms = sqrt(sum_terms(PRODUCT, &v[0], &v[0]) * sum_terms(PRODUCT, &v[1], &v[1]));
    return give_f64(r, 1 - clamp_cosine(sum_terms(PRODUCT, &v[0], &v[1]) / norms));
}

/* ---- bit strings ---- */

/* Counts the positions at which exactly one string has a 1 and, if `common` is not NULL, those at
 * which both have. */
static int count_bits(const struct kern_row *r, int64_t *different, int64_t *common,
                      struct err *err)
{
    struct bits a = bits_of(&r->arg[0].u.bytes), b = bits_of(&r->arg[1].u.bytes);
    if (vector_check_same_dimensions(TYPE_BIT, (uint32_t)a.n, (uint32_t)b.n, err))
        return err->code;
    size_t size = (a.n + 7) / 8;
    for (size_t at = 0, step = 0; at < size && !compute_byte(step); step++) {
        bool is_word = at + 8 <= size;
        uint64_t x = is_word ? load_le64(a.bytes + at) : a.bytes[at];
        uint64_t y = is_word ? load_le64(b.bytes + at) : b.bytes[at];
        *different += __builtin_popcountll(x ^ y);
        if (common)
            *common += __builtin_popcountll(x & y);
        at += is_word ? 8 : 1;
    }
    return compute_check(COMPUTE_BYTES(size), err);
}

ROW_KERNEL(hamming_distance)
{
    int64_t different = 0;
    int rc = count_bits(r, &different, NULL, err);
    return rc ? rc : give_f64(r, (double)different);
}

ROW_KERNEL(jaccard_distance)
{
    int64_t different = 0, common = 0;
    int rc = count_bits(r, &different, &common, err);
    return rc ? rc : give_f64(r, common ? 1 - (double)common / (double)(common + different) : 1);
}
