/* kmeans.c: hierarchical k-means.
 *
 * Flat k-means takes quadratic time when the number of clusters grows with the points. Here a range
 * of points is split at most BRANCHES ways, by Lloyd's algorithm on a sample, and each part gets a
 * share of the wanted clusters that corresponds to its size.
 */
#include "extensions/vector/ann/kmeans_int.h"

#include <assert.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/prng.h"
#include "extensions/vector/ann/kernels_int.h"

enum { BRANCHES = 16, SAMPLES_PER_BRANCH = 96, ITERATIONS = 6 };

/* A range of `order` that is to become `wanted` clusters. */
struct range {
    uint32_t start, count, wanted;
};

struct splitter {
    const struct kmeans *job;
    const struct ann_kernels *kernels;
    size_t width;
    uint32_t *order, *sorted; /* Point numbers. They are shuffled, so a prefix is a sample. */
    float *centers, *sums;
    uint32_t center_count;
    uint32_t sizes[BRANCHES];
};

/* The centroids of normalized points get length 1. Otherwise the widest clusters would be nearest
 * to all points. */
static void set_mean(const struct ann_space *space, const float *sum, uint32_t count, float *mean)
{
    float divisor = (float)count;
    if (ann_space_is_normalized(space))
        divisor = fmaxf(sqrtf(ann_kernels()->dot(sum, sum, space->width)), 1e-6f);
    for (size_t i = 0; i < space->width; i++)
        mean[i] = sum[i] / divisor;
}

static uint32_t find_center(const struct splitter *s, const float *point, float *distance)
{
    uint32_t nearest = 0;
    *distance = INFINITY;
    for (uint32_t i = 0; i < s->center_count; i++) {
        float candidate = s->kernels->l2_squared(point, s->centers + i * s->width, s->width);
        if (candidate < *distance) {
            *distance = candidate;
            nearest = i;
        }
    }
    return nearest;
}

/* The first centers are random distinct points, so dense regions get more of them. */
static void choose_centers(struct splitter *s, struct range range, uint32_t branches)
{
    s->center_count = 0;
    for (uint32_t i = 0; i < range.count && s->center_count < branches; i++) {
        const float *point = kmeans_point(s->job, s->order[range.start + i]);
        float distance;
        find_center(s, point, &distance);
        if (distance > 0)
            memcpy(s->centers + s->center_count++ * s->width, point, s->width * sizeof *point);
        if (kmeans_tick(s->job, s->center_count))
            return;
    }
}

/* Assigns points to the centers, and then moves the centers. Returns false if it was stopped. */
static bool iterate(struct splitter *s, const uint32_t *members, uint32_t count)
{
    memset(s->sums, 0, s->center_count * s->width * sizeof *s->sums);
    memset(s->sizes, 0, sizeof s->sizes);
    for (uint32_t i = 0; i < count; i++) {
        const float *point = kmeans_point(s->job, members[i]);
        float distance;
        uint32_t center = find_center(s, point, &distance);
        s->job->assignments[members[i]] = center;
        s->sizes[center]++;
        s->kernels->add_scaled(s->sums + center * s->width, point, 1, s->width);
        if (kmeans_tick(s->job, s->center_count))
            return false;
    }
    for (uint32_t i = 0; i < s->center_count; i++)
        if (s->sizes[i])
            set_mean(s->job->space, s->sums + i * s->width, s->sizes[i], s->centers + i * s->width);
    return true;
}

/* Gives each further cluster to the part whose clusters are largest. */
static void share_clusters(struct range *parts, uint32_t part_count, uint32_t wanted)
{
    for (uint32_t given = part_count; given < wanted; given++) {
        struct range *neediest = parts;
        for (struct range *part = parts + 1; part < parts + part_count; part++)
            if ((uint64_t)part->count * neediest->wanted > (uint64_t)neediest->count * part->wanted)
                neediest = part;
        neediest->wanted++;
    }
}

