/* vector_search.c: reads and ranks the entries of a vector index. */
#include "executor/vector/vector_search.h"

#include <math.h>
#include <stdlib.h>

#include "base/mem.h"
#include "base/runtime/compute.h"
#include "base/sort.h"

enum {
    SCAN_PARTITIONS_MAX = 128,
    LATE_ONE_IN = 10,
    RIVALS_PER_ENTRY = 4, /* This bounds the work for equal vectors, which are all rivals. */
};
/* A true score is assumed to be at most this many standard errors below its estimate. */
static const float errors_max = 2;

struct entry {
    struct bytes_view row_key;
    float score, score_min;
    uint32_t partition_rank;
    bool is_taken;
};

struct entry_block {
    struct entry_block *next;
    uint32_t count;
    struct entry entries[];
};

/* An element of a heap with the largest key on top. It stands for a partition or an entry. */
struct ranked_item {
    float key;
    uint32_t position;
    struct entry *entry;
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

static inline void keep_if_best(struct ranked_item *heap, uint32_t *count, uint32_t max,
                                struct entry *entry)
{
    if (*count < max)
        push(heap, count, (struct ranked_item){entry->score, .entry = entry});
    else if (entry->score < heap->key)
        replace_top(heap, max, (struct ranked_item){entry->score, .entry = entry});
}

/* ---- choosing partitions ---- */

int vector_search_open(struct vector_search *s, struct err *err)
{
    hashmap_init(&s->taken);
    if (vector_directory_get(&s->index, &s->read, &s->directory, err))
        return err->code;
    const struct vector_directory *d = s->directory;
    s->unread = arena_alloc(s->arena, d->count * sizeof *s->unread);
    for (uint32_t i = 0; i < d->count; i++) {
        float key = i < d->ranked_count
                        ? -ann_space_score(&d->space, s->query, vector_directory_centroid(d, i))
                        : INFINITY;
        push(s->unread, &s->unread_count, (struct ranked_item){key, i});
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

void vector_search_aim(struct vector_search *s, uint32_t count)
{
    s->best = arena_alloc(s->arena, count * sizeof *s->best);
    s->best_max = count;
    s->best_count = 0;
    for (struct entry_block *b = s->blocks; b && !compute_over(b->count / 8); b = b->next)
        for (uint32_t i = 0; i < b->count; i++)
            keep_if_best(s->best, &s->best_count, count, &b->entries[i]);
}

/* Returns the number of first partitions that contain more than nine tenths of the best entries. */
static uint32_t count_useful_partitions(struct vector_search *s)
{
    uint32_t useful = s->partitions_read, late = 0;
    if (s->best_count < s->best_max)
        return useful;
    uint32_t *counts = mem_zalloc(useful + 1, sizeof *counts);
    for (uint32_t i = 0; i < s->best_count; i++)
        counts[s->best[i].entry->partition_rank]++;
    for (; useful && late + counts[useful - 1] < s->best_count / LATE_ONE_IN; useful--)
        late += counts[useful - 1];
    free(counts);
    compute_tick(s->best_count / 16);
    return useful;
}

uint32_t vector_search_lacks(struct vector_search *s)
{
    const struct vector_directory *d = s->directory;
    double unranked = d->count - d->ranked_count;
    double wanted = fmax(count_useful_partitions(s), unranked + 1) + s->patience;
    wanted = fmin(fmax(wanted, unranked + ceil(s->share_min * d->ranked_count)), d->count);
    return (uint32_t)fmax(wanted - s->partitions_read, 0);
}

/* ---- reading entries ---- */

struct scanned_partition {
    uint32_t number, rank;
    struct ann_probe probe;
};

static int compare_numbers(const void *a, const void *b, void *ctx)
{
    const struct scanned_partition *x = a, *y = b;
    return (x->number > y->number) - (x->number < y->number);
}

static struct scanned_partition *take_partitions(struct vector_search *s, uint32_t count,
                                                 struct arena *arena)
{
    const struct vector_directory *d = s->directory;
    struct scanned_partition *out = arena_array(arena, struct scanned_partition, count);
    for (uint32_t i = 0; i < count; i++) {
        uint32_t position = s->unread->position;
        s->unread_count--;
        replace_top(s->unread, s->unread_count, s->unread[s->unread_count]);
        out[i].number = d->partitions[position].number;
        out[i].rank = s->partitions_read++;
        ann_probe_init(&out[i].probe, &d->space, s->query, vector_directory_centroid(d, position),
                       arena_alloc(arena, d->space.width));
        compute_tick(d->space.width / 128);
    }
    sort_stable(out, count, sizeof *out, compare_numbers, NULL, NULL);
    return out;
}

/* The batch has the row key, the code and the position in `partitions`. */
static int score_batch(struct vector_search *s, const struct scanned_partition *partitions,
                       struct batch *b, struct err *err)
{
    uint32_t count = batch_count(b);
    size_t code_bytes = ann_code_bytes(&s->index.space);
    for (uint32_t c = 0; c < b->n_cols; c++)
        vec_flatten(&b->cols[c], b->sel, b->n_sel, b->arena);
    const struct bytes_view *keys = b->cols[0].data, *codes = b->cols[1].data;
    const int32_t *positions = b->cols[2].data;
    struct entry_block *block = arena_alloc(s->arena, sizeof *block + count * sizeof(struct entry));
    for (uint32_t i = 0; i < count; i++) {
        uint32_t row = batch_row(b, i);
        if (vec_is_null(&b->cols[1], row) || codes[row].len != code_bytes)
            return vector_layout_fail(&s->index, "entry", err);
        const struct scanned_partition *partition = &partitions[positions[row]];
        struct ann_estimate e = ann_probe_estimate(&partition->probe, view_data(&codes[row]));
        struct entry *entry = &block->entries[i];
        *entry =
            (struct entry){keys[row], e.score, e.score - errors_max * e.error, partition->rank};
        if (keys[row].len > VIEW_INLINE)
            entry->row_key = view_copy(s->arena, keys[row].ptr, keys[row].len);
        keep_if_best(s->best, &s->best_count, s->best_max, entry);
    }
    block->count = count;
    block->next = s->blocks;
    s->blocks = block;
    s->entry_count += count;
    return compute_check(COMPUTE_BYTES(count * code_bytes / 4), err);
}

static void close_scan(struct vector_search *s, struct kv_scan *scan)
{
    struct kv_scan_stats stats;
    kv_scan_stats_get(scan, &stats);
    s->stats.blocks_read += stats.blocks_read;
    s->stats.blocks_from_disk += stats.blocks_from_disk;
    s->stats.remote_requests += stats.remote_requests;
    s->stats.remote_bytes += stats.remote_bytes;
    kv_scan_close(s->index.task, scan);
}

int vector_search_read(struct vector_search *s, uint32_t count, uint64_t entries_max, bool *is_full,
                       struct err *err)
{
    static const uint32_t columns[] = {VECTOR_COLUMN_ROW_KEY, VECTOR_COLUMN_PAYLOAD};
    struct arena arena;
    arena_init(&arena, s->arena->account);
    count = count < SCAN_PARTITIONS_MAX ? count : SCAN_PARTITIONS_MAX;
    const struct scanned_partition *partitions = take_partitions(s, count, &arena);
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
        rc = score_batch(s, partitions, b, err);
        batch_destroy(b);
        *is_full =
            s->entry_count > entries_max || !mem_has_room(arena.account, s->arena->total_bytes);
    }
    if (scan)
        close_scan(s, scan);
    arena_done(&arena);
    return rc;
}

/* ---- taking row keys ---- */

static void take_entries(struct vector_search *s, const struct ranked_item *items, uint32_t count,
                         struct buf *spans)
{
    for (uint32_t i = 0; i < count && !compute_over(1); i++) {
        struct entry *e = items[i].entry;
        struct kv_span span = {
            .start = view_data(&e->row_key), .start_len = e->row_key.len, .point = true};
        if (!e->is_taken && !hashmap_put(&s->taken, span.start, span.start_len, e))
            buf_put(spans, &span, sizeof span);
        e->is_taken = true;
    }
}

void vector_search_take_best(struct vector_search *s, struct buf *spans)
{
    take_entries(s, s->best, s->best_count, spans);
}

void vector_search_take_rivals(struct vector_search *s, float score, struct buf *spans)
{
    uint32_t count = 0, max = RIVALS_PER_ENTRY * s->best_max;
    struct ranked_item *rivals = arena_alloc(s->arena, max * sizeof *rivals);
    for (struct entry_block *b = s->blocks; b && !compute_over(b->count / 32); b = b->next)
        for (uint32_t i = 0; i < b->count; i++)
            if (b->entries[i].score_min < score && !b->entries[i].is_taken)
                keep_if_best(rivals, &count, max, &b->entries[i]);
    take_entries(s, rivals, count, spans);
}
