/* ann_code.h: compact codes of points, and the scores that are estimated from them.
 *
 * The kind of code depends on the space (coder_int.h). A code depends only on the point and the
 * centroid, so a check can compute it again. The codes of bit strings and sparse vectors are exact,
 * and do not depend on the centroid. Numbers in codes are little-endian.
 */
#ifndef CAIRN_EXTENSIONS_VECTOR_ANN_ANN_CODE_H
#define CAIRN_EXTENSIONS_VECTOR_ANN_ANN_CODE_H

#include "extensions/vector/ann/ann_space.h"

/* Only sparse vectors have codes of different sizes. */
size_t ann_code_bytes_max(const struct ann_space *space);
size_t ann_code_bytes(const struct ann_space *space, const float *point);
/* Returns true if the code has the right size. Only then may it be decoded or scored. */
bool ann_code_has_size(const struct ann_space *space, const uint8_t *code, size_t size);

void ann_code_encode(const struct ann_space *space, const float *point, const float *centroid,
                     uint8_t *code);

/* Reconstructs a point to within about a tenth of its residual, which is enough for clustering.
 * `point` has space->stride floats. Returns false if the code is invalid. */
bool ann_code_decode(const struct ann_space *space, const uint8_t *code, const float *centroid,
                     float *point);

struct ann_estimate {
    float score;
    float error; /* The true score is rarely more than twice this far from the estimate. */
};

/* A query, prepared for the codes of one centroid. In a sparse space, it serves all centroids. */
struct ann_probe {
    struct ann_estimate (*estimate)(const struct ann_probe *probe, const uint8_t *code);
    const struct ann_kernels *kernels;
    const void *query; /* The coder's form of the query. */
    uint32_t width;
    enum ann_metric metric;
    float centroid_score;
    float term_scale, product_scale, product_offset, error_scale;
};

size_t ann_probe_scratch_bytes(const struct ann_space *space);
/* `scratch` is aligned like a double. It and the query must last as long as the probe. */
void ann_probe_init(struct ann_probe *probe, const struct ann_space *space, const float *query,
                    const float *centroid, void *scratch);

/* An invalid code can give NaN. */
static inline struct ann_estimate ann_probe_estimate(const struct ann_probe *probe,
                                                     const uint8_t *code)
{
    return probe->estimate(probe, code);
}

/* Returns a number that is certainly not above the true score. `lengths` is the length of the query
 * plus that of the centroid. */
float ann_probe_bound(const struct ann_probe *probe, const struct ann_space *space,
                      const uint8_t *code, float lengths);

#endif
