/* coder_sparse.c: the codes of sparse vectors, whose scores are exact except for rounding.
 *
 * A code is the point's copy (ann_space.h). The query is put into a table, so that a score takes
 * one lookup for each element of the code.
 */
#include <float.h>
#include <math.h>

#include "extensions/vector/ann/coder_int.h"
#include "extensions/vector/ann/float_int.h"

enum { SLOTS = 8192 };

/* This tag marks a slot to which several elements of the query belong. */
#define SHARED_SLOT UINT32_MAX
/* The SQL operators add in single precision, and are wrong by less than this share of the terms. */
#define ROUNDING_SHARE 3e-4
/* Outside these squared lengths, their sums can overflow or vanish. */
#define BOUNDED_SQUARES_MIN 1e-30
#define BOUNDED_SQUARES_MAX 1e36

struct sparse_query {
    const uint8_t *elements;
    uint32_t count;
    double squares, magnitudes; /* The sums over all elements. */
    struct slot {
        uint32_t tag; /* The position plus 1, or 0 if the slot is empty. */
        union {
            float value;
            uint32_t bits;
        };
    } slots[SLOTS];
};

static uint32_t position_at(const uint8_t *elements, size_t index)
{
    return load_le32(elements + index * ANN_SPARSE_ELEMENT_BYTES);
}

static float value_at(const uint8_t *elements, size_t index)
{
    return ann_load_float(elements + index * ANN_SPARSE_ELEMENT_BYTES + sizeof(uint32_t));
}

static size_t count_bytes(const struct ann_space *space)
{
    return ANN_COPY_HEADER_BYTES + ANN_SPARSE_ELEMENTS_MAX * ANN_SPARSE_ELEMENT_BYTES;
}

static size_t count_scratch_bytes(const struct ann_space *space)
{
    return sizeof(struct sparse_query);
}

static void encode(const struct ann_space *space, const float *point, const float *centroid,
                   uint8_t *code)
{
    memcpy(code, ann_space_copy(space, point), ann_code_bytes(space, point));
}

static bool decode(const struct ann_space *space, const uint8_t *code, const float *centroid,
                   float *point)
{
    const uint8_t *elements = code + ANN_COPY_HEADER_BYTES;
    uint32_t count = load_le32(code);
    for (uint32_t i = 0; i < count; i++)
        if (position_at(elements, i) >= space->dimensions || !isfinite(value_at(elements, i)))
            return false;
    return ann_space_sparse_point(space, elements, count, point);
}

static void prepare(struct ann_probe *probe, const struct ann_space *space, const float *query,
                    const float *centroid, void *scratch)
{
    const uint8_t *copy = ann_space_copy(space, query);
    struct sparse_query *q = memset(scratch, 0, sizeof *q);
    q->elements = copy + ANN_COPY_HEADER_BYTES;
    q->count = load_le32(copy);
    for (uint32_t i = 0; i < q->count; i++) {
        uint32_t position = position_at(q->elements, i);
        struct slot *slot = &q->slots[position % SLOTS];
        *slot = (struct slot){slot->tag ? SHARED_SLOT : position + 1, {value_at(q->elements, i)}};
        q->squares += (double)slot->value * slot->value;
        q->magnitudes += fabsf(slot->value);
    }
}

static float search_query(const struct sparse_query *q, uint32_t position)
{
    uint32_t low = 0;
    for (uint32_t count = q->count; count > 1; count -= count / 2)
        low += position_at(q->elements, low + count / 2) <= position ? count / 2 : 0;
    return position_at(q->elements, low) == position ? value_at(q->elements, low) : 0;
}

/* Returns the query's value at a position. A branch on whether it has one would often miss. */
static inline float look_up(const struct sparse_query *q, uint32_t position)
{
    struct slot slot = q->slots[position % SLOTS];
    if (slot.tag == SHARED_SLOT)
        return search_query(q, position);
    slot.bits &= -(uint32_t)(slot.tag == position + 1);
    return slot.value;
}

/* The sums have double precision, because the query's own sums nearly cancel them for a near
 * vector. *squares is set to the code's squared length, except for ANN_L1. */
static double score_code(const struct ann_probe *probe, const uint8_t *code, double *squares)
{
    const struct sparse_query *q = probe->query;
    const uint8_t *elements = code + ANN_COPY_HEADER_BYTES;
    uint32_t count = load_le32(code);
    double sum = 0, own = 0;
    if (probe->metric == ANN_L1) {
        for (uint32_t i = 0; i < count; i++) {
            double other = look_up(q, position_at(elements, i));
            sum += fabs(value_at(elements, i) - other) - fabs(other);
        }
        return q->magnitudes + sum;
    }
    for (uint32_t i = 0; i < count; i++) {
        double value = value_at(elements, i);
        sum += value * look_up(q, position_at(elements, i));
        own += value * value;
    }
    *squares = own;
    return probe->metric == ANN_L2       ? q->squares + own - 2 * sum
           : probe->metric == ANN_COSINE ? 2 - 2 * sum / sqrt(q->squares * own)
                                         : -sum;
}

static float narrow(double score)
{
    return score > FLT_MAX ? FLT_MAX : score < -FLT_MAX ? -FLT_MAX : (float)score;
}

static struct ann_estimate estimate(const struct ann_probe *probe, const uint8_t *code)
{
    double squares;
    return (struct ann_estimate){.score = narrow(score_code(probe, code, &squares))};
}

static bool is_bounded(double squares)
{
    return squares == 0 || (squares > BOUNDED_SQUARES_MIN && squares < BOUNDED_SQUARES_MAX);
}

static float bound(const struct ann_probe *probe, const struct ann_space *space,
                   const uint8_t *code, float lengths)
{
    const double cancellation_share = 1e-12;
    const struct sparse_query *q = probe->query;
    double squares = 0, score = score_code(probe, code, &squares);
    if (!is_bounded(squares) || !is_bounded(q->squares))
        return -INFINITY;
    if (probe->metric == ANN_COSINE)
        return narrow(score - 2 * ROUNDING_SHARE);
    if (probe->metric == ANN_INNER_PRODUCT)
        return narrow(score - ROUNDING_SHARE * sqrt(q->squares * squares));
    double cancelled = probe->metric == ANN_L1 ? q->magnitudes : q->squares;
    return narrow(score * (1 - ROUNDING_SHARE) - cancellation_share * cancelled);
}

const struct ann_coder ann_coder_sparse = {
    count_bytes, count_scratch_bytes, encode, decode, prepare, estimate, bound};
