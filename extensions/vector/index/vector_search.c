/* vector_search.c: reads and ranks the entries of a vector index. */
#include "extensions/vector/index/vector_search.h"

#include <math.h>
#include <stdlib.h>

#include "base/mem.h"
#include "base/runtime/compute.h"
#include "base/sort.h"
#include "extensions/vector/ann/distance.h"

enum {
    SCAN_PARTITIONS_MAX = 128,
    LATE_ONE_IN = 40,
    KEPT_PER_AIM = 8,
    KEPT_PER_AIM_MIN = 2,
};
/* A true score is assumed to be at most this many standard errors below its estimate. */
static const float errors_max = 2;

struct kept_entry {
    struct bytes_view row_key;
    float score_min;
    uint32_t partition_rank;
};

/* An element of a heap with the largest key on top. */
struct ranked_item {
    float key;
    uint32_t position; /* In the directory, or among the kept entries. */
};

static void push(struct ranked_item *heap, uint32_t *count, struct ranked_item item)
{
    uint32_t at = (*count)++;
    for (; at && heap[(at - 1) / 2].key < item.key; at = (at - 1) / 2)
        heap[at] = heap[(at - 1) / 2];
    heap[at] = item;
}

static void replace_top(struct ranked_item *heap, uint32_t count, struct ranked_item item)
{
    uint32_t at = 0;
    for (uint32_t child = 1; child < count; at = child, child = 2 * at + 1) {
        child += child + 1 < count && heap[child + 1].key > heap[child].key;
        if (heap[child].key <= item.key)
            break;
        heap[at] = heap[child];
    }
    heap[at] = item;
}

/* Moves the top to the place that the heap gives up, and returns it. */
static struct ranked_item pop(struct ranked_item *heap, uint32_t *count)
{
    struct ranked_item top = *heap;
    --*count;
    replace_top(heap, *count, heap[*count]);
    return heap[*count] = top;
}

static int compare_descending(const void *a, const void *b, void *ctx)
{
    const struct ranked_item *x = a, *y = b;
    return (x->key < y->key) - (x->key > y->key);
}

/* ---- choosing partitions ---- */

int vector_search_open(struct vector_search *s, struct err *err)
{
    hashmap_init(&s->taken);
    if (vector_directory_get(&s->index, &s->read, &s->directory, err))
        return err->code;
    const struct vector_directory *d = s->directory;
    s->partitions = arena_alloc(s->arena, d->count * sizeof *s->partitions);
    for (uint32_t i = 0; i < d->count; i++) {
        float key = i < d->ranked_count
                        ? -ann_space_score(&d->space, s->query, vector_directory_centroid(d, i))
                        : INFINITY;
        push(s->partitions, &s->unread_count, (struct ranked_item){key, i});
        if (i % 256 == 255 && compute_check(d->space.width / 4, err))
            return err->code;
    }
    return 0;
}

void vector_search_close(struct vector_search *s)
{
    vector_directory_unref(s->directory);
    hashmap_done(&s->taken);
    *s = (struct vector_search){0};
}

bool vector_search_aim(struct vector_search *s, uint32_t count)
{
    size_t kept = (size_t)KEPT_PER_AIM * count;
    if (s->kept_count < s->aim)
        return false;
    s->aim = count;
    if (KEPT_PER_AIM_MIN * count <= s->kept_max)
        return true;
    if (!mem_has_room(s->arena->account, 2 * kept * (sizeof *s->best + sizeof *s->entries)))
        return false;
    s->best = arena_alloc(s->arena, kept * sizeof *s->best);
    s->entries = arena_alloc(s->arena, kept * sizeof *s->entries);
    s->kept_max = (uint32_t)kept;
    s->kept_count = 0;
    while (s->unread_count < s->directory->count)
        push(s->partitions, &s->unread_count, s->partitions[s->unread_count]);
    return true;
}

/* Returns the entry with this rank, while the heap is sorted. */
static const struct kept_entry *entry_at(const struct vector_search *s, uint32_t rank)
{
    return &s->entries[s->best[s->kept_count - 1 - rank].position];
}

/* Returns the number of first partitions that contain almost all of the best `count` entries. */
static uint32_t count_useful_partitions(const struct vector_search *s, uint32_t count)
{
    uint32_t useful = s->directory->count - s->unread_count, late = 0;
    if (s->kept_count >= count) {
        uint32_t *counts = mem_zalloc(useful + 1, sizeof *counts);
        for (uint32_t i = 0; i < count; i++)
            counts[entry_at(s, i)->partition_rank]++;
        for (; useful && late + counts[useful - 1] <= s->aim / LATE_ONE_IN; useful--)
            late += counts[useful - 1];
        free(counts);
    }
    uint32_t unranked = s->directory->count - s->directory->ranked_count;
    return useful > unranked ? useful : unranked + 1;
}

