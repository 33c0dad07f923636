/* ann_space.c: turns vectors into points. */
#include "extensions/vector/ann/ann_space.h"

#include <assert.h>
#include <math.h>
#include <string.h>

#include "base/prng.h"
#include "extensions/vector/ann/float_int.h"
#include "extensions/vector/ann/kernels_int.h"

#define COORDINATE_MAX 1e15f
/* No point is longer, and a few such squares can be added without overflow. */
#define SQUARED_LENGTH_MAX (2 * ANN_DIMENSIONS_MAX * COORDINATE_MAX * COORDINATE_MAX)
/* prng_splitmix adds this to its state. */
#define SPLITMIX_STEP UINT64_C(0x9e3779b97f4a7c15)

enum { ROTATION_ROUNDS = 4, SPARSE_WIDTH_MAX = 1024, HASHES = 4 };

struct ann_space ann_space_make(enum ann_metric metric, uint32_t dimensions, uint64_t seed)
{
    assert(dimensions >= 1 && dimensions <= ANN_DIMENSIONS_MAX);
    uint32_t width = (dimensions + ANN_BLOCK - 1) / ANN_BLOCK * ANN_BLOCK;
    uint32_t copy_bytes = metric == ANN_JACCARD ? ANN_COPY_HEADER_BYTES + width / 8 : 0;
    return (struct ann_space){.metric = metric,
                              .dimensions = dimensions,
                              .width = width,
                              .stride = width + copy_bytes / sizeof(float),
                              .seed = seed};
}

struct ann_space ann_space_make_sparse(enum ann_metric metric, uint32_t dimensions, uint64_t seed)
{
    enum {
        COPY_BYTES = ANN_COPY_HEADER_BYTES + ANN_SPARSE_ELEMENTS_MAX * ANN_SPARSE_ELEMENT_BYTES
    };
    struct ann_space space =
        ann_space_make(metric, dimensions < SPARSE_WIDTH_MAX ? dimensions : SPARSE_WIDTH_MAX, seed);
    assert(!ann_space_has_bits(&space));
    space.is_sparse = true;
    space.dimensions = dimensions;
    space.stride += COPY_BYTES / sizeof(float);
    return space;
}

/* Each round flips random signs and applies a Hadamard transform. That needs a power of two, so for
 * other widths the rounds alternate between both ends of the point and then mix its halves. */
void ann_space_rotate(const struct ann_space *space, float *point)
{
    const struct ann_kernels *kernels = ann_kernels();
    size_t width = space->width, span = (size_t)1 << (31 - __builtin_clz(space->width));
    uint64_t random_state = space->seed;
    for (int round = 0; round < ROTATION_ROUNDS; round++) {
        float *part = round % 2 ? point + (width - span) : point;
        kernels->flip_signs(part, span, 1 / sqrtf((float)span), &random_state);
        kernels->hadamard(part, span);
        if (span < width) {
            kernels->flip_signs(point, width, (float)M_SQRT1_2, &random_state);
            kernels->butterfly(point, width, width / 2);
        }
    }
}

/* Flips signs as ann_space_rotate did when its generator reached *end, and moves *end back. */
static void unflip_signs(float *x, size_t n, float factor, uint64_t *end)
{
    uint64_t random_state = *end -= n / ANN_BLOCK * SPLITMIX_STEP;
    ann_kernels()->flip_signs(x, n, factor, &random_state);
}

/* Each step of the rotation is its own inverse, so they are taken in reverse order. */
void ann_space_unrotate(const struct ann_space *space, float *point)
{
    const struct ann_kernels *kernels = ann_kernels();
    size_t width = space->width, span = (size_t)1 << (31 - __builtin_clz(space->width));
    size_t flips = ROTATION_ROUNDS * (span < width ? span + width : span);
    uint64_t random_state = space->seed + flips / ANN_BLOCK * SPLITMIX_STEP;
    for (int round = ROTATION_ROUNDS - 1; round >= 0; round--) {
        float *part = round % 2 ? point + (width - span) : point;
        if (span < width) {
            kernels->butterfly(point, width, width / 2);
            unflip_signs(point, width, (float)M_SQRT1_2, &random_state);
        }
        kernels->hadamard(part, span);
        unflip_signs(part, span, 1 / sqrtf((float)span), &random_state);
    }
}

/* The length is computed in double precision, in which no square overflows or vanishes. */
static bool normalize(float *point, size_t n)
{
    double squares = 0;
    for (size_t i = 0; i < n; i++)
        squares += (double)point[i] * point[i];
    if (squares == 0)
        return false;
    double factor = 1 / sqrt(squares);
    for (size_t i = 0; i < n; i++)
        point[i] = (float)(point[i] * factor);
    return true;
}

