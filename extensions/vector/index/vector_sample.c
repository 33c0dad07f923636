/* vector_sample.c: reservoir sampling and clustering of points. */
#include "extensions/vector/index/vector_sample.h"

#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/runtime/compute.h"
#include "extensions/vector/ann/ann_cluster.h"

enum { POINTS_MIN = 16, CLUSTER_POINTS_MIN = 6, CLUSTER_POINTS_MAX = 64, EXTRA_POINTS = 256 };

static size_t point_bytes(const struct vector_sample *sample)
{
    return sample->space.width * sizeof(float);
}

void vector_sample_init(struct vector_sample *sample, const struct ann_space *space,
                        struct mem_account *account)
{
    uint64_t room = mem_room(account) / 2, limit = (uint64_t)OPTIMIZATION(vector_sample_bytes);
    *sample = (struct vector_sample){.space = *space, .account = account};
    sample->count_max =
        (uint32_t)((room < limit ? room : limit) / point_bytes(sample)) + POINTS_MIN;
    prng_init(&sample->random, 1);
}

void vector_sample_done(struct vector_sample *sample)
{
    mem_release(sample->account, sample->capacity * point_bytes(sample));
    free(sample->points);
    sample->points = NULL;
    sample->capacity = 0;
}

/* A large array gets its full size at once, so that it is never copied, but its pages are charged
 * as they come into use. If other statements have taken the memory, the sample stays smaller. */
static void grow(struct vector_sample *sample)
{
    enum { LARGE_BYTES = 8 << 20 };
    bool was_large = sample->capacity * point_bytes(sample) > LARGE_BYTES;
    if (!sample->points) {
        mem_charge_always(sample->account, POINTS_MIN * point_bytes(sample));
    } else if (!mem_charge(sample->account, POINTS_MIN * point_bytes(sample))) {
        sample->count_max = sample->capacity;
        return;
    }
    sample->capacity += POINTS_MIN;
    bool is_large = sample->capacity * point_bytes(sample) > LARGE_BYTES;
    size_t count = is_large ? sample->count_max + POINTS_MIN : sample->capacity;
    if (!was_large)
        sample->points = mem_resize(sample->points, count * point_bytes(sample));
}

int vector_sample_add(void *arg, const struct bytes_view *row_key, const float *point,
                      struct err *err)
{
    struct vector_sample *sample = arg;
    size_t width = sample->space.width;
    uint64_t at = prng_below(&sample->random, ++sample->seen_count);
    if (sample->count == sample->capacity && sample->count < sample->count_max)
        grow(sample);
    if (sample->count < sample->count_max)
        memmove(sample->points + width * sample->count++, sample->points + width * at,
                point_bytes(sample));
    if (at < sample->count)
        memcpy(sample->points + width * at, point, point_bytes(sample));
    return 0;
}

static uint64_t count_partitions(uint64_t population)
{
    uint64_t size = (uint64_t)OPTIMIZATION(vector_partition_rows);
    return population < 2 * size ? 2 : (population + size / 2) / size;
}

uint32_t vector_sample_useful_count(const struct vector_sample *sample, uint64_t population)
{
    uint64_t count = count_partitions(population) * CLUSTER_POINTS_MAX + EXTRA_POINTS;
    return count < sample->count_max ? (uint32_t)count : sample->count_max;
}

int vector_sample_cluster(const struct vector_sample *sample, uint64_t population,
                          struct arena *arena, struct vector_clusters *out, struct err *err)
{
    uint32_t useful = vector_sample_useful_count(sample, population);
    uint32_t count = sample->count < useful ? sample->count : useful;
    uint32_t wanted = count / CLUSTER_POINTS_MIN + 1;
    if (wanted > count_partitions(population))
        wanted = (uint32_t)count_partitions(population);
    uint32_t *assignments = arena_array(arena, uint32_t, count);
    out->centroids = arena_alloc(arena, wanted * point_bytes(sample));
    out->sizes = arena_array(arena, uint64_t, wanted);
    out->count = ann_cluster(&sample->space, sample->points, count, wanted, compute_over,
                             out->centroids, assignments);
    for (uint32_t i = 0; i < count; i++)
        out->sizes[assignments[i]]++;
    for (uint32_t c = 0; c < out->count; c++)
        out->sizes[c] = out->sizes[c] * population / count;
    return compute_check(0, err);
}
