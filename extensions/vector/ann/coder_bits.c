/* coder_bits.c: the codes of bit strings, whose scores are exact.
 *
 * For ANN_HAMMING, a code is the string, padded with zeros to `width` bits. For ANN_JACCARD, it is
 * the point's copy (ann_space.h), in which the number of ones precedes that string.
 */
#include <string.h>

#include "base/buf.h"
#include "extensions/vector/ann/coder_int.h"
#include "extensions/vector/ann/kernels_int.h"

static void pack_bits(const float *point, size_t width, uint8_t *bits)
{
    for (size_t i = 0; i < width / 8; i++) {
        unsigned byte = 0;
        for (size_t bit = 0; bit < 8; bit++)
            byte = byte << 1 | (point[8 * i + bit] > 0.5f);
        bits[i] = (uint8_t)byte;
    }
}

static size_t count_header_bytes(enum ann_metric metric)
{
    return metric == ANN_JACCARD ? ANN_COPY_HEADER_BYTES : 0;
}

static size_t count_bytes(const struct ann_space *space)
{
    return count_header_bytes(space->metric) + space->width / 8;
}

static void encode(const struct ann_space *space, const float *point, const float *centroid,
                   uint8_t *code)
{
    if (space->metric == ANN_JACCARD)
        memcpy(code, ann_space_copy(space, point), count_bytes(space));
    else
        pack_bits(point, space->width, code);
}

static bool decode(const struct ann_space *space, const uint8_t *code, const float *centroid,
                   float *point)
{
    return ann_space_point(space, code + count_header_bytes(space->metric), point);
}

static void prepare(struct ann_probe *probe, const struct ann_space *space, const float *query,
                    const float *centroid, void *scratch)
{
    encode(space, query, centroid, scratch);
}

static struct ann_estimate estimate(const struct ann_probe *probe, const uint8_t *code)
{
    const uint8_t *query = probe->query;
    size_t header = count_header_bytes(probe->metric);
    double different =
        probe->kernels->count_different_bits(code + header, query + header, probe->width);
    if (probe->metric == ANN_HAMMING)
        return (struct ann_estimate){.score = (float)different};
    double common = ((double)load_le32(code) + load_le32(query) - different) / 2;
    return (struct ann_estimate){.score =
                                     common > 0 ? (float)(1 - common / (common + different)) : 1};
}

static float bound(const struct ann_probe *probe, const struct ann_space *space,
                   const uint8_t *code, float lengths)
{
    return estimate(probe, code).score;
}

const struct ann_coder ann_coder_bits = {count_bytes, count_bytes, encode, decode,
                                         prepare,     estimate,    bound};
