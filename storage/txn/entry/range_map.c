/* range_map.c: merges, searches and encodes the ranges of a physical table. */
#include "storage/txn/entry/range_map.h"

#include <assert.h>

#include "base/arena.h"
#include "storage/tablet/place.h"

#define NO_KEY ((const uint8_t *)"")

static const struct range_bound unknown = {.key = NO_KEY};

static int compare_bounds(const struct range_bound *a, const struct range_bound *b)
{
    if (a->shard != b->shard)
        return a->shard < b->shard ? -1 : 1;
    return key_compare(a->key, a->key_len, b->key, b->key_len);
}

static struct range_bound start_of(uint16_t shard, const struct kv_span *span)
{
    return (struct range_bound){span->start ? span->start : NO_KEY, span->start_len, shard};
}

/* The end of a point is its start, which is enough to find the bounds within it. */
static struct range_bound end_of(uint16_t shard, const struct kv_span *span)
{
    if (span->point)
        return start_of(shard, span);
    return span->end ? (struct range_bound){span->end, span->end_len, shard}
                     : (struct range_bound){NO_KEY, 0, shard + 1U};
}

static const uint8_t *copy_key(const struct range_bound *bound, struct arena *arena)
{
    return bound->key_len ? arena_memdup(arena, bound->key, bound->key_len) : NO_KEY;
}

/* Returns what holds for the keys just below bound `index`. */
static const struct range_bound *bound_before(const struct range_map *map, uint32_t index)
{
    return index ? &map->bounds[index - 1] : &unknown;
}

/* ---- building ---- */

struct range_map range_map_make(uint16_t shard, const struct kv_span *spans, uint32_t count,
                                uint32_t group, uint32_t epoch, struct arena *arena)
{
    struct range_map map = {arena_array(arena, struct range_bound, 2 * count + 1)};
    for (uint32_t i = 0; i < count; i++) {
        struct range_bound start = start_of(shard, &spans[i]);
        start.group = group;
        start.epoch = epoch + i;

        int order = i ? compare_bounds(bound_before(&map, map.bound_count), &start) : -1;
        assert(order <= 0);
        map.bound_count -= order == 0;
        map.bounds[map.bound_count++] = start;
        map.bounds[map.bound_count++] = end_of(shard, &spans[i]);
    }
    return map;
}

static void add_members(struct range_map *to, const struct range_map *from)
{
    uint32_t earlier_count = to->member_count;
    for (uint32_t i = 0; i < from->member_count; i++) {
        uint32_t at = 0;
        while (at < earlier_count && to->members[at] != from->members[i])
            at++;
        if (at == earlier_count)
            to->members[to->member_count++] = from->members[i];
    }
}

/* Appends a bound, unless it only continues the last range. */
static void append_bound(struct range_map *map, struct range_bound bound, struct arena *arena)
{
    const struct range_bound *last = bound_before(map, map->bound_count);
    if (last->epoch != bound.epoch || last->group != bound.group) {
        bound.key = copy_key(&bound, arena);
        map->bounds[map->bound_count++] = bound;
    } else if (map->bound_count && last->version < bound.version) {
        map->bounds[map->bound_count - 1].version = bound.version;
    }
}

bool range_map_merge(const struct range_map *known, const struct range_map *news, uint32_t version,
                     struct arena *arena, struct range_map *out)
{
    *out = (struct range_map){.is_dropped = known->is_dropped || news->is_dropped};
    if (out->is_dropped)
        return !known->is_dropped;

    out->members = arena_array(arena, uint32_t, known->member_count + news->member_count + 1);
    add_members(out, known);
    add_members(out, news);
    bool has_changed = out->member_count != known->member_count;

