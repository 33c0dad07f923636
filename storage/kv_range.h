/* kv_range.h: the key ranges into which the shards of a physical table are divided (ranges.md).
 *
 * The functions without a task read the node's directory, from any core. Their answers can be
 * outdated, and can change between two calls. A leader then answers TXN_MOVED (ranges.md, N4).
 */
#ifndef CAIRN_STORAGE_KV_RANGE_H
#define CAIRN_STORAGE_KV_RANGE_H

#include "storage/kv.h"

/* The span's start is never NULL, and is empty in the first range of a shard. */
struct kv_range {
    storage_id storage;
    uint16_t shard;
    uint32_t group;
    struct kv_span span;
};

struct kv_ranges {
    struct kv_range *items;
    uint32_t count;
};

/* Returns false if each shard is known only in its root group. This is cheap. */
bool kv_range_has_moved(struct kv *kv, storage_id storage);
/* Returns the number of groups that have taken part in moves of a base table or its indexes. */
uint32_t kv_range_member_count(struct kv *kv, storage_id table);
/* Returns a number that rises from 0 whenever the node learns of a move. */
uint64_t kv_range_move_count(struct kv *kv);

/* Returns the tablets of a shard in key order. */
struct kv_ranges kv_range_list(struct kv *kv, const struct kv_schema *schema, uint16_t shard,
                               struct arena *arena);
/* Cuts the span wherever the group changes, and returns at least one piece. The pieces are in key
 * order, and keep the span's flags. If `span` is NULL, they cover the shard. */
struct kv_ranges kv_range_route(struct kv *kv, const struct kv_schema *schema, uint16_t shard,
                                const struct kv_span *span, struct arena *arena);
/* Returns only the first of these pieces, or in reverse the last. The span must have a start. */
struct kv_range kv_range_route_first(struct kv *kv, const struct kv_schema *schema, uint16_t shard,
                                     const struct kv_span *span, bool is_reverse,
                                     struct arena *arena);
uint32_t kv_range_group_of(struct kv *kv, const struct kv_schema *schema, uint16_t shard,
                           const uint8_t *key, uint32_t key_len);

/* These add groups to the `count` distinct ones in `groups`, which has room for every group ID, and
 * return the new count. The first adds those that own keys of the physical table. The second adds
 * the members of its base table, which include the root groups (ranges.md, N12). */
uint32_t kv_range_add_owners(struct kv *kv, const struct kv_schema *schema, uint32_t *groups,
                             uint32_t count);
uint32_t kv_range_add_members(struct kv *kv, const struct kv_schema *schema, uint32_t *groups,
                              uint32_t count);

/* Learns every move of the base table and its indexes that was confirmed before the call. */
int kv_range_refresh(struct task *task, struct kv *kv, const struct kv_schema *schema,
                     struct err *err) MUST_CHECK;

/* The ranges of the next functions are disjoint and name the same group. They
 * leave out the ranges that this group does not own or cannot change now, and count the others.
 * They may have taken effect even after an error. A long list takes effect in several steps
 * (ranges.md, N17). */

/* Makes each range one tablet, which splits and merges the tablets that it overlaps. */
int kv_range_define(struct task *task, struct kv *kv, struct kv_ranges ranges, uint32_t *done_count,
                    struct err *err) MUST_CHECK;
/* Makes each range a tablet of the group `target`. No file is copied on a node that has replicas of
 * both groups. */
int kv_range_move(struct task *task, struct kv *kv, struct kv_ranges ranges, uint32_t target,
                  uint32_t *done_count, struct err *err) MUST_CHECK;
/* Acts as kv_range_move, but also moves the gaps between locked keys, and counts each
 * gap. A locked key stays behind in a tablet of its own, a *remnant* (ranges.md, N5). */
int kv_range_move_gaps(struct task *task, struct kv *kv, struct kv_ranges ranges, uint32_t target,
                       uint32_t *done_count, struct err *err) MUST_CHECK;

#endif
