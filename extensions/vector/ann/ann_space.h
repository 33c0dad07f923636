/* ann_space.h: the space in which an approximate index compares vectors.
 *
 * A vector becomes a point: it is padded with zeros to `width` coordinates, normalized if the
 * metric is cosine, and rotated. The rotation is pseudorandom. It keeps distances and dot products,
 * and spreads a vector's length evenly over its coordinates, which quantization needs. A bit string
 * counts as a vector of zeros and ones. It is normalized for ANN_JACCARD, and is not rotated for
 * ANN_HAMMING. A sparse vector with more dimensions than coordinates is first hashed into them,
 * which keeps distances and dot products only roughly. Centroids and queries are points too.
 *
 * For ANN_JACCARD and for sparse vectors, the coordinates only choose partitions. The point of a
 * vector then has an exact copy of it after the coordinates, which a centroid lacks:
 *
 *     0   u32   the number of nonzero elements
 *     4         the bit string, padded to `width` bits, or the sparse elements
 *
 * A sparse element is a u32 position and a float. Positions ascend, and numbers are little-endian.
 *
 * A score orders points as their distance does:
 *
 *     ANN_L2              the squared distance
 *     ANN_COSINE          twice the cosine distance
 *     ANN_INNER_PRODUCT   the negated dot product
 *     the others          the distance
 *
 * Invariants:
 * 1. A point depends only on the space and the vector, on every processor and in every release.
 * 2. Scores of points are finite, because coordinates beyond 1e15 are clamped.
 */
#ifndef CAIRN_EXTENSIONS_VECTOR_ANN_ANN_SPACE_H
#define CAIRN_EXTENSIONS_VECTOR_ANN_ANN_SPACE_H

#include <stddef.h>
#include <stdint.h>

enum ann_metric { ANN_L2, ANN_COSINE, ANN_INNER_PRODUCT, ANN_HAMMING, ANN_L1, ANN_JACCARD };

enum {
    ANN_DIMENSIONS_MAX = 64000, /* Sparse spaces can have more. */
    ANN_SPARSE_ELEMENTS_MAX = 1000,
    ANN_SPARSE_ELEMENT_BYTES = 8,
    ANN_COPY_HEADER_BYTES = 4,
};

struct ann_space {
    enum ann_metric metric;
    bool is_sparse;
    uint32_t dimensions;
    uint32_t width;  /* The number of coordinates, and thus of floats in a centroid. */
    uint32_t stride; /* The number of floats that the point of a vector takes with its copy. */
    uint64_t seed;   /* It determines the rotation. */
};

struct ann_space ann_space_make(enum ann_metric metric, uint32_t dimensions, uint64_t seed);
/* The metric must not be one for bit strings. */
struct ann_space ann_space_make_sparse(enum ann_metric metric, uint32_t dimensions, uint64_t seed);

static inline bool ann_space_has_bits(const struct ann_space *space)
{
    return space->metric == ANN_HAMMING || space->metric == ANN_JACCARD;
}

/* Hashed vectors are almost orthogonal, so most would be nearest to one short centroid. Inner
 * products could not rank such partitions. */
static inline bool ann_space_is_normalized(const struct ann_space *space)
{
    return space->metric == ANN_COSINE || space->metric == ANN_JACCARD ||
           (space->metric == ANN_INNER_PRODUCT && space->dimensions > space->width);
}

static inline const uint8_t *ann_space_copy(const struct ann_space *space, const float *point)
{
    return (const uint8_t *)(point + space->width);
}

/* Computes the point of a vector, which consists of finite floats without alignment, or of
 * bits, highest first. A zero vector has no cosine distance, so for
 * ANN_COSINE its point is the origin and the result is false. */
bool ann_space_point(const struct ann_space *space, const void *vector, float *point);
/* Does the same in a sparse space, for at most ANN_SPARSE_ELEMENTS_MAX elements. */
bool ann_space_sparse_point(const struct ann_space *space, const uint8_t *elements, uint32_t count,
                            float *point);

/* These rotate `width` floats in place. One undoes the other, except for rounding. */
void ann_space_rotate(const struct ann_space *space, float *point);
void ann_space_unrotate(const struct ann_space *space, float *point);

/* Compares the coordinates of a point or a centroid with a query's. The result is the squared
 * Euclidean distance, or the negated dot product for ANN_INNER_PRODUCT. It is thus the score,
 * except for ANN_L1, ANN_JACCARD and sparse vectors. */
float ann_space_score(const struct ann_space *space, const float *query, const float *point);

/* Returns false if the points that have about this score may be clamped, or too close together for
 * their codes to differ. */
bool ann_space_can_rank(const struct ann_space *space, const float *query, float score);

/* Returns true if a decoded point or centroid may be passed to the functions of this folder. */
bool ann_space_contains(const struct ann_space *space, const float *point);

#endif
