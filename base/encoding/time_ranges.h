/* time_ranges.h: a small set of timestamps, stored as sorted ranges that do not touch.
 *
 * A zeroed struct is the empty set. A full set makes room by joining its nearest ranges, so it may
 * contain more than was added, but never less. The encoding is versioned by its container:
 *
 *     0  u8 count     1  (u64 first, u64 last) x count
 */
#ifndef CAIRN_BASE_ENCODING_TIME_RANGES_H
#define CAIRN_BASE_ENCODING_TIME_RANGES_H

#include "base/buf.h"
#include "base/runtime/hlc.h"

enum { TIME_RANGES_MAX = 64 };

/* Both bounds belong to the range. */
struct time_range {
    hlc_time first, last;
};

struct time_ranges {
    uint32_t count;
    struct time_range items[TIME_RANGES_MAX + 1]; /* The last one is used only while adding. */
};

void time_ranges_add(struct time_ranges *set, hlc_time first, hlc_time last);
void time_ranges_add_all(struct time_ranges *set, const struct time_ranges *other);
/* Removes the timestamps outside [first, last]. */
void time_ranges_clip(struct time_ranges *set, hlc_time first, hlc_time last);

/* Returns whether the set has every timestamp in [first, last]. */
bool time_ranges_contain(const struct time_ranges *set, hlc_time first, hlc_time last);
/* Returns whether the set has any timestamp in [first, last]. */
bool time_ranges_overlap(const struct time_ranges *set, hlc_time first, hlc_time last);
/* Returns the timestamp after the last range, but at most HLC_MAX, or 0 if the set is empty. */
hlc_time time_ranges_end(const struct time_ranges *set);

void time_ranges_put(struct buf *out, const struct time_ranges *set);
/* Decodes a set. If the input is malformed, it sets in->bad, empties *out and returns false. */
bool time_ranges_take(struct buf_reader *in, struct time_ranges *out);

#endif
