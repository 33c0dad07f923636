/* coder_levels.c: the codes of dense vectors for ANN_L2, ANN_COSINE and ANN_INNER_PRODUCT.
 *
 * A code describes a point's residual, which is its difference from a centroid, in four bits per
 * coordinate. As in RaBitQ (Gao and Long, 2024), a stored factor makes the estimate unbiased.
 *
 *     0   float   the factor: the residual is about factor * (level - 7.5) in each coordinate
 *     4   float   the residual's squared length; for ANN_INNER_PRODUCT, its dot product with the
 *                 centroid
 *     8   16 bytes for each 32 coordinates. Byte i has the level of coordinate i in its low half,
 *                 and that of coordinate i + 16 in its high half.
 */
#include <math.h>
#include <string.h>

#include "extensions/vector/ann/coder_int.h"
#include "extensions/vector/ann/float_int.h"
#include "extensions/vector/ann/kernels_int.h"

enum { FACTOR_AT = 0, TERM_AT = 4, LEVELS_AT = 8 };

/* For a normal distribution, 16 even levels are best this many standard deviations apart. */
#define LEVEL_STEP 0.3352f
/* The standard deviation of a coordinate's error, in levels. It includes the clipped values. */
#define LEVEL_ERROR 0.33f
/* A vector with a smaller squared length counts as zero, so that no division overflows. */
#define SQUARED_LENGTH_MIN 1e-32f
/* Rounding changes a score by less than this share of the squared lengths that it comes from. */
#define ROUNDING_SHARE 1e-4f
/* Outside these squared lengths, a residual may have counted as zero, or a point was clamped. */
#define BOUNDED_SQUARES_MIN 1e-22f
#define BOUNDED_SQUARES_MAX 1e29f

static size_t count_bytes(const struct ann_space *space)
{
    return LEVELS_AT + space->width / 2;
}

static size_t count_scratch_bytes(const struct ann_space *space)
{
    return space->width;
}

static void encode(const struct ann_space *space, const float *point, const float *centroid,
                   uint8_t *code)
{
    const struct ann_kernels *kernels = ann_kernels();
    size_t width = space->width;
    float squares = kernels->l2_squared(point, centroid, width), term = squares;
    if (squares < SQUARED_LENGTH_MIN) {
        memset(code, 0, count_bytes(space));
        return;
    }
    float step = LEVEL_STEP * sqrtf(squares / (float)width);
    float product = kernels->quantize(point, centroid, 1 / step, width, code + LEVELS_AT);
    if (space->metric == ANN_INNER_PRODUCT)
        term = kernels->dot(point, centroid, width) - kernels->dot(centroid, centroid, width);
    ann_store_float(code + FACTOR_AT, squares / product);
    ann_store_float(code + TERM_AT, term);
}

static bool decode(const struct ann_space *space, const uint8_t *code, const float *centroid,
                   float *point)
{
    float factor = ann_load_float(code + FACTOR_AT);
    for (size_t block = 0; block < space->width; block += ANN_BLOCK) {
        const uint8_t *levels = code + LEVELS_AT + block / 2;
        for (size_t i = 0; i < ANN_BLOCK_BYTES; i++) {
            size_t low = block + i, high = low + ANN_BLOCK_BYTES;
            point[low] = centroid[low] + factor * ((float)(levels[i] & 15) - ANN_MIDDLE_LEVEL);
            point[high] = centroid[high] + factor * ((float)(levels[i] >> 4) - ANN_MIDDLE_LEVEL);
        }
    }
    return ann_space_contains(space, point);
}

/* For a query q, a centroid c and a residual r, the scores are
 *
 *     |q - c|^2 + |r|^2 - 2 <q - c, r>     and     -<q, c> - s <c, r> - <q - s c, r>.
 *
 * Only the last product is estimated. Its error grows with the length of q - s c, so the share s is
 * the one that minimizes that length. */
static void prepare(struct ann_probe *probe, const struct ann_space *space, const float *query,
                    const float *centroid, void *scratch)
{
    const struct ann_kernels *kernels = ann_kernels();
    probe->centroid_score = ann_space_score(space, query, centroid);
    probe->term_scale = 1;
    probe->product_scale = 2;
    float share = 1;
    if (space->metric == ANN_INNER_PRODUCT) {
        float squares = kernels->dot(centroid, centroid, space->width);
        share = squares < SQUARED_LENGTH_MIN ? 0 : -probe->centroid_score / squares;
        probe->term_scale = -share;
        probe->product_scale = 1;
    }
    int32_t sum, sum_of_squares;
    probe->product_scale *= kernels->round_weights(query, centroid, share, space->width, scratch,
                                                   &sum, &sum_of_squares);
    probe->product_offset = ANN_MIDDLE_LEVEL * (float)sum;
    probe->error_scale = LEVEL_ERROR * probe->product_scale * sqrtf((float)sum_of_squares);
}

static struct ann_estimate estimate(const struct ann_probe *probe, const uint8_t *code)
{
    const struct ann_kernels *kernels = probe->kernels;
    float product =
        (float)kernels->weigh(code + LEVELS_AT, probe->query, probe->width) - probe->product_offset;
    float factor = ann_load_float(code + FACTOR_AT), term = ann_load_float(code + TERM_AT);
    return (struct ann_estimate){.score = probe->centroid_score + probe->term_scale * term -
                                          factor * probe->product_scale * product,
                                 .error = factor * probe->error_scale};
}

/* Returns the squared length of a code's levels, each counted from the middle level. */
static float sum_level_squares(const uint8_t *levels, size_t width)
{
    int32_t sum = 0;
    for (size_t block = 0; block < width / 2; block += ANN_BLOCK_BYTES) {
        for (size_t i = 0; i < ANN_BLOCK_BYTES; i++) {
            int low = 2 * (levels[block + i] & 15) - 15, high = 2 * (levels[block + i] >> 4) - 15;
            sum += low * low + high * high;
        }
    }
    return (float)sum / 4;
}

/* The factor makes the decoded residual d satisfy <d, r> = |r|^2. The true residual r is therefore
 * at the distance sqrt(|d|^2 - |r|^2) from d. If |r| is not stored, r is still known to be at the
 * distance |d| / 2 from d / 2. The Cauchy-Schwarz inequality turns either fact into a bound. */
static float bound(const struct ann_probe *probe, const struct ann_space *space,
                   const uint8_t *code, float lengths)
{
    float score = estimate(probe, code).score;
    float term = ann_load_float(code + TERM_AT), weights = probe->error_scale / LEVEL_ERROR;
    float decoded =
        ann_load_float(code + FACTOR_AT) * sqrtf(sum_level_squares(code + LEVELS_AT, probe->width));
    float squares = (lengths + decoded) * (lengths + decoded);
    if (!(squares > BOUNDED_SQUARES_MIN && squares < BOUNDED_SQUARES_MAX))
        return -INFINITY;
    if (space->metric == ANN_INNER_PRODUCT)
        score = (score + probe->centroid_score + probe->term_scale * term - weights * decoded) / 2;
    else
        score -= weights * sqrtf(fabsf(decoded * decoded * (1 + ROUNDING_SHARE) - term));
    /* Each weight has been rounded by at most one half. */
    return score - probe->product_scale * sqrtf((float)probe->width) / 2 * decoded -
           ROUNDING_SHARE * squares;
}

const struct ann_coder ann_coder_levels = {
    count_bytes, count_scratch_bytes, encode, decode, prepare, estimate, bound};