/* Turns coordinates, of which only the first n can be nonzero, into those of a point. */
static bool finish_point(const struct ann_space *space, size_t n, float *point)
{
    if (ann_space_is_normalized(space) && !normalize(point, n))
        return false;
    if (!(ann_kernels()->dot(point, point, n) <= COORDINATE_MAX * COORDINATE_MAX))
        for (size_t i = 0; i < n; i++)
            point[i] = fminf(fmaxf(point[i], -COORDINATE_MAX), COORDINATE_MAX);
    ann_space_rotate(space, point);
    return true;
}

static void place_bits(const struct ann_space *space, const uint8_t *bits, float *point)
{
    for (size_t i = 0; i < space->dimensions; i++)
        point[i] = (float)(bits[i / 8] >> (7 - i % 8) & 1);
    if (space->metric == ANN_HAMMING)
        return;
    uint8_t *copy = (uint8_t *)(point + space->width);
    size_t size = (space->dimensions + 7) / 8;
    memset(copy, 0, ANN_COPY_HEADER_BYTES + space->width / 8);
    memcpy(copy + ANN_COPY_HEADER_BYTES, bits, size);
    copy[ANN_COPY_HEADER_BYTES + size - 1] &= (uint8_t)(0xff << (8 * size - space->dimensions));
    store_le32(copy, (uint32_t)ann_kernels()->dot(point, point, space->width));
    finish_point(space, space->dimensions, point); /* A string of zeros stays at the origin. */
}

bool ann_space_point(const struct ann_space *space, const void *vector, float *point)
{
    size_t n = space->dimensions;
    assert(!space->is_sparse);
    memset(point + n, 0, (space->width - n) * sizeof *point);
    if (ann_space_has_bits(space)) {
        place_bits(space, vector, point);
        return true;
    }
    memmove(point, vector, n * sizeof *point);
    return finish_point(space, n, point);
}

/* An element goes to several coordinates, so that no single collision matters much. */
static void hash_element(const struct ann_space *space, uint32_t position, float value,
                         float *point)
{
    uint64_t random_state = space->seed << 32 | position, bits = prng_splitmix(&random_state);
    for (int i = 0; i < HASHES; i++, bits >>= 64 / HASHES)
        point[(bits >> 1) % SPARSE_WIDTH_MAX] += (bits & 1 ? value : -value) / sqrtf(HASHES);
}

bool ann_space_sparse_point(const struct ann_space *space, const uint8_t *elements, uint32_t count,
                            float *point)
{
    uint8_t *copy = (uint8_t *)(point + space->width);
    size_t size = (size_t)count * ANN_SPARSE_ELEMENT_BYTES;
    assert(space->is_sparse && count <= ANN_SPARSE_ELEMENTS_MAX);
    memset(point, 0, space->width * sizeof *point);
    for (const uint8_t *at = elements; at < elements + size; at += ANN_SPARSE_ELEMENT_BYTES) {
        uint32_t position = load_le32(at);
        float value = fminf(fmaxf(ann_load_float(at + 4), -COORDINATE_MAX), COORDINATE_MAX);
        if (space->dimensions <= space->width && position < space->width)
            point[position] = value;
        else if (space->dimensions > space->width)
            hash_element(space, position, value, point);
    }
    store_le32(copy, count);
    memcpy(copy + ANN_COPY_HEADER_BYTES, elements, size);
    /* Elements that cancel each other out leave the point at the origin. */
    return finish_point(space, space->width, point) || count > 0 || space->metric != ANN_COSINE;
}

float ann_space_score(const struct ann_space *space, const float *query, const float *point)
{
    if (space->metric == ANN_INNER_PRODUCT)
        return -ann_kernels()->dot(query, point, space->width);
    return ann_kernels()->l2_squared(query, point, space->width);
}

static bool is_moderate(float length)
{
    return length > 10 / COORDINATE_MAX && length < COORDINATE_MAX / 10;
}

bool ann_space_can_rank(const struct ann_space *space, const float *query, float score)
{
    float length = sqrtf(ann_kernels()->dot(query, query, space->width));
    if (space->metric == ANN_INNER_PRODUCT)
        return score == 0 || (is_moderate(length) && is_moderate(fabsf(score) / length));
    float distance = space->metric == ANN_L1 ? score : sqrtf(score);
    return score == 0 || (is_moderate(distance) && is_moderate(distance + length));
}

bool ann_space_contains(const struct ann_space *space, const float *point)
{
    return ann_kernels()->dot(point, point, space->width) <= SQUARED_LENGTH_MAX;
}
