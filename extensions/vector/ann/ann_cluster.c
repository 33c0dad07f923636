/* ann_cluster.c: the router, and clustering that uses it to refine hierarchical k-means.
 *
 * A router is a small index of the centroids. It keeps their codes in groups, scans the nearest
 * groups, and computes the exact distance only where the estimate might be the best.
 */
#include "extensions/vector/ann/ann_cluster.h"

#include <math.h>
#include <stdlib.h>

#include "base/mem.h"
#include "extensions/vector/ann/ann_code.h"
#include "extensions/vector/ann/kernels_int.h"
#include "extensions/vector/ann/kmeans_int.h"

enum { GROUPS_SCANNED = 12, REFINEMENTS = 3 };

/* A centroid is skipped if its estimate is worse than the best by this many standard deviations. */
#define ERROR_MARGIN 2.5f

struct ann_router {
    struct ann_space space;
    const float *centroids;
    uint32_t count, group_count;
    float *group_centers;
    uint32_t *group_starts; /* Positions in `members` and `codes`, and then their end. */
    uint32_t *members;
    uint8_t *codes;
};

struct neighbor {
    uint32_t index;
    float distance;
};

struct ann_router *ann_router_create(const struct ann_space *space, const float *centroids,
                                     uint32_t count, bool is_bulk, sort_tick_fn *tick)
{
    uint32_t wanted = (uint32_t)sqrt(count);
    if (!is_bulk || wanted < 3 * GROUPS_SCANNED)
        wanted = 1;
    struct ann_router *router = mem_zalloc(1, sizeof *router);
    router->space = ann_space_make(ANN_L2, space->width, space->seed);
    size_t width = space->width, code_bytes = ann_code_bytes_max(&router->space);
    router->centroids = centroids;
    router->count = count;
    router->group_centers = mem_zalloc(wanted * width, sizeof(float));
    router->group_starts = mem_zalloc(wanted + 1, sizeof(uint32_t));
    router->members = mem_zalloc(count, sizeof(uint32_t));
    router->codes = mem_zalloc(count, code_bytes);

    uint32_t *groups = mem_zalloc(count, sizeof *groups);
    struct kmeans job = {&router->space, centroids, count, tick, router->group_centers, groups};
    router->group_count = kmeans_split(&job, wanted);
    for (uint32_t i = 0; i < count; i++)
        router->group_starts[groups[i]]++;
    for (uint32_t i = 0; i < router->group_count; i++)
        router->group_starts[i + 1] += router->group_starts[i];
    for (uint32_t i = count; i-- > 0;) {
        uint32_t at = --router->group_starts[groups[i]];
        router->members[at] = i;
        ann_code_encode(&router->space, centroids + i * width,
                        router->group_centers + groups[i] * width, router->codes + at * code_bytes);
        kmeans_tick(&job, 8);
    }
    free(groups);
    return router;
}

void ann_router_destroy(struct ann_router *router)
{
    if (!router)
        return;
    free(router->group_centers);
    free(router->group_starts);
    free(router->members);
    free(router->codes);
    free(router);
}

static void scan_group(const struct ann_router *router, uint32_t group, const float *point,
                       void *scratch, struct neighbor *best)
{
    size_t width = router->space.width, code_bytes = ann_code_bytes_max(&router->space);
    struct ann_probe probe;
    ann_probe_init(&probe, &router->space, point, router->group_centers + group * width, scratch);
    for (uint32_t at = router->group_starts[group]; at < router->group_starts[group + 1]; at++) {
        struct ann_estimate estimate = ann_probe_estimate(&probe, router->codes + at * code_bytes);
        if (estimate.score - ERROR_MARGIN * estimate.error > best->distance)
            continue;
        uint32_t index = router->members[at];
        float distance = probe.kernels->l2_squared(point, router->centroids + index * width, width);
        if (distance < best->distance)
            *best = (struct neighbor){index, distance};
    }
}

uint32_t ann_router_find(const struct ann_router *router, const float *point, void *scratch)
{
    const struct ann_kernels *kernels = ann_kernels();
    size_t width = router->space.width;
    struct neighbor groups[GROUPS_SCANNED + 1] = {{0}};
    uint32_t count = 0;
    for (uint32_t i = 0; i < router->group_count; i++) {
        float distance = kernels->l2_squared(point, router->group_centers + i * width, width);
        uint32_t at = count;
        for (; at > 0 && groups[at - 1].distance > distance; at--)
            groups[at] = groups[at - 1];
        groups[at] = (struct neighbor){i, distance};
        count += count < GROUPS_SCANNED;
    }
    struct neighbor best = {0, INFINITY};
    for (uint32_t i = 0; i < count; i++)
        scan_group(router, groups[i].index, point, scratch, &best);
    return best.index;
}

uint32_t ann_router_work(const struct ann_router *router)
{
    uint64_t codes = router->count;
    if (router->group_count > GROUPS_SCANNED)
        codes = codes * GROUPS_SCANNED / router->group_count;
    return (uint32_t)((codes + 32) * router->space.width / 2048 + 1);
}

uint32_t ann_cluster(const struct ann_space *space, const float *points, uint32_t count,
                     uint32_t wanted, sort_tick_fn *tick, float *centroids, uint32_t *assignments)
{
    struct kmeans job = {space, points, count, tick, centroids, assignments};
    uint32_t cluster_count = kmeans_split(&job, wanted);
    void *scratch = mem_alloc(space->width);
    for (int round = 0; round < REFINEMENTS && cluster_count > 1; round++) {
        if (kmeans_tick(&job, 1))
            break;
        struct ann_router *router = ann_router_create(space, centroids, cluster_count, true, tick);
        uint32_t work = ann_router_work(router);
        for (uint32_t i = 0; i < count && !(tick && tick(work)); i++)
            assignments[i] = ann_router_find(router, kmeans_point(&job, i), scratch);
        ann_router_destroy(router);
        cluster_count = kmeans_update_centroids(&job, cluster_count);
    }
    free(scratch);
    return cluster_count;
}