/* Returns the number of parts, which is at most range.wanted. Below 2, the range was not split. */
static uint32_t split_range(struct splitter *s, struct range range, struct range *parts)
{
    /* A part with a quota of several clusters can make up for an uneven split. */
    uint32_t branches = range.wanted / 4 < 2 ? 2 : range.wanted / 4;
    choose_centers(s, range, branches < BRANCHES ? branches : BRANCHES);
    if (s->center_count < 2)
        return 0;
    uint32_t *members = s->order + range.start, samples = s->center_count * SAMPLES_PER_BRANCH;
    for (int i = 1; i <= ITERATIONS; i++)
        if (!iterate(s, members, i < ITERATIONS && samples < range.count ? samples : range.count))
            return 0;

    uint32_t ends[BRANCHES] = {0}, part_count = 0;
    for (uint32_t i = 0, at = 0; i < s->center_count; at += s->sizes[i++]) {
        ends[i] = at;
        if (s->sizes[i])
            parts[part_count++] = (struct range){range.start + at, s->sizes[i], 1};
    }
    for (uint32_t i = 0; i < range.count; i++)
        s->sorted[ends[s->job->assignments[members[i]]]++] = members[i];
    memcpy(members, s->sorted, range.count * sizeof *members);
    share_clusters(parts, part_count, range.wanted);
    return part_count;
}

static uint32_t *shuffle_numbers(uint32_t count, uint64_t seed)
{
    uint32_t *numbers = mem_zalloc(count, sizeof *numbers);
    struct prng random;
    prng_init(&random, seed);
    for (uint32_t i = 0; i < count; i++) {
        uint64_t other = prng_below(&random, i + 1);
        numbers[i] = numbers[other];
        numbers[other] = i;
    }
    return numbers;
}

uint32_t kmeans_split(const struct kmeans *job, uint32_t wanted)
{
    assert(job->count > 0 && wanted > 0);
    size_t width = job->space->width;
    struct splitter s = {.job = job,
                         .kernels = ann_kernels(),
                         .width = width,
                         .order = shuffle_numbers(job->count, job->space->seed),
                         .sorted = mem_zalloc(job->count, sizeof(uint32_t)),
                         .centers = mem_zalloc(BRANCHES * width, sizeof(float)),
                         .sums = mem_zalloc(BRANCHES * width, sizeof(float))};
    /* Each pending range has a quota of at least one cluster, which bounds their number. */
    struct range *pending = mem_zalloc(wanted, sizeof *pending);
    pending[0] = (struct range){0, job->count, wanted};
    uint32_t pending_count = 1, cluster_count = 0;
    while (pending_count > 0) {
        struct range range = pending[--pending_count];
        uint32_t parts = range.wanted > 1 ? split_range(&s, range, pending + pending_count) : 0;
        if (parts > 1) {
            pending_count += parts;
            continue;
        }
        for (uint32_t i = 0; i < range.count; i++)
            job->assignments[s.order[range.start + i]] = cluster_count;
        cluster_count++;
    }
    free(pending);
    free(s.order);
    free(s.sorted);
    free(s.centers);
    free(s.sums);
    return kmeans_update_centroids(job, cluster_count);
}

uint32_t kmeans_update_centroids(const struct kmeans *job, uint32_t cluster_count)
{
    const struct ann_kernels *kernels = ann_kernels();
    size_t width = job->space->width;
    struct {
        uint32_t size, new_number;
    } *clusters = mem_zalloc(cluster_count, sizeof *clusters);
    memset(job->centroids, 0, cluster_count * width * sizeof *job->centroids);
    for (uint32_t i = 0; i < job->count; i++) {
        uint32_t cluster = job->assignments[i];
        clusters[cluster].size++;
        if (!kmeans_tick(job, 2))
            kernels->add_scaled(job->centroids + cluster * width, kmeans_point(job, i), 1, width);
    }
    uint32_t kept = 0;
    for (uint32_t i = 0; i < cluster_count; i++) {
        if (clusters[i].size == 0)
            continue;
        set_mean(job->space, job->centroids + i * width, clusters[i].size,
                 job->centroids + kept * width);
        clusters[i].new_number = kept++;
        kmeans_tick(job, 4);
    }
    for (uint32_t i = 0; i < job->count; i++)
        job->assignments[i] = clusters[job->assignments[i]].new_number;
    free(clusters);
    return kept;
}
