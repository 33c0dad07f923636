/* txn_range_gaps.c: divides key ranges at their locked keys (ranges.md, N5). */
#include <stdlib.h>

#include "storage/txn/entry/txn_rows.h"
#include "storage/txn/leader/txn_key_check.h"
#include "storage/txn/leader/txn_range_move.h"

enum {
    /* Each remnant costs two bounds in the directory, and two requests in a scan across it. Those
     * of earlier moves count too, because the next request names them again. */
    REMNANTS_MAX = 128,
    /* A range with more locks has a bulk write, whose gaps are mostly empty. */
    LOCKS_MAX = 4096,
    /* An older transaction would probably outlast the attempts to move its remnants. */
    AGE_US_MAX = 30000000,
    /* The bounds are copied into the log entries of the move and into every node's directory. */
    KEY_BYTES_MAX = 4096,
};

struct divider {
    struct arena *arena;
    struct kv_ranges gaps;
    uint32_t remnant_count;
};

static bool has_old_holder(const struct lock_row *row, uint64_t now_us)
{
    list_each(struct lock_holder, holder, &row->holders, row_link)
    {
        const struct lock_txn *txn = holder->txn;
        if (txn->phase == LOCK_ACTIVE && hlc_micros(txn->started) + AGE_US_MAX < now_us)
            return true;
    }
    return false;
}

static bool has_long_key(const struct buf *points)
{
    const struct kv_span *items = (const struct kv_span *)points->data;
    for (size_t i = 0; i < points->len / sizeof *items; i++)
        if (items[i].start_len > KEY_BYTES_MAX)
            return true;
    return false;
}

/* Appends a struct kv_span for each key in use. Returns false if the range should stay whole. */
static bool list_used_keys(struct txn_group *g, const struct kv_range *range, struct buf *points)
{
    const size_t bytes_max = LOCKS_MAX * sizeof(struct kv_span);
    uint64_t now_us = hlc_wall_us(g->kv->hlc);
    const struct kv_span *span = &range->span;
    const struct lock_row *row =
        lock_table_seek(&g->locks, range->storage, range->shard, span->start, span->start_len);

    for (; row && txn_span_has_key(span, row->key, row->key_len); row = lock_row_next(row)) {
        if (points->len == bytes_max || has_old_holder(row, now_us))
            return false;
        struct kv_span point = {.start = row->key, .start_len = row->key_len, .point = true};
        buf_put(points, &point, sizeof point);
    }

    txn_key_check_list_admitted(g, range, points);
    return points->len <= bytes_max && !has_long_key(points);
}

static int compare_starts(const void *left, const void *right)
{
    const struct kv_span *a = left, *b = right;
    return key_compare(a->start, a->start_len, b->start, b->start_len);
}

static void add_gap(struct divider *d, struct kv_range gap)
{
    if (txn_span_has_key(&gap.span, gap.span.start, gap.span.start_len))
        d->gaps.items[d->gaps.count++] = gap;
}

static void divide(struct divider *d, struct kv_range rest, struct kv_span *points, size_t count)
{
    if (count)
        qsort(points, count, sizeof *points, compare_starts);

    for (size_t i = 0; i < count; i++) {
        if (i && !compare_starts(&points[i - 1], &points[i]))
            continue;
        if (d->remnant_count == REMNANTS_MAX)
            return;
        d->remnant_count++;

        /* A key with a zero byte appended is the next possible key. */
        uint32_t len = points[i].start_len;
        uint8_t *bound = arena_array(d->arena, uint8_t, len + 1);
        memcpy(bound, points[i].start, len);

        struct kv_range gap = rest;
        gap.span.end = bound;
        gap.span.end_len = len;
        add_gap(d, gap);
        rest.span.start = bound;
        rest.span.start_len = len + 1;
    }
    add_gap(d, rest);
}

struct kv_ranges txn_range_find_gaps(struct txn_group *g, struct kv_ranges ranges,
                                     struct arena *arena)
{
    struct divider d = {arena, {arena_array(arena, struct kv_range, ranges.count + REMNANTS_MAX)}};
    struct buf points = {0};
    for (uint32_t i = 0; i < ranges.count; i++) {
        buf_reset(&points);
        if (list_used_keys(g, &ranges.items[i], &points))
            divide(&d, ranges.items[i], (struct kv_span *)points.data,
                   points.len / sizeof(struct kv_span));
    }
    buf_done(&points);
    return d.gaps;
}
