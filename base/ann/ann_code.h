/* ann_code.h: compact codes of points, and the scores that are estimated from them.
 *
 * A code describes a point's residual, which is its difference from a centroid, in four bits per
 * coordinate. As in RaBitQ (Gao and Long, 2024), a stored factor makes the estimate unbiased.
 *
 *     0   float   the factor: the residual is about factor * (level - 7.5) in each coordinate
 *     4   float   the residual's squared length; for ANN_INNER_PRODUCT, its dot product with the
 *                 centroid
 *     8   16 bytes for each 32 coordinates. Byte i has the level of coordinate i in its low half,
 *                 and that of coordinate i + 16 in its high half.
 *
 * Floats are little-endian. For ANN_HAMMING, the code is the padded bit string, and scores are
 * exact. A code depends only on the point and the centroid, so a check can compute it again.
 */
#ifndef CAIRN_BASE_ANN_ANN_CODE_H
#define CAIRN_BASE_ANN_ANN_CODE_H

#include "base/ann/ann_space.h"

size_t ann_code_bytes(const struct ann_space *space);

void ann_code_encode(const struct ann_space *space, const float *point, const float *centroid,
                     uint8_t *code);

/* Reconstructs a point to within about a tenth of its residual, which is enough for clustering.
 * Returns false if the code is invalid. */
bool ann_code_decode(const struct ann_space *space, const uint8_t *code, const float *centroid,
                     float *point);

/* A query, prepared for the codes of one centroid. */
struct ann_probe {
    const struct ann_kernels *kernels;
    const int8_t *weights;
    uint32_t width;
    bool is_exact;
    float centroid_score;
    float term_scale, product_scale, product_offset, error_scale;
};

/* `scratch` has space->width bytes, and must last as long as the probe. */
void ann_probe_init(struct ann_probe *probe, const struct ann_space *space, const float *query,
                    const float *centroid, void *scratch);

struct ann_estimate {
    float score;
    float error; /* The standard deviation of the difference from the true score. */
};

/* Any ann_code_bytes bytes are safe to pass, but an invalid code can give NaN. */
struct ann_estimate ann_probe_estimate(const struct ann_probe *probe, const uint8_t *code);
/* Returns a number that is certainly not above the true score. `lengths` is the length of the query
 * plus that of the centroid. */
float ann_probe_bound(const struct ann_probe *probe, const struct ann_space *space,
                      const uint8_t *code, float lengths);

#endif
