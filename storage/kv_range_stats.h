/* kv_range_stats.h: the sizes and the load of tablets, as their groups' leaders estimate them.
 *
 * The requests need cluster version 15. Sizes leave out the keys that a group does not own.
 */
#ifndef CAIRN_STORAGE_KV_RANGE_STATS_H
#define CAIRN_STORAGE_KV_RANGE_STATS_H

#include "storage/kv_range.h"

struct kv_range_stats {
    struct kv_range range;
    storage_id table;     /* The base table, which differs from range.storage for an index. */
    uint64_t bytes;       /* In files and memtables. */
    uint64_t rows;        /* Old versions can count as rows. */
    double reads, writes; /* Keys or spans per second, over the last 10 to 20 seconds. */
    bool grows_at_end;    /* Many recent writes had higher keys than the earlier ones. */
    bool is_staged;       /* A job is filling the table, which is not in the catalog yet. */
};

struct kv_range_report {
    struct kv_range_stats *items; /* Ordered by storage, shard and key. */
    uint32_t count;
    uint64_t other_bytes; /* The size of the trees that are left out. */
};

/* Reports the tablets of a group. It leaves out each shard that is one tablet in its root group,
 * has fewer than `bytes_min` bytes and has no sampled load. A leader samples the load if its
 * group has a split table, and for a minute after a report with a tree of `bytes_min`. */
int kv_range_report(struct task *task, struct kv *kv, uint32_t group, uint64_t bytes_min,
                    struct arena *arena, struct kv_range_report *out, struct err *err) MUST_CHECK;
/* Reports the split, moved and loaded shards of this node's replica, at any cluster version.
 * With `is_rough`, it reads no file, and the tablets of a tree get equal shares of its size. */
int kv_range_report_local(struct task *task, struct kv *kv, uint32_t group, bool is_rough,
                          struct arena *arena, struct kv_range_report *out,
                          struct err *err) MUST_CHECK;
/* Returns whether a copy or a bulk load is still filling the physical table in this node's replica.
 * *job is the ID of its job, or 0 if it belongs to a transaction. */
bool kv_range_is_filling(struct task *task, struct kv *kv, uint32_t group, storage_id storage,
                         uint64_t *job);
/* Returns whether this node's replica of the group has taken part in a move of the table. Its
 * report then has all its tablets of that table, however small they are. */
bool kv_range_is_reported(struct kv *kv, uint32_t group, storage_id storage);
/* Returns for how long this node's replica has owned the same keys. The result is 0 while keys that
 * it has released are in transit, and UINT64_MAX if it has seen no move. */
uint64_t kv_range_settled_ms(struct kv *kv, uint32_t group);

/* These count in the node's directory the tablets that overlap a range, and those of the same shard
 * that precede a tablet. They are cheap. */
uint32_t kv_range_count(struct kv *kv, const struct kv_range *range);
uint32_t kv_range_count_before(struct kv *kv, const struct kv_range *tablet);
/* Lists the distinct groups that own keys of a shard. `groups` has room for every group ID. */
uint32_t kv_range_list_owners(struct kv *kv, const struct kv_schema *schema, uint16_t shard,
                              uint32_t *groups);

enum kv_range_measure {
    KV_RANGE_BY_SIZE,
    KV_RANGE_BY_LOAD,
    KV_RANGE_BY_SIZE_NEARBY, /* It prefers this node's replica, and waits briefly for a leader. */
};

/* Divides a range into at most `part_count` about equal parts, which cover it in key order. There
 * is one part if it cannot be divided, or if its group does not own it any more. */
int kv_range_divide(struct task *task, struct kv *kv, const struct kv_range *range,
                    enum kv_range_measure measure, uint32_t part_count, struct arena *arena,
                    struct kv_ranges *out, struct err *err) MUST_CHECK;

struct lsm_sample;

/* Acts as kv_sample for a table that has moved. Each tablet contributes by its size, from a local
 * replica or its leader. After a leader has failed to answer, only local replicas are read. */
int kv_range_sample(struct task *task, struct kv *kv, const struct lsm_sample *sample,
                    struct err *err) MUST_CHECK;

#endif
