/* vector_build.c: trains the centroids of a new vector index, and encodes its entries. */
#include "extensions/vector/index/vector_build.h"

#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/runtime/compute.h"
#include "extensions/vector/ann/ann_cluster.h"
#include "extensions/vector/index/vector_sample.h"

enum { OUTPUT_BYTES = 256 * 1024, ENOUGH_CLUSTER_POINTS = 32 };
enum pass { SAMPLING, REFINING, ENCODING };

struct vector_build {
    struct vector_index index;
    vector_build_output_fn *output;
    void *arg;
    enum pass pass;
    struct arena arena, output_arena;
    struct vector_sample sample;
    struct vector_clusters clusters; /* Its sizes count the points of the current pass. */
    struct ann_router *router;       /* It is NULL if the initial partition takes all entries. */
    float *means, *origin;
    void *scratch;
    struct vector_rows rows;
};

struct vector_build *vector_build_create(const struct vector_index *index,
                                         struct mem_account *account,
                                         vector_build_output_fn *output, void *arg)
{
    struct vector_build *b = mem_alloc(sizeof *b);
    *b = (struct vector_build){.index = *index, .output = output, .arg = arg};
    arena_init(&b->arena, account);
    arena_init(&b->output_arena, account);
    vector_sample_init(&b->sample, &index->space, account);
    b->origin = arena_array(&b->arena, float, index->space.width);
    b->scratch = arena_alloc(&b->arena, index->space.width);
    b->rows = vector_rows_make(&b->output_arena);
    return b;
}

void vector_build_destroy(struct vector_build *build)
{
    if (!build)
        return;
    if (build->router)
        ann_router_destroy(build->router);
    vector_sample_done(&build->sample);
    arena_done(&build->output_arena);
    arena_done(&build->arena);
    free(build);
}

bool vector_build_is_training(const struct vector_build *build)
{
    return build->pass != ENCODING;
}

static int flush(struct vector_build *b, struct err *err)
{
    for (uint32_t first = 0; first < b->rows.keys.n; first += BATCH_ROWS) {
        struct kv_write write = vector_rows_slice(&b->rows, b->index.schema, first);
        if (b->output(b->index.task, b->arg, &write, err))
            return err->code;
    }
    arena_reset(&b->output_arena);
    b->rows = vector_rows_make(&b->output_arena);
    return 0;
}

static int flush_if_full(struct vector_build *b, struct err *err)
{
    return b->rows.keys.n * b->index.space.width >= OUTPUT_BYTES ? flush(b, err) : 0;
}

int vector_build_add(void *arg, const struct bytes_view *row_key, const float *point,
                     struct err *err)
{
    struct vector_build *b = arg;
    size_t width = b->index.space.width;
    uint32_t c = 0;
    if (b->pass == SAMPLING)
        return vector_sample_add(&b->sample, row_key, point, err);
    if (b->router) {
        c = ann_router_find(b->router, point, b->scratch);
        b->clusters.sizes[c]++;
        compute_tick(ann_router_work(b->router));
    }
    if (b->pass == REFINING) {
        float *mean = b->means + c * width, weight = 1 / (float)b->clusters.sizes[c];
        for (size_t i = 0; i < width; i++)
            mean[i] += (point[i] - mean[i]) * weight;
        return 0;
    }
    uint32_t number = b->router ? VECTOR_FIRST_TRAINED + c : VECTOR_INITIAL;
    vector_rows_add_entry(&b->rows, &b->index.space, number,
                          b->router ? b->clusters.centroids + c * width : b->origin, row_key,
                          point);
    vector_rows_add_locator(&b->rows, number, row_key);
    return flush_if_full(b, err);
}

static int begin_routing(struct vector_build *b, struct err *err)
{
    const struct vector_clusters *c = &b->clusters;
    if (b->router)
        ann_router_destroy(b->router);
    bool is_bulk = c->count >= OPTIMIZATION(vector_bulk_router_partitions);
    b->router = ann_router_create(&b->index.space, c->centroids, c->count, is_bulk, compute_over);
    memset(c->sizes, 0, c->count * sizeof *c->sizes);
    return compute_check(0, err);
}

static int end_sampling(struct vector_build *b, struct err *err)
{
    const struct vector_sample *s = &b->sample;
    bool is_small = s->seen_count <= (uint64_t)OPTIMIZATION(vector_partition_rows);
    int rc = is_small ? 0 : vector_sample_cluster(s, s->seen_count, &b->arena, &b->clusters, err);
    vector_sample_done(&b->sample);
    if (rc || is_small)
        return rc;
    if (s->count < s->seen_count && s->count < b->clusters.count * ENOUGH_CLUSTER_POINTS) {
        size_t bytes = sizeof(float) * b->clusters.count * b->index.space.width;
        b->means = arena_alloc(&b->arena, bytes);
        compute_copy(b->means, b->clusters.centroids, bytes);
        b->pass = REFINING;
    }
    return begin_routing(b, err);
}

/* The planned sizes leave maintenance nothing to do, except for partitions that are far too
 * large. */
static int add_directory(struct vector_build *b, struct err *err)
{
    const struct vector_clusters *c = &b->clusters;
    uint64_t size_max = 4 * (uint64_t)OPTIMIZATION(vector_partition_rows);
    for (uint32_t i = 0; i < c->count; i++) {
        if (!c->sizes[i] && i)
            continue;
        uint32_t number = VECTOR_FIRST_TRAINED + i;
        vector_rows_add_partition(&b->rows, number, VECTOR_ACTIVE,
                                  c->sizes[i] < size_max ? c->sizes[i] : size_max);
        vector_rows_add_centroid(&b->rows, &b->index.space, number,
                                 c->centroids + (size_t)i * b->index.space.width);
        if (flush_if_full(b, err))
            return err->code;
    }
    if (c->count) {
        vector_rows_add_partition(&b->rows, VECTOR_INITIAL, VECTOR_CLOSED, 0);
        vector_rows_add_header(&b->rows, b->index.task, VECTOR_FIRST_TRAINED + c->count);
    }
    return flush(b, err);
}

int vector_build_end_pass(struct vector_build *build, struct err *err)
{
    enum pass ended = build->pass;
    bool computes = compute_open(build->index.task);
    build->pass = ENCODING;
    if (ended == REFINING)
        build->clusters.centroids = build->means;
    int rc = ended == SAMPLING   ? end_sampling(build, err)
             : ended == REFINING ? begin_routing(build, err)
                                 : add_directory(build, err);
    compute_close(build->index.task, computes);
    return rc;
}
