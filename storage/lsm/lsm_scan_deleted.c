/* lsm_scan_deleted.c: follows the stretches of deleted keys that a scan passes. It jumps over those
 * that are known, and remembers long new ones (deleted_ranges.h). */
#include "base/encoding/key.h"
#include "storage/lsm/lsm_scan_int.h"

enum { LOOKUP_KEYS = 8 }; /* So many deleted keys are passed before the first lookup. */

/* Sets `bound` to the border between `key` and the keys that the scan has passed before it. */
static void set_border(const struct lsm_scan *scan, struct buf *bound, const void *key, size_t len)
{
    buf_reset(bound);
    buf_reserve(bound, len + 1);
    buf_put(bound, key, len);
    if (scan->spec.reverse)
        buf_put_u8(bound, 0);
}

static struct buf *get_near_bound(const struct lsm_scan *scan, struct deleted_range *range)
{
    return scan->spec.reverse ? &range->end : &range->start;
}

static struct buf *get_far_bound(const struct lsm_scan *scan, struct deleted_range *range)
{
    return scan->spec.reverse ? &range->start : &range->end;
}

static bool is_past_pruned(const struct lsm_scan *scan, const void *key, size_t len)
{
    const struct scan_deleted *d = &scan->deleted;
    if (!d->has_pruned)
        return true;
    int order = key_compare(key, len, d->pruned.data, d->pruned.len);
    return scan->spec.reverse ? order < 0 : order > 0;
}

void scan_deleted_begin_span(struct lsm_scan *scan)
{
    const struct memtable *live = deleted_ranges_get_live(scan->snapshot);
    /* A memtable that was empty when the scan was opened has no source, and is not read. */
    scan->deleted.range.write_count = 0;
    for (size_t i = 0; i < scan->n_sources && scan->sources[i].mem; i++)
        if (scan->sources[i].mem == live)
            scan->deleted.range.write_count =
                atomic_load_explicit(&live->count, memory_order_acquire);
}

void scan_deleted_note_pruned(struct lsm_scan *scan, const struct scan_source *s)
{
    struct sst_index_entry e = sst_index_get(s->index, s->block_at);
    const void *key = scan->spec.reverse ? e.first_key : e.last_key;
    size_t len = scan->spec.reverse ? e.first_len : e.last_len;
    if (!is_past_pruned(scan, key, len))
        return;
    buf_reset(&scan->deleted.pruned);
    buf_put(&scan->deleted.pruned, key, len);
    scan->deleted.has_pruned = true;
}

static void remember(struct lsm_scan *scan)
{
    struct scan_deleted *d = &scan->deleted;
    /* A scan does not meet every newer version in files, so they must have none. */
    if (d->is_open && d->new_key_count >= (uint64_t)OPTIMIZATION(deleted_range_keys) &&
        scan->snapshot->version->max_ts <= scan->spec.ts)
        deleted_ranges_add(scan->snapshot, &d->range);
    d->is_open = false;
}

/* Moves the sources past the known range, apart from an overlay, whose rows it does not cover. */
static int jump(struct task *task, struct lsm_scan *scan, struct err *err)
{
    const struct buf *bound = get_far_bound(scan, &scan->deleted.known);
    struct kv_span span = scan->span;
    int code = 0;
    scan->span.start = scan->span.end = bound->data;
    scan->span.start_len = scan->span.end_len = (uint32_t)bound->len;
    for (struct scan_source *s = scan->sources; s < scan->sources + scan->n_sources && !code; s++) {
        if (s->ended || (s->mem && s->mem->is_overlay))
            continue;
        bool is_below = key_compare(s->key, s->key_len, bound->data, bound->len) < 0;
        if (is_below != scan->spec.reverse)
            code = scan_source_seek(task, scan, s, err);
    }
    scan->span = span;
    return code;
}

/* The stretch so far and the known range overlap, so they form one range. */
static void join_known(struct lsm_scan *scan)
{
    struct scan_deleted *d = &scan->deleted;
    struct buf *own = get_near_bound(scan, &d->range), *known = get_near_bound(scan, &d->known);
    int order = key_compare(known->data, known->len, own->data, own->len);
    if (scan->spec.reverse ? order >= 0 : order <= 0) {
        buf_reset(own);
        buf_put(own, known->data, known->len);
        d->range.key_count = d->new_key_count = 0;
    }
    d->range.key_count += d->known.key_count;
    d->range.ts = d->known.ts > d->range.ts ? d->known.ts : d->range.ts;
    d->lookup_at = d->new_key_count + LOOKUP_KEYS;
    d->lookup_gap = LOOKUP_KEYS;
}

int scan_deleted_advance(struct task *task, struct lsm_scan *scan, const struct scan_source *first,
                         bool *has_jumped, struct err *err)
{
    struct scan_deleted *d = &scan->deleted;
    if (!d->step_key_count || !is_past_pruned(scan, first->key, first->key_len)) {
        d->step_key_count = 0;
        remember(scan);
        return 0;
    }
    if (d->is_open) {
        d->range.key_count += d->step_key_count;
        d->new_key_count += d->step_key_count;
        d->range.ts = d->step_ts > d->range.ts ? d->step_ts : d->range.ts;
    } else {
        d->is_open = true;
        set_border(scan, get_near_bound(scan, &d->range), first->key, first->key_len);
        d->range.ts = d->range.key_count = d->new_key_count = 0;
        d->lookup_gap = LOOKUP_KEYS;
        d->lookup_at = d->step_key_count >= LOOKUP_KEYS ? 0 : LOOKUP_KEYS;
    }
    d->step_key_count = 0;
    set_border(scan, get_far_bound(scan, &d->range), first->key, first->key_len);
    if (d->new_key_count < d->lookup_at)
        return 0;
    d->lookup_at = d->new_key_count + d->lookup_gap;
    d->lookup_gap *= 2;
    *has_jumped = deleted_ranges_find(scan->snapshot, first->key, first->key_len, scan->spec.ts,
                                      scan->spec.reverse, &d->known);
    if (!*has_jumped)
        return 0;
    join_known(scan);
    scan_note_deleted(scan, 1, 0); /* The stretch goes on at the key after the jump. */
    return jump(task, scan, err);
}

void scan_deleted_end_span(struct lsm_scan *scan, bool is_exhausted)
{
    static const uint8_t after_all[] = {0xff};
    struct scan_deleted *d = &scan->deleted;
    const struct kv_span *span = &scan->span;
    if (d->is_open && d->step_key_count && is_exhausted) {
        struct buf *bound = get_far_bound(scan, &d->range);
        buf_reset(bound);
        if (scan->spec.reverse)
            buf_put(bound, span->start, span->start_len);
        else if (span->end || span->end_len)
            buf_put(bound, span->end, span->end_len);
        else
            buf_put(bound, after_all, sizeof after_all);
        d->range.key_count += d->step_key_count;
        d->new_key_count += d->step_key_count;
        d->range.ts = d->step_ts > d->range.ts ? d->step_ts : d->range.ts;
    }
    d->step_key_count = 0;
    d->has_pruned = false;
    remember(scan);
}

void scan_deleted_done(struct lsm_scan *scan)
{
    remember(scan);
    deleted_range_done(&scan->deleted.range);
    deleted_range_done(&scan->deleted.known);
    buf_done(&scan->deleted.pruned);
}
