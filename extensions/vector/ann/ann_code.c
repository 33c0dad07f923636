/* ann_code.c: chooses the kind of code for a space. */
#include "extensions/vector/ann/ann_code.h"

#include "base/buf.h"
#include "extensions/vector/ann/coder_int.h"
#include "extensions/vector/ann/kernels_int.h"

static const struct ann_coder *coder_of(const struct ann_space *space)
{
    return space->is_sparse            ? &ann_coder_sparse
           : ann_space_has_bits(space) ? &ann_coder_bits
           : space->metric == ANN_L1   ? &ann_coder_taxicab
                                       : &ann_coder_levels;
}

static size_t count_sparse_bytes(const uint8_t *copy)
{
    return ANN_COPY_HEADER_BYTES + (size_t)load_le32(copy) * ANN_SPARSE_ELEMENT_BYTES;
}

size_t ann_code_bytes_max(const struct ann_space *space)
{
    return coder_of(space)->count_bytes(space);
}

size_t ann_code_bytes(const struct ann_space *space, const float *point)
{
    return space->is_sparse ? count_sparse_bytes(ann_space_copy(space, point))
                            : ann_code_bytes_max(space);
}

bool ann_code_has_size(const struct ann_space *space, const uint8_t *code, size_t size)
{
    if (!space->is_sparse)
        return size == ann_code_bytes_max(space);
    return size >= ANN_COPY_HEADER_BYTES && size <= ann_code_bytes_max(space) &&
           size == count_sparse_bytes(code);
}

void ann_code_encode(const struct ann_space *space, const float *point, const float *centroid,
                     uint8_t *code)
{
    coder_of(space)->encode(space, point, centroid, code);
}

bool ann_code_decode(const struct ann_space *space, const uint8_t *code, const float *centroid,
                     float *point)
{
    return coder_of(space)->decode(space, code, centroid, point);
}

size_t ann_probe_scratch_bytes(const struct ann_space *space)
{
    return coder_of(space)->count_scratch_bytes(space);
}

void ann_probe_init(struct ann_probe *probe, const struct ann_space *space, const float *query,
                    const float *centroid, void *scratch)
{
    const struct ann_coder *coder = coder_of(space);
    *probe = (struct ann_probe){.estimate = coder->estimate,
                                .kernels = ann_kernels(),
                                .query = scratch,
                                .width = space->width,
                                .metric = space->metric};
    coder->prepare(probe, space, query, centroid, scratch);
}

float ann_probe_bound(const struct ann_probe *probe, const struct ann_space *space,
                      const uint8_t *code, float lengths)
{
    return coder_of(space)->bound(probe, space, code, lengths);
}
