/* kmeans_int.h: hierarchical k-means, on which clustering and routing are built. */
#ifndef CAIRN_EXTENSIONS_VECTOR_ANN_KMEANS_INT_H
#define CAIRN_EXTENSIONS_VECTOR_ANN_KMEANS_INT_H

#include "base/sort.h"
#include "extensions/vector/ann/ann_space.h"

/* The members are the arguments of ann_cluster. */
struct kmeans {
    const struct ann_space *space;
    const float *points;
    uint32_t count;
    sort_tick_fn *tick;
    float *centroids;
    uint32_t *assignments;
};

/* Splits the points recursively, sets the assignments and centroids, and returns their number. A
 * point near the border of an early split may not be assigned to its nearest centroid. */
uint32_t kmeans_split(const struct kmeans *job, uint32_t wanted);

/* Removes the empty clusters, sets each centroid from its points, and returns their number. */
uint32_t kmeans_update_centroids(const struct kmeans *job, uint32_t cluster_count);

/* Reports the work of some distances. Returns true if the result is no longer wanted. */
static inline bool kmeans_tick(const struct kmeans *job, uint32_t distances)
{
    return job->tick && job->tick(distances * job->space->width / 1024 + 1);
}

static inline const float *kmeans_point(const struct kmeans *job, uint32_t index)
{
    return job->points + (size_t)index * job->space->width;
}

#endif
