/* ann_cluster.h: k-means clustering, and the search for a point's nearest centroid.
 *
 * Both use the Euclidean distance for every metric. Arrays of points and centroids have
 * space->width floats for each. The results depend only on the arguments.
 *
 * Work is reported to `tick` (sort.h), which is compute_over or NULL. Once it returns true, the
 * function ends soon with a valid but poor result.
 */
#ifndef CAIRN_EXTENSIONS_VECTOR_ANN_ANN_CLUSTER_H
#define CAIRN_EXTENSIONS_VECTOR_ANN_ANN_CLUSTER_H

#include "base/sort.h"
#include "extensions/vector/ann/ann_space.h"

/* Divides `count` points into at most `wanted` clusters of similar size, and returns their number.
 * Both numbers must be positive. No cluster is empty, and equal points stay together, so the result
 * can be 1. assignments[i] becomes the cluster of point i.
 *
 * The function allocates 8 bytes for each point, and a router. */
uint32_t ann_cluster(const struct ann_space *space, const float *points, uint32_t count,
                     uint32_t wanted, sort_tick_fn *tick, float *centroids, uint32_t *assignments);

/* A router finds the nearest of many centroids from their codes. It is immutable, so threads can
 * share it. It borrows the centroids, and takes about a sixth of their memory. */
struct ann_router;

/* Lookups take time proportional to `count`. With `is_bulk`, creation is 20 times as slow, but
 * lookups take time proportional to the square root of `count`. */
struct ann_router *ann_router_create(const struct ann_space *space, const float *centroids,
                                     uint32_t count, bool is_bulk, sort_tick_fn *tick);
void ann_router_destroy(struct ann_router *router);

/* Returns the index of the nearest centroid, or occasionally of one that is almost as near.
 * `scratch` has space->width bytes. */
uint32_t ann_router_find(const struct ann_router *router, const float *point, void *scratch);

/* Returns the work of one lookup, in the units of `tick`. */
uint32_t ann_router_work(const struct ann_router *router);

#endif