    out->bounds =
        arena_array(arena, struct range_bound, known->bound_count + news->bound_count + 1);
    for (uint32_t k = 0, n = 0; k < known->bound_count || n < news->bound_count;) {
        int order = k < known->bound_count ? -1 : 1;
        if (k < known->bound_count && n < news->bound_count)
            order = compare_bounds(&known->bounds[k], &news->bounds[n]);
        struct range_bound bound = order <= 0 ? known->bounds[k] : news->bounds[n];
        k += order <= 0;
        n += order >= 0;

        bool is_new = bound_before(news, n)->epoch > bound_before(known, k)->epoch;
        const struct range_bound *newer = is_new ? bound_before(news, n) : bound_before(known, k);
        bound.group = newer->group;
        bound.epoch = newer->epoch;
        bound.version = is_new ? version : newer->version;
        append_bound(out, bound, arena);
        has_changed |= is_new;
    }
    return has_changed;
}

uint32_t range_map_last_epoch(const struct range_map *map)
{
    uint32_t epoch = 0;
    for (uint32_t i = 0; i < map->bound_count; i++)
        epoch = map->bounds[i].epoch > epoch ? map->bounds[i].epoch : epoch;
    return epoch;
}

/* ---- searching ---- */

/* Returns the number of bounds below `place`, with or without one that equals it. */
static uint32_t count_bounds(const struct range_map *map, struct range_bound place,
                             bool counts_equal)
{
    uint32_t low = 0, high = map->bound_count;
    while (low < high) {
        uint32_t middle = (low + high) / 2;
        if (compare_bounds(&map->bounds[middle], &place) < counts_equal)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static uint32_t group_of(const struct range_bound *bound, const struct kv_range *range)
{
    return bound->epoch ? bound->group : range->group;
}

uint32_t range_map_find_owner(const struct range_map *map, const struct kv_range *range)
{
    uint32_t at = count_bounds(map, start_of(range->shard, &range->span), true);
    uint32_t owner = group_of(bound_before(map, at), range);

    struct range_bound end = end_of(range->shard, &range->span);
    for (; at < map->bound_count && compare_bounds(&map->bounds[at], &end) < 0; at++)
        if (group_of(&map->bounds[at], range) != owner)
            return 0;
    return owner;
}

struct kv_ranges range_map_cut(const struct range_map *map, const struct kv_range *range,
                               bool joins_neighbors, struct arena *arena)
{
    struct range_bound start = start_of(range->shard, &range->span);
    uint32_t first = count_bounds(map, start, true);
    uint32_t end = count_bounds(map, end_of(range->shard, &range->span), false);
    uint32_t room = end > first ? end - first + 1 : 1;

    struct kv_ranges pieces = {arena_alloc(arena, room * sizeof *pieces.items), 1};
    pieces.items[0] = *range;
    pieces.items[0].span.start = start.key;
    pieces.items[0].group = group_of(bound_before(map, first), range);

    for (uint32_t at = first; at < end; at++) {
        const struct range_bound *bound = &map->bounds[at];
        struct kv_range *last = &pieces.items[pieces.count - 1];
        if (joins_neighbors && group_of(bound, range) == last->group)
            continue;

        struct kv_range *next = &pieces.items[pieces.count++];
        *next = *range;
        next->group = group_of(bound, range);
        last->span.end = next->span.start = copy_key(bound, arena);
        last->span.end_len = next->span.start_len = bound->key_len;
    }
    return pieces;
}

uint32_t range_map_count(const struct range_map *map, const struct kv_range *range)
{
    uint32_t first = count_bounds(map, start_of(range->shard, &range->span), true);
    uint32_t end = count_bounds(map, end_of(range->shard, &range->span), false);
    return end > first ? end - first + 1 : 1;
}

struct kv_range range_map_cut_first(const struct range_map *map, const struct kv_range *range,
                                    bool is_reverse, struct arena *arena)
{
    uint32_t first = count_bounds(map, start_of(range->shard, &range->span), true);
    uint32_t end = count_bounds(map, end_of(range->shard, &range->span), false);
    struct kv_range piece = *range;
    piece.group = group_of(bound_before(map, is_reverse && end > first ? end : first), range);

    for (uint32_t i = 0; first + i < end; i++) {
        uint32_t at = is_reverse ? end - 1 - i : first + i;
        const struct range_bound *bound = &map->bounds[at];
        if (group_of(bound, range) == group_of(bound_before(map, at), range))
            continue;

        if (is_reverse) {
            piece.span.start = copy_key(bound, arena);
            piece.span.start_len = bound->key_len;
        } else {
            piece.span.end = copy_key(bound, arena);
            piece.span.end_len = bound->key_len;
        }
        break;
    }
    return piece;
}

static bool ends_before(const struct kv_span *a, const struct kv_span *b)
{
    struct range_bound end = end_of(0, a), start = start_of(0, b);
    int order = compare_bounds(&end, &start);
    return a->point ? order < 0 : order <= 0;
}

bool range_spans_overlap(const struct kv_span *a, const struct kv_span *b)
{
    return !ends_before(a, b) && !ends_before(b, a);
}

/* ---- encoding ---- */

/* A bound is needed if a range that is to be encoded starts or ends there. */
static bool is_needed(const struct range_map *map, uint32_t index, uint32_t version_min)
{
    return map->bounds[index].version >= version_min ||
           bound_before(map, index)->version >= version_min;
}

void range_map_put(struct buf *out, const struct range_map *map, uint32_t version_min)
{
    buf_put_u8(out, map->is_dropped);
    buf_put_varint(out, map->member_count);
    for (uint32_t i = 0; i < map->member_count; i++)
        buf_put_varint(out, map->members[i]);

    uint32_t count = 0;
    for (uint32_t i = 0; i < map->bound_count; i++)
        count += is_needed(map, i, version_min);
    buf_put_varint(out, count);

    for (uint32_t i = 0; i < map->bound_count; i++) {
        const struct range_bound *bound = &map->bounds[i];
        if (!is_needed(map, i, version_min))
            continue;
        const struct range_bound *said = bound->version >= version_min ? bound : &unknown;
        buf_put_varint(out, bound->shard);
        buf_put_varint(out, said->group);
        buf_put_varint(out, said->epoch);
        buf_put_sized(out, bound->key, bound->key_len);
    }
}

static uint32_t take_number(struct buf_reader *in, uint64_t max)
{
    uint64_t number = buf_take_varint(in);
    in->bad |= number > max;
    return in->bad ? 0 : (uint32_t)number;
}

static const uint8_t *take_key(struct buf_reader *in, uint32_t *key_len)
{
    size_t len;
    const uint8_t *key = buf_take_sized(in, &len);
    *key_len = (uint32_t)len;
    return len ? key : NO_KEY;
}

struct range_map range_map_take(struct buf_reader *in, struct arena *arena)
{
    enum { GROUP_MAX = PLACE_SYSTEM_GROUP + PLACE_DATA_GROUPS_MAX };

    struct range_map map = {.is_dropped = buf_take_u8(in)};
    map.member_count = take_number(in, GROUP_MAX);
    map.members = arena_array(arena, uint32_t, map.member_count + 1);
    for (uint32_t i = 0; i < map.member_count; i++) {
        map.members[i] = take_number(in, GROUP_MAX);
        in->bad |= !map.members[i];
    }

    map.bound_count = take_number(in, buf_reader_left(in));
    map.bounds = arena_array(arena, struct range_bound, map.bound_count + 1);
    for (uint32_t i = 0; i < map.bound_count; i++) {
        struct range_bound *bound = &map.bounds[i];
        bound->shard = take_number(in, UINT16_MAX + 1);
        bound->group = take_number(in, GROUP_MAX);
        bound->epoch = take_number(in, UINT32_MAX);
        bound->key = take_key(in, &bound->key_len);
        in->bad |= !bound->group != !bound->epoch || (i && compare_bounds(bound - 1, bound) >= 0);
    }
    return in->bad ? (struct range_map){0} : map;
}

void range_span_put(struct buf *out, const struct kv_span *span)
{
    assert(!span->point);
    buf_put_sized(out, span->start, span->start_len);
    buf_put_sized(out, span->end, span->end ? span->end_len : 0);
}

struct kv_span range_span_take(struct buf_reader *in)
{
    struct kv_span span = {0};
    span.start = take_key(in, &span.start_len);
    const uint8_t *end = take_key(in, &span.end_len);
    span.end = span.end_len ? end : NULL;
    in->bad |= ends_before(&span, &span);
    return span;
}
