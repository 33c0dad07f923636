/* ann_space.c: turns vectors into points. */
#include "base/ann/ann_space.h"

#include <assert.h>
#include <math.h>
#include <string.h>

#include "base/ann/kernels_int.h"

#define COORDINATE_MAX 1e15f
/* No point is longer, and a few such squares can be added without overflow. */
#define SQUARED_LENGTH_MAX (2 * ANN_DIMENSIONS_MAX * COORDINATE_MAX * COORDINATE_MAX)

enum { ROTATION_ROUNDS = 4 };

struct ann_space ann_space_make(enum ann_metric metric, uint32_t dimensions, uint64_t seed)
{
    assert(dimensions >= 1 && dimensions <= ANN_DIMENSIONS_MAX);
    uint32_t width = (dimensions + ANN_BLOCK - 1) / ANN_BLOCK * ANN_BLOCK;
    return (struct ann_space){
        .metric = metric, .dimensions = dimensions, .width = width, .seed = seed};
}

/* Each round flips random signs and applies a Hadamard transform. That needs a power of two, so for
 * other widths the rounds alternate between both ends of the point and then mix its halves. */
static void rotate(const struct ann_space *space, float *point)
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

bool ann_space_point(const struct ann_space *space, const void *vector, float *point)
{
    size_t n = space->dimensions;
    memset(point + n, 0, (space->width - n) * sizeof *point);
    if (space->metric == ANN_HAMMING) {
        const uint8_t *bits = vector;
        for (size_t i = 0; i < n; i++)
            point[i] = (float)(bits[i / 8] >> (7 - i % 8) & 1);
        return true;
    }
    memmove(point, vector, n * sizeof *point);
    if (space->metric == ANN_COSINE && !normalize(point, n))
        return false;
    if (!(ann_kernels()->dot(point, point, n) <= COORDINATE_MAX * COORDINATE_MAX))
        for (size_t i = 0; i < n; i++)
            point[i] = fminf(fmaxf(point[i], -COORDINATE_MAX), COORDINATE_MAX);
    rotate(space, point);
    return true;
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
    return score == 0 || (is_moderate(sqrtf(score)) && is_moderate(sqrtf(score) + length));
}

bool ann_space_contains(const struct ann_space *space, const float *point)
{
    return ann_kernels()->dot(point, point, space->width) <= SQUARED_LENGTH_MAX;
}
