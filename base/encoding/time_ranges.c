/* time_ranges.c: adds, finds and encodes ranges of timestamps. */
#include "base/encoding/time_ranges.h"

#include <assert.h>

/* Returns whether a timestamp lies after `last` and before `first`. */
static bool are_apart(hlc_time last, hlc_time first)
{
    return first > last && first - last > 1;
}

/* Replaces the items from `from` up to but excluding `end` by one range. */
static void replace(struct time_ranges *set, uint32_t from, uint32_t end, struct time_range range)
{
    memmove(set->items + from + 1, set->items + end, (set->count - end) * sizeof range);
    set->items[from] = range;
    set->count = set->count + 1 - (end - from);
}

static void join_nearest(struct time_ranges *set)
{
    const struct time_range *items = set->items;
    uint32_t best = 0;
    for (uint32_t i = 1; i + 1 < set->count; i++)
        if (items[i + 1].first - items[i].last < items[best + 1].first - items[best].last)
            best = i;
    replace(set, best, best + 2, (struct time_range){items[best].first, items[best + 1].last});
}

void time_ranges_add(struct time_ranges *set, hlc_time first, hlc_time last)
{
    assert(first <= last && set->count <= TIME_RANGES_MAX);
    uint32_t from = 0;
    while (from < set->count && are_apart(set->items[from].last, first))
        from++;

    uint32_t end = from;
    for (; end < set->count && !are_apart(last, set->items[end].first); end++) {
        first = set->items[end].first < first ? set->items[end].first : first;
        last = set->items[end].last > last ? set->items[end].last : last;
    }

    replace(set, from, end, (struct time_range){first, last});
    if (set->count > TIME_RANGES_MAX)
        join_nearest(set);
}

void time_ranges_add_all(struct time_ranges *set, const struct time_ranges *other)
{
    for (uint32_t i = 0; i < other->count; i++)
        time_ranges_add(set, other->items[i].first, other->items[i].last);
}

void time_ranges_clip(struct time_ranges *set, hlc_time first, hlc_time last)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < set->count; i++) {
        struct time_range range = set->items[i];
        range.first = first > range.first ? first : range.first;
        range.last = last < range.last ? last : range.last;
        if (range.first <= range.last)
            set->items[count++] = range;
    }
    set->count = count;
}

/* Returns the first range that does not end before `ts`, or NULL. */
static const struct time_range *seek(const struct time_ranges *set, hlc_time ts)
{
    for (uint32_t i = 0; i < set->count; i++)
        if (set->items[i].last >= ts)
            return &set->items[i];
    return NULL;
}

bool time_ranges_contain(const struct time_ranges *set, hlc_time first, hlc_time last)
{
    const struct time_range *range = seek(set, last);
    return range && range->first <= first;
}

bool time_ranges_overlap(const struct time_ranges *set, hlc_time first, hlc_time last)
{
    const struct time_range *range = seek(set, first);
    return range && range->first <= last;
}

hlc_time time_ranges_end(const struct time_ranges *set)
{
    if (!set->count)
        return 0;
    hlc_time last = set->items[set->count - 1].last;
    return last == HLC_MAX ? last : last + 1;
}

void time_ranges_put(struct buf *out, const struct time_ranges *set)
{
    buf_put_u8(out, (uint8_t)set->count);
    for (uint32_t i = 0; i < set->count; i++) {
        buf_put_le64(out, set->items[i].first);
        buf_put_le64(out, set->items[i].last);
    }
}

bool time_ranges_take(struct buf_reader *in, struct time_ranges *out)
{
    uint32_t count = buf_take_u8(in);
    in->bad |= count > TIME_RANGES_MAX;
    for (uint32_t i = 0; i < count && !in->bad; i++) {
        struct time_range *range = &out->items[i];
        range->first = buf_take_le64(in);
        range->last = buf_take_le64(in);
        in->bad |= range->first > range->last || (i && !are_apart(range[-1].last, range->first));
    }

    out->count = in->bad ? 0 : count;
    return !in->bad;
}
