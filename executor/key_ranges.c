/* key_ranges.c: groups nearby integer keys into ranges and filters the rows read for them. */
#include "executor/key_ranges.h"

#include "base/buf.h"
#include "base/config/optimization.h"
#include "base/runtime/compute.h"
#include "base/sort.h"

/* GAP_MAX is the largest distance between consecutive keys of a run. RUN_MEAN is the average number
 * of keys per run and tablet below which ranges are not used. A request holds either points or
 * ranges, so an isolated key also becomes a range and is sent to every tablet. */
enum { GAP_MAX = 8, RUN_MEAN = 4 };

struct near_run {
    uint64_t first;
    /* Indexed by key - first. Holds the lookup's position in the request, or -1 if the key was not
     * requested. */
    int32_t *points;
};

struct point {
    uint64_t key;
    uint32_t ordinal;
};

static int compare_points(const void *a, const void *b, void *ctx)
{
    const struct point *x = a, *y = b;
    return (x->key > y->key) - (x->key < y->key);
}

/* Returns the keys of the point lookups in sorted order. Returns NULL if a span is not a point
 * lookup of the given width, if few keys are close to others, or if a key occurs twice. */
static struct point *read_points(const struct kv_scan_spec *spec, uint32_t width,
                                 struct arena *arena)
{
    uint32_t n = spec->n_spans, n_near = 0;
    struct point *points = arena_alloc(arena, n * sizeof *points);
    uint64_t least = UINT64_MAX, most = 0;
    for (uint32_t i = 0; i < n; i++) {
        const struct kv_span *span = &spec->spans[i];
        if (!span->point || span->start_len != 1 + width)
            return NULL;
        uint64_t key = width == 4 ? load_be32(span->start + 1) : load_be64(span->start + 1);
        points[i] = (struct point){key, i};
        n_near += i && key - points[i - 1].key + GAP_MAX <= 2 * GAP_MAX;
        least = key < least ? key : least;
        most = key > most ? key : most;
    }
    if (n_near < n / 2 && (most - least) / n > GAP_MAX / 2)
        return NULL;
    sort_stable(points, n, sizeof *points, compare_points, NULL, NULL);
    compute_tick(n / 8);
    for (uint32_t i = 1; i < n; i++)
        if (points[i].key == points[i - 1].key)
            return NULL;
    return points;
}

static void make_run(const struct kv_span *asked, const struct point *points, uint32_t n,
                     struct kv_span *span, struct near_run *run, struct arena *arena)
{
    const struct kv_span *last = &asked[points[n - 1].ordinal];
    *span = asked[points->ordinal];
    *run = (struct near_run){.first = points->key};
    uint8_t *end = arena_zalloc(arena, last->start_len + 1);
    size_t bytes = (points[n - 1].key - run->first + 1) * sizeof *run->points;
    span->end = memcpy(end, last->start, last->start_len);
    span->end_len = last->start_len + 1;
    span->point = false;
    run->points = memset(arena_alloc(arena, bytes), 0xff, bytes);
    for (uint32_t i = 0; i < n; i++)
        run->points[points[i].key - run->first] = (int32_t)points[i].ordinal;
}

static void add_key_column(struct key_ranges *near, uint32_t id, struct arena *arena)
{
    uint32_t n = near->n_columns = near->spec.n_columns;
    uint32_t *ids = arena_array(arena, uint32_t, n + 1);
    near->key_column = n;
    ids[n] = id;
    for (uint32_t i = 0; i < n; i++) {
        ids[i] = near->spec.column_ids[i];
        near->key_column = ids[i] == id ? i : near->key_column;
    }
    near->spec.column_ids = ids;
    near->spec.n_columns += near->key_column == n;
}

bool key_ranges_init(struct key_ranges *near, const struct kv_scan_spec *points,
                     struct arena *arena)
{
    const struct kv_schema *schema = points->schema;
    const struct kv_column *key = &schema->columns[schema->key->column];
    uint32_t n = points->n_spans, n_runs = 0;
    if (n < OPTIMIZATION(key_range_lookup_keys) || schema->n_key != 1 ||
        (key->kind != PHYS_INT32 && key->kind != PHYS_INT64))
        return false;
    const struct point *sorted = read_points(points, phys_width[key->kind], arena);
    if (!sorted)
        return false;
    struct kv_span *spans = arena_alloc(arena, n * sizeof *spans);
    uint64_t sign = (uint64_t)1 << (8 * phys_width[key->kind] - 1);
    *near = (struct key_ranges){.spec = *points,
                                .runs = arena_alloc(arena, n * sizeof *near->runs),
                                .flip = schema->key->desc ? sign - 1 : sign};
    for (uint32_t from = 0, to; from < n; from = to, n_runs++) {
        for (to = from + 1; to < n && sorted[to].key - sorted[to - 1].key <= GAP_MAX;)
            to++;
        make_run(points->spans, sorted + from, to - from, &spans[n_runs], &near->runs[n_runs],
                 arena);
    }
    near->with_span = points->with_span;
    near->spec.with_span = true;
    near->spec.spans = spans;
    near->spec.n_spans = n_runs;
    add_key_column(near, key->id, arena);
    return OPTIMIZATION_CHOOSES(key_range_lookup,
                                (uint64_t)n_runs * RUN_MEAN * schema->n_shards <= n);
}

void key_ranges_filter_batch(const struct key_ranges *near, struct batch *b)
{
    struct vec *keys = &b->cols[near->key_column], *spans = &b->cols[b->n_cols - 1], ordinals;
    uint32_t live = batch_count(b), n = 0;
    uint16_t *sel = arena_alloc(b->arena, (live + 1) * sizeof *sel);
    vec_flatten(keys, b->sel, b->n_sel, b->arena);
    vec_flatten(spans, b->sel, b->n_sel, b->arena);
    vec_alloc(&ordinals, PHYS_INT32, b->n_rows, b->arena);
    for (uint32_t i = 0; i < live; i++) {
        uint32_t row = batch_row(b, i);
        const struct near_run *run = &near->runs[((const int32_t *)spans->data)[row]];
        uint64_t key = keys->kind == PHYS_INT32 ? ((const uint32_t *)keys->data)[row]
                                                : ((const uint64_t *)keys->data)[row];
        int32_t point = run->points[(key ^ near->flip) - run->first];
        ((int32_t *)ordinals.data)[row] = point;
        sel[n] = (uint16_t)row;
        n += point >= 0;
    }
    *spans = ordinals;
    b->sel = sel;
    b->n_sel = n;
    b->n_cols -= !near->with_span;
    if (near->key_column < near->n_columns)
        return;
    b->n_cols--;
    memmove(keys, keys + 1, (b->n_cols - near->key_column) * sizeof *keys);
}
