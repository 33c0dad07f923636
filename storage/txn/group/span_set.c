/* span_set.c: a bounded, sorted array of key ranges. */
#include "storage/txn/group/span_set.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/mem_budget.h"

static int compare(const uint8_t *a, const uint8_t *b)
{
    return memcmp(a, b, SPAN_PLACE_BYTES);
}

static void put_place(uint8_t *place, storage_id storage, const uint8_t *key, uint32_t len)
{
    memset(place, 0, SPAN_PLACE_BYTES);
    store_be64(place, storage);
    if (len)
        memcpy(place + 8, key, len < SPAN_KEY_BYTES ? len : SPAN_KEY_BYTES);
    place[SPAN_PLACE_BYTES - 1] = (uint8_t)(len <= SPAN_KEY_BYTES ? len : SPAN_KEY_BYTES + 1);
}

/* Converts a key span to a range with inclusive bounds. Returns false if the span is empty. */
static bool make_range(storage_id storage, const struct kv_span *span, struct span_range *range)
{
    put_place(range->first, storage, span->start, span->start_len);
    if (span->point) {
        memcpy(range->last, range->first, SPAN_PLACE_BYTES);
    } else if (!span->end) {
        memset(range->last, 0xff, SPAN_PLACE_BYTES);
        store_be64(range->last, storage);
    } else {
        put_place(range->last, storage, span->end, span->end_len);
        /* The span's end is exclusive, so step back. A truncated end key stays inclusive, because
         * smaller keys can have the same encoding. */
        if (span->end_len <= SPAN_KEY_BYTES && span->end_len)
            range->last[SPAN_PLACE_BYTES - 1]--;
    }
    return compare(range->first, range->last) <= 0;
}

/* Returns the index of the first range that ends at or after `place`. */
static uint32_t seek(const struct span_set *set, const uint8_t *place)
{
    uint32_t low = 0, high = set->n;
    while (low < high) {
        uint32_t middle = (low + high) / 2;
        if (compare(set->ranges[middle].last, place) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static bool has_range(const struct span_set *set, const struct span_range *range)
{
    uint32_t at = seek(set, range->first);
    return at < set->n && compare(set->ranges[at].first, range->last) <= 0;
}

static void extend(struct span_range *range, const struct span_range *other)
{
    if (compare(other->first, range->first) < 0)
        memcpy(range->first, other->first, SPAN_PLACE_BYTES);
    if (compare(other->last, range->last) > 0)
        memcpy(range->last, other->last, SPAN_PLACE_BYTES);
    if (other->seq < range->seq)
        range->seq = other->seq;
}

static void join_pairs(struct span_set *set, bool across_storages)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < set->n; i++, n++) {
        struct span_range *kept = &set->ranges[n];
        memmove(kept, &set->ranges[i], sizeof *kept);
        if (i + 1 < set->n && (across_storages || !memcmp(kept->last, set->ranges[i + 1].first, 8)))
            extend(kept, &set->ranges[++i]);
    }
    set->n = n;
}

static void add_range(struct span_set *set, struct span_range range)
{
    uint32_t from = seek(set, range.first), to = from;
    while (to < set->n && compare(set->ranges[to].first, range.last) <= 0)
        extend(&range, &set->ranges[to++]);
    if (to == from && set->n == set->cap) {
        set->cap = set->cap ? 2 * set->cap : 1;
        set->ranges =
            mem_budget_resize(BUDGET_CONFLICTS, set->ranges, set->cap * sizeof *set->ranges);
    }
    if (to != from + 1)
        memmove(&set->ranges[from + 1], &set->ranges[to], (set->n - to) * sizeof range);
    set->ranges[from] = range;
    set->n = set->n + 1 - (to - from);
    if (set->n < SPAN_SET_MAX)
        return;
    join_pairs(set, false);
    if (set->n > SPAN_SET_MAX / 8 * 7)
        join_pairs(set, true);
    assert(set->n < SPAN_SET_MAX);
}

void span_set_done(struct span_set *set)
{
    mem_budget_free(BUDGET_CONFLICTS, set->ranges);
    *set = (struct span_set){0};
}

void span_set_add(struct span_set *set, storage_id storage, const struct kv_span *span,
                  uint32_t seq)
{
    struct span_range range = {.seq = seq};
    if (make_range(storage, span, &range))
        add_range(set, range);
}

void span_set_remove_since(struct span_set *set, uint32_t seq)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < set->n; i++)
        if (set->ranges[i].seq < seq)
            set->ranges[kept++] = set->ranges[i];
    set->n = kept;
}

void span_set_add_all(struct span_set *set, const struct span_set *other)
{
    for (uint32_t i = 0; i < other->n; i++)
        add_range(set, other->ranges[i]);
}

bool span_set_has(const struct span_set *set, storage_id storage, const struct kv_span *span)
{
    struct span_range range;
    return make_range(storage, span, &range) && has_range(set, &range);
}

bool span_sets_overlap(const struct span_set *a, const struct span_set *b)
{
    const struct span_set *small = a->n < b->n ? a : b, *large = small == a ? b : a;
    for (uint32_t i = 0; i < small->n; i++)
        if (has_range(large, &small->ranges[i]))
            return true;
    return false;
}
