/* deleted_ranges.c: stores, validates and finds ranges of deleted keys. */
#include "storage/lsm/deleted_ranges.h"

#include <stdlib.h>

#include "base/encoding/key.h"
#include "base/mem.h"
#include "storage/lsm/lsm_int.h"

enum {
    SLOTS = 32,
    /* A range is given up if validating it would take longer than scanning it again. */
    WRITES_PER_KEY = 4,
    WRITES_MIN = 256,
    WRITES_MAX = 1 << 16,
};

struct slot {
    struct deleted_range range;
    size_t mem_count; /* Within a version, it identifies the memtables. It is 0 in a free slot. */
    uint64_t used_at;
};

struct deleted_ranges {
    struct lock lock;
    uint64_t clock;
    struct slot slots[SLOTS];
};

void deleted_range_done(struct deleted_range *range)
{
    buf_done(&range->start);
    buf_done(&range->end);
}

void deleted_ranges_destroy(struct deleted_ranges *ranges)
{
    if (!ranges)
        return;
    for (size_t i = 0; i < SLOTS; i++)
        deleted_range_done(&ranges->slots[i].range);
    lock_done(&ranges->lock);
    free(ranges);
}

static size_t count_overlays(const struct lsm_snapshot *snapshot)
{
    size_t count = 0;
    while (snapshot->mems[count]->is_overlay)
        count++;
    return count;
}

struct memtable *deleted_ranges_get_live(const struct lsm_snapshot *snapshot)
{
    return snapshot->mems[count_overlays(snapshot)];
}

static void copy_key(struct buf *to, const void *key, size_t len)
{
    buf_reset(to);
    buf_reserve(to, len + 1); /* Even an empty key gets an address. */
    buf_put(to, key, len);
}

static void copy_range(struct deleted_range *to, const struct deleted_range *from)
{
    copy_key(&to->start, from->start.data, from->start.len);
    copy_key(&to->end, from->end.data, from->end.len);
    to->ts = from->ts;
    to->write_count = from->write_count;
    to->key_count = from->key_count;
}

static int compare_bounds(const struct buf *a, const struct buf *b)
{
    return key_compare(a->data, a->len, b->data, b->len);
}

static bool contains(const struct deleted_range *range, const void *key, size_t len)
{
    return key_compare(key, len, range->end.data, range->end.len) < 0 &&
           key_compare(key, len, range->start.data, range->start.len) >= 0;
}

static void release(struct slot *slot)
{
    slot->mem_count = 0;
    slot->used_at = 0;
}

/* Returns a free slot, or else the least recently used one, other than `kept`. */
static struct slot *take_slot(struct deleted_ranges *ranges, const struct slot *kept)
{
    struct slot *oldest = kept == ranges->slots ? ranges->slots + 1 : ranges->slots;
    for (struct slot *slot = oldest + 1; slot < ranges->slots + SLOTS; slot++)
        if (slot != kept && slot->used_at < oldest->used_at)
            oldest = slot;
    oldest->used_at = ++ranges->clock;
    return oldest;
}

static struct deleted_ranges *need_ranges(struct lsm_version *version)
{
    struct deleted_ranges *ranges = atomic_load(&version->deleted_ranges);
    if (ranges)
        return ranges;
    struct deleted_ranges *fresh = mem_zalloc(1, sizeof *fresh);
    lock_init(&fresh->lock);
    if (atomic_compare_exchange_strong(&version->deleted_ranges, &ranges, fresh))
        return fresh;
    deleted_ranges_destroy(fresh);
    return ranges;
}

/* Older ranges that the new one contains are kept for scans at older timestamps. Two suffice, so
 * that one busy queue does not take the slots of the others. */
static void release_contained(struct deleted_ranges *ranges, const struct deleted_range *range)
{
    enum { KEPT = 2 };
    struct slot *oldest = NULL;
    uint32_t count = 0;
    for (struct slot *slot = ranges->slots; slot < ranges->slots + SLOTS; slot++) {
        if (!slot->mem_count || compare_bounds(&slot->range.start, &range->start) < 0 ||
            compare_bounds(&slot->range.end, &range->end) > 0)
            continue;
        count++;
        oldest = oldest && oldest->used_at < slot->used_at ? oldest : slot;
    }
    if (count > KEPT)
        release(oldest);
}

