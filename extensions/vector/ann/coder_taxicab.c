/* coder_taxicab.c: the codes of dense vectors for ANN_L1.
 *
 * A rotation changes taxicab distances, so a code describes the residual from the centroid after it
 * has been rotated back. Its coordinates are then uneven, and need eight bits each.
 *
 *     0   float   the factor: the residual is about factor * level in each coordinate
 *     4   float   the taxicab distance between the residual and that approximation
 *     8   one signed byte for each coordinate: its level
 *
 * By the triangle inequality, an estimate is wrong by at most the second number.
 */
#include <math.h>
#include <stdlib.h>

#include "base/mem.h"
#include "extensions/vector/ann/coder_int.h"
#include "extensions/vector/ann/float_int.h"
#include "extensions/vector/ann/kernels_int.h"

enum { FACTOR_AT = 0, ERROR_AT = 4, LEVELS_AT = 8, LEVEL_MAX = 127 };

/* A smaller residual counts as this large, so that no division overflows. */
#define MAGNITUDE_MIN 1e-30f
/* Rounding moves a rotated point by less than this share of its length. */
#define ROUNDING_SHARE 1e-5f
/* Lengths below this may have been computed as zero. */
#define LENGTH_MIN 1e-17f

static size_t count_bytes(const struct ann_space *space)
{
    return LEVELS_AT + space->width;
}

static size_t count_scratch_bytes(const struct ann_space *space)
{
    return space->width * sizeof(float);
}

static void find_residual(const struct ann_space *space, const float *point, const float *centroid,
                          float *residual)
{
    memcpy(residual, point, space->width * sizeof *point);
    ann_kernels()->add_scaled(residual, centroid, -1, space->width);
    ann_space_unrotate(space, residual);
}

static void encode(const struct ann_space *space, const float *point, const float *centroid,
                   uint8_t *code)
{
    float *residual = mem_alloc(space->width * sizeof *residual), largest = MAGNITUDE_MIN;
    int8_t *levels = (int8_t *)code + LEVELS_AT;
    find_residual(space, point, centroid, residual);
    for (size_t i = 0; i < space->width; i++)
        largest = fabsf(residual[i]) > largest ? fabsf(residual[i]) : largest;
    float factor = largest / LEVEL_MAX, inverse = LEVEL_MAX / largest;
    for (size_t i = 0; i < space->width; i++)
        levels[i] = (int8_t)((int32_t)(residual[i] * inverse + 128.5f) - 128);
    ann_store_float(code + FACTOR_AT, factor);
    ann_store_float(code + ERROR_AT,
                    ann_kernels()->l1_levels(residual, levels, factor, space->width));
    free(residual);
}

static bool decode(const struct ann_space *space, const uint8_t *code, const float *centroid,
                   float *point)
{
    const int8_t *levels = (const int8_t *)code + LEVELS_AT;
    float factor = ann_load_float(code + FACTOR_AT);
    for (size_t i = 0; i < space->width; i++)
        point[i] = factor * (float)levels[i];
    ann_space_rotate(space, point);
    ann_kernels()->add_scaled(point, centroid, 1, space->width);
    return ann_space_contains(space, point);
}

static void prepare(struct ann_probe *probe, const struct ann_space *space, const float *query,
                    const float *centroid, void *scratch)
{
    find_residual(space, query, centroid, scratch);
}

static struct ann_estimate estimate(const struct ann_probe *probe, const uint8_t *code)
{
    return (struct ann_estimate){
        .score = probe->kernels->l1_levels(probe->query, (const int8_t *)code + LEVELS_AT,
                                           ann_load_float(code + FACTOR_AT), probe->width),
        .error = ann_load_float(code + ERROR_AT) / 2};
}

/* A point is no longer than the query plus their distance. Clamping only shortens distances. */
static float bound(const struct ann_probe *probe, const struct ann_space *space,
                   const uint8_t *code, float lengths)
{
    struct ann_estimate e = estimate(probe, code);
    float reach = 2 * (lengths + LENGTH_MIN) + e.score + 2 * e.error;
    return e.score - 2 * e.error - ROUNDING_SHARE * sqrtf((float)probe->width) * reach;
}

const struct ann_coder ann_coder_taxicab = {
    count_bytes, count_scratch_bytes, encode, decode, prepare, estimate, bound};