uint32_t vector_search_lacks(struct vector_search *s)
{
    /* The shortcut divides the default patience by 8, and fades as the patience grows. */
    enum { SHORTCUT_END = 320, SHORT_PATIENCE_MIN = 3, STEP_SHARE = 4, SCATTERED_FROM = 20 };
    const struct vector_directory *d = s->directory;
    double read = d->count - s->unread_count;
    /* A centroid says less about inner products than about distances. */
    double patience = s->patience * (d->space.metric == ANN_INNER_PRODUCT ? 1.5 : 1);
    sort_stable(s->best, s->kept_count, sizeof *s->best, compare_descending, NULL, compute_over);
    double useful = count_useful_partitions(s, s->aim);
    /* Sets that share only a rare element can be in any partition. */
    bool is_scattered = d->space.is_sparse || d->space.metric == ANN_JACCARD;
    double wanted = useful + patience * (is_scattered ? fmax(useful / SCATTERED_FROM, 1) : 1);
    if (s->kept_max == KEPT_PER_AIM * s->aim) {
        double soon = count_useful_partitions(s, s->kept_max) +
                      fmax(patience * patience / SHORTCUT_END, SHORT_PATIENCE_MIN);
        wanted = fmin(wanted, soon > read ? fmax(soon, read + read / STEP_SHARE) : soon);
    }
    wanted = fmax(wanted, d->count - d->ranked_count + s->share_min * d->ranked_count);
    return (uint32_t)fmax(ceil(fmin(wanted, d->count)) - read, 0);
}

/* ---- reading entries ---- */

struct scanned_partition {
    uint32_t number, rank;
    struct ann_probe probe;
    float lengths; /* In a sweep, the argument of ann_probe_bound. */
};

static int compare_numbers(const void *a, const void *b, void *ctx)
{
    const struct scanned_partition *x = a, *y = b;
    return (x->number > y->number) - (x->number < y->number);
}

static float measure_length(const struct vector_search *s, const float *point)
{
    return sqrtf(distance_dot(point, point, s->index.space.width));
}

static struct scanned_partition *take_partitions(struct vector_search *s,
                                                 struct vector_sweep *sweep, uint32_t count,
                                                 struct arena *arena)
{
    const struct vector_directory *d = s->directory;
    struct scanned_partition *out = arena_array(arena, struct scanned_partition, count);
    for (uint32_t i = 0; i < count; i++) {
        out[i].rank = d->count - s->unread_count;
        uint32_t position =
            sweep ? sweep->position++ : pop(s->partitions, &s->unread_count).position;
        const float *centroid = vector_directory_centroid(d, position);
        if (sweep)
            out[i].lengths = measure_length(s, s->query) + measure_length(s, centroid);
        out[i].number = d->partitions[position].number;
        if (i && d->space.is_sparse)
            out[i].probe = out[0].probe;
        else
            ann_probe_init(&out[i].probe, &d->space, s->query, centroid,
                           arena_alloc(arena, ann_probe_scratch_bytes(&d->space)));
        compute_tick(d->space.width / 128);
    }
    sort_stable(out, count, sizeof *out, compare_numbers, NULL, NULL);
    return out;
}

static void take_key(struct vector_search *s, const struct bytes_view *key, struct buf *spans)
{
    if (hashmap_get(&s->taken, view_data(key), key->len))
        return;
    struct kv_span span = {.start = arena_memdup(s->arena, view_data(key), key->len),
                           .start_len = key->len,
                           .point = true};
    hashmap_put(&s->taken, span.start, span.start_len, s);
    buf_put(spans, &span, sizeof span);
}

static void keep_entry(struct vector_search *s, const struct bytes_view *row_key,
                       struct ann_estimate e, uint32_t partition_rank)
{
    bool is_full = s->kept_count == s->kept_max;
    struct ranked_item item = {e.score, is_full ? s->best->position : s->kept_count};
    s->entries[item.position] =
        (struct kept_entry){view_copy(s->arena, view_data(row_key), row_key->len),
                            e.score - errors_max * e.error, partition_rank};
    if (is_full)
        replace_top(s->best, s->kept_count, item);
    else
        push(s->best, &s->kept_count, item);
}

/* Scoring is faster than memory, and the next codes usually follow this one. */
static void prefetch_after(const uint8_t *code, size_t size)
{
    enum { LINE_BYTES = 64, AHEAD_BYTES = 2048 };
    for (size_t at = 0; at < size; at += LINE_BYTES)
        __builtin_prefetch(code + AHEAD_BYTES + at);
}