void deleted_ranges_add(const struct lsm_snapshot *snapshot, const struct deleted_range *range)
{
    struct deleted_ranges *ranges = need_ranges(snapshot->version);
    memtable_log_writes(deleted_ranges_get_live(snapshot));
    lock_take(&ranges->lock);
    release_contained(ranges, range);
    struct slot *slot = take_slot(ranges, NULL);
    slot->mem_count = snapshot->n_mems - count_overlays(snapshot);
    copy_range(&slot->range, range);
    lock_give(&ranges->lock);
}

static bool is_before(const struct mem_node *a, const struct mem_node *b)
{
    return key_compare(mem_node_key(a), a->key_len, mem_node_key(b), b->key_len) < 0;
}

/* Keeps the parts of the range before the key of `lowest` and after that of `highest`. */
static void split(struct deleted_ranges *ranges, struct slot *slot, const struct mem_node *lowest,
                  const struct mem_node *highest)
{
    struct slot *upper = take_slot(ranges, slot);
    upper->mem_count = slot->mem_count;
    copy_range(&upper->range, &slot->range);
    copy_key(&upper->range.start, mem_node_key(highest), highest->key_len);
    buf_put_u8(&upper->range.start, 0);
    copy_key(&slot->range.end, mem_node_key(lowest), lowest->key_len);
}

/* Takes the new insertions into account. Returns false if the range has changed or was given up. */
static bool validate(struct deleted_ranges *ranges, struct slot *slot, const struct memtable *live)
{
    struct deleted_range *range = &slot->range;
    uint64_t count = atomic_load_explicit(&live->count, memory_order_acquire);
    const struct mem_write *write = atomic_load_explicit(&live->last_write, memory_order_acquire);
    const struct mem_node *lowest = NULL, *highest = NULL;
    count = write && write->count > count ? write->count : count;
    if (count <= range->write_count)
        return true;
    uint64_t new_count = count - range->write_count;
    if (new_count > WRITES_MAX || new_count > WRITES_MIN + range->key_count * WRITES_PER_KEY)
        write = NULL;
    for (uint64_t next = count; next > range->write_count; next--, write = write->previous) {
        if (!write || write->count != next) {
            release(slot);
            return false;
        }
        const struct mem_node *node = write->node;
        if (!contains(range, mem_node_key(node), node->key_len))
            continue;
        lowest = lowest && is_before(lowest, node) ? lowest : node;
        highest = highest && is_before(node, highest) ? highest : node;
    }
    range->write_count = count;
    if (lowest)
        split(ranges, slot, lowest, highest);
    return !lowest;
}

static bool reaches_further(const struct slot *a, const struct slot *b, bool is_backward)
{
    return is_backward ? compare_bounds(&a->range.start, &b->range.start) < 0
                       : compare_bounds(&a->range.end, &b->range.end) > 0;
}

bool deleted_ranges_find(const struct lsm_snapshot *snapshot, const void *key, size_t key_len,
                         hlc_time ts, bool is_backward, struct deleted_range *out)
{
    enum { ATTEMPTS = 8 };
    struct deleted_ranges *ranges = atomic_load(&snapshot->version->deleted_ranges);
    if (!ranges)
        return false;
    size_t mem_count = snapshot->n_mems - count_overlays(snapshot);
    bool is_found = false;
    lock_take(&ranges->lock);
    for (int attempt = 0; attempt < ATTEMPTS && !is_found; attempt++) {
        struct slot *best = NULL;
        for (struct slot *slot = ranges->slots; slot < ranges->slots + SLOTS; slot++)
            if (slot->mem_count == mem_count && slot->range.ts <= ts &&
                contains(&slot->range, key, key_len) &&
                (!best || reaches_further(slot, best, is_backward)))
                best = slot;
        if (!best)
            break;
        best->used_at = ++ranges->clock;
        is_found = validate(ranges, best, deleted_ranges_get_live(snapshot));
        if (is_found)
            copy_range(out, &best->range);
    }
    lock_give(&ranges->lock);
    return is_found;
}
