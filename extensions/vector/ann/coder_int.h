/* coder_int.h: the kinds of codes. Each file coder_*.c documents its format. */
#ifndef CAIRN_EXTENSIONS_VECTOR_ANN_CODER_INT_H
#define CAIRN_EXTENSIONS_VECTOR_ANN_CODER_INT_H

#include "extensions/vector/ann/ann_code.h"

/* The members implement the functions of ann_code.h. */
struct ann_coder {
    size_t (*count_bytes)(const struct ann_space *space); /* Of the largest code. */
    size_t (*count_scratch_bytes)(const struct ann_space *space);
    void (*encode)(const struct ann_space *space, const float *point, const float *centroid,
                   uint8_t *code);
    bool (*decode)(const struct ann_space *space, const uint8_t *code, const float *centroid,
                   float *point);
    /* Fills `scratch`, and sets the members of the probe that only this coder uses. */
    void (*prepare)(struct ann_probe *probe, const struct ann_space *space, const float *query,
                    const float *centroid, void *scratch);
    struct ann_estimate (*estimate)(const struct ann_probe *probe, const uint8_t *code);
    float (*bound)(const struct ann_probe *probe, const struct ann_space *space,
                   const uint8_t *code, float lengths);
};

extern const struct ann_coder ann_coder_levels, ann_coder_taxicab, ann_coder_bits, ann_coder_sparse;

#endif