/* The batch has the row key, the code and the position in `partitions`. */
static int score_batch(struct vector_search *s, const struct vector_sweep *sweep,
                       const struct scanned_partition *partitions, struct batch *b, struct err *err)
{
    uint32_t count = batch_count(b);
    const struct ann_space *space = &s->index.space;
    size_t code_bytes = ann_code_bytes_max(space), total_bytes = 0;
    bool is_one_partition = b->cols[2].form == VEC_CONST;
    for (uint32_t c = 0; c < b->n_cols - is_one_partition; c++)
        vec_flatten(&b->cols[c], b->sel, b->n_sel, b->arena);
    const struct bytes_view *keys = b->cols[0].data, *codes = b->cols[1].data;
    const int32_t *positions = b->cols[2].data;
    for (uint32_t i = 0; i < count; i++) {
        uint32_t row = batch_row(b, i);
        if (vec_is_null(&b->cols[1], row) ||
            (space->is_sparse ? !ann_code_has_size(space, view_data(&codes[row]), codes[row].len)
                              : codes[row].len != code_bytes))
            return vector_layout_fail(&s->index, "entry", err);
        const struct scanned_partition *partition =
            &partitions[positions[is_one_partition ? 0 : row]];
        prefetch_after(view_data(&codes[row]), codes[row].len);
        total_bytes += codes[row].len;
        if (sweep) {
            if (!(ann_probe_bound(&partition->probe, space, view_data(&codes[row]),
                                  partition->lengths) > sweep->score))
                take_key(s, &keys[row], sweep->spans);
            continue;
        }
        struct ann_estimate e = ann_probe_estimate(&partition->probe, view_data(&codes[row]));
        if (s->kept_count < s->kept_max || e.score < s->best->key)
            keep_entry(s, &keys[row], e, partition->rank);
    }
    s->entries_read += count;
    return compute_check(COMPUTE_BYTES(total_bytes / 4), err);
}

/* `sweep` may be NULL. */
static int scan_partitions(struct vector_search *s, struct vector_sweep *sweep, uint32_t count,
                           double entries_max, bool *is_full, struct err *err)
{
    static const uint32_t columns[] = {VECTOR_COLUMN_ROW_KEY, VECTOR_COLUMN_PAYLOAD};
    struct arena arena;
    arena_init(&arena, s->arena->account);
    count = count < SCAN_PARTITIONS_MAX ? count : SCAN_PARTITIONS_MAX;
    const struct scanned_partition *partitions = take_partitions(s, sweep, count, &arena);
    struct kv_span *spans = arena_array(&arena, struct kv_span, count);
    for (uint32_t i = 0; i < count; i++) {
        spans[i] = vector_layout_span(VECTOR_ENTRY, partitions[i].number, partitions[i].number + 1,
                                      &arena);
        spans[i].is_hot = true;
    }
    struct kv_scan_spec spec = {.schema = s->index.schema,
                                .column_ids = columns,
                                .n_columns = 2,
                                .spans = spans,
                                .n_spans = count,
                                .with_span = true};
    struct kv_scan *scan = NULL;
    int rc = kv_scan_open(s->index.task, s->index.kv, s->index.txn, &s->read, &spec, &scan, err);
    for (*is_full = false; !rc && !*is_full;) {
        struct batch *b = NULL;
        rc = kv_scan_next(s->index.task, scan, BATCH_ROWS, &b, err);
        if (rc || !b)
            break;
        rc = score_batch(s, sweep, partitions, b, err);
        batch_destroy(b);
        double rows_cost = sweep ? sweep->row_cost * (double)sweep->spans->len / sizeof *spans : 0;
        *is_full = (double)s->entries_read + rows_cost > entries_max ||
                   !mem_has_room(arena.account, s->arena->total_bytes);
    }
    if (scan) {
        kv_scan_stats_get(scan, &s->stats);
        kv_scan_close(s->index.task, scan);
    }
    arena_done(&arena);
    return rc;
}

int vector_search_read(struct vector_search *s, uint32_t count, uint64_t entries_max, bool *is_full,
                       struct err *err)
{
    return scan_partitions(s, NULL, count, (double)entries_max, is_full, err);
}

int vector_search_sweep(struct vector_search *s, struct vector_sweep *sweep, bool *is_full,
                        struct err *err)
{
    return scan_partitions(s, sweep, s->directory->count - sweep->position, sweep->entries_max,
                           is_full, err);
}

/* ---- taking row keys ---- */

void vector_search_take_best(struct vector_search *s, struct buf *spans)
{
    for (uint32_t i = 0; i < s->aim && i < s->kept_count && !compute_over(1); i++)
        take_key(s, &entry_at(s, i)->row_key, spans);
}

void vector_search_take_rivals(struct vector_search *s, float score, struct buf *spans)
{
    for (uint32_t i = s->aim; i < s->kept_count && !compute_byte(i); i++)
        if (entry_at(s, i)->score_min < score)
            take_key(s, &entry_at(s, i)->row_key, spans);
}

bool vector_search_is_crowded(const struct vector_search *s, float score)
{
    const float rounding = 1e-6F; /* Equal vectors need not be told apart. */
    if (s->kept_count < s->kept_max || (score <= 0 && s->index.space.metric != ANN_INNER_PRODUCT))
        return false;
    float rival = fmaxf(score, s->best[s->kept_count - 1].key);
    return entry_at(s, s->kept_count - 1)->score_min < rival - rounding * fabsf(rival);
}
