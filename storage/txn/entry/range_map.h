/* range_map.h: what is known about the ranges of one physical table (ranges.md, N1).
 *
 * A map gives each key of each shard a group and an epoch. Epoch 0 means that nothing is known, so
 * that the key belongs to the root group. Maps are immutable and change only by merging, which is
 * commutative and idempotent. A zeroed struct is a valid map.
 *
 *     map   := is_dropped (u8), count, member x count, count, bound x count
 *     bound := shard, group, epoch, key (sized)
 *
 * The numbers are varints. The container of a map gives it a version.
 */
#ifndef CAIRN_STORAGE_TXN_ENTRY_RANGE_MAP_H
#define CAIRN_STORAGE_TXN_ENTRY_RANGE_MAP_H

#include "base/buf.h"
#include "storage/kv_range.h"

/* The first key of a range, which ends at the next bound. */
struct range_bound {
    const uint8_t *key;
    uint32_t key_len;
    uint32_t shard;
    uint32_t group, epoch;
    uint32_t version; /* The version of the directory that learned it. It is not encoded. */
};

struct range_map {
    struct range_bound *bounds;
    uint32_t *members; /* The groups that have taken part in a move of the table. */
    uint32_t bound_count, member_count;
    bool is_dropped; /* Such a map has no bounds or members, whatever is merged into it. */
};

/* Returns a map in which the ascending spans have the epochs from `epoch` on. It borrows their
 * keys. */
struct range_map range_map_make(uint16_t shard, const struct kv_span *spans, uint32_t count,
                                uint32_t group, uint32_t epoch, struct arena *arena);
/* Sets *out to the newer statement about each key, and returns whether that differs from `known`.
 * The ranges that come from `news` get `version`. The result borrows nothing. */
bool range_map_merge(const struct range_map *known, const struct range_map *news, uint32_t version,
                     struct arena *arena, struct range_map *out);
uint32_t range_map_last_epoch(const struct range_map *map);

/* In the next four functions, range->group is the root group. */

/* Returns the group that has the whole range, or 0 if several share it. */
uint32_t range_map_find_owner(const struct range_map *map, const struct kv_range *range);
/* Cuts the range at each bound, or only where the group changes. The cuts are copied. */
struct kv_ranges range_map_cut(const struct range_map *map, const struct kv_range *range,
                               bool joins_neighbors, struct arena *arena);
/* Returns the number of ranges that overlap `range`. */
uint32_t range_map_count(const struct range_map *map, const struct kv_range *range);
/* Returns the start of the range, or in reverse its end, as far as one group has it. */
struct kv_range range_map_cut_first(const struct range_map *map, const struct kv_range *range,
                                    bool is_reverse, struct arena *arena);

/* Encodes the ranges whose version is at least `version_min`. */
void range_map_put(struct buf *out, const struct range_map *map, uint32_t version_min);
/* Decodes a map that borrows the input, or sets in->bad. */
struct range_map range_map_take(struct buf_reader *in, struct arena *arena);

bool range_spans_overlap(const struct kv_span *a, const struct kv_span *b);
/* A span is encoded as two sized keys. An empty end is unbounded. An empty span sets in->bad. */
void range_span_put(struct buf *out, const struct kv_span *span);
struct kv_span range_span_take(struct buf_reader *in);

#endif
