/* ann_space.h: the space in which an approximate index compares vectors.
 *
 * A vector becomes a point: it is padded with zeros to `width` coordinates, normalized if the
 * metric is cosine, and rotated. The rotation is pseudorandom. It keeps distances and dot products,
 * and spreads a vector's length evenly over its coordinates, which quantization needs. A bit string
 * becomes a point of zeros and ones, which is not rotated. Centroids and queries are points too.
 *
 * A score orders points as their distance does:
 *
 *     ANN_L2              the squared distance
 *     ANN_COSINE          twice the cosine distance
 *     ANN_INNER_PRODUCT   the negated dot product
 *     ANN_HAMMING         the distance
 *
 * Invariants:
 * 1. A point depends only on the space and the vector, on every processor and in every release.
 * 2. Scores of points are finite, because coordinates beyond 1e15 are clamped.
 */
#ifndef CAIRN_BASE_ANN_ANN_SPACE_H
#define CAIRN_BASE_ANN_ANN_SPACE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum ann_metric { ANN_L2, ANN_COSINE, ANN_INNER_PRODUCT, ANN_HAMMING };

enum { ANN_DIMENSIONS_MAX = 64000 };

struct ann_space {
    enum ann_metric metric;
    uint32_t dimensions;
    uint32_t width; /* The number of floats in a point. */
    uint64_t seed;  /* It determines the rotation. */
};

struct ann_space ann_space_make(enum ann_metric metric, uint32_t dimensions, uint64_t seed);

/* Computes the point of a vector, which consists of finite floats without alignment. For
 * ANN_HAMMING it consists of bits, highest first. A zero vector has no cosine distance, so for
 * ANN_COSINE its point is the origin and the result is false. */
bool ann_space_point(const struct ann_space *space, const void *vector, float *point);

/* Returns the score of a point or a centroid for a query. */
float ann_space_score(const struct ann_space *space, const float *query, const float *point);

/* Returns false if the points that have about this score may be clamped, or too close together for
 * their codes to differ. */
bool ann_space_can_rank(const struct ann_space *space, const float *query, float score);

/* Returns true if a decoded point or centroid may be passed to the functions of this folder. */
bool ann_space_contains(const struct ann_space *space, const float *point);

#endif
