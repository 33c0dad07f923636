/* cache_policy.h: chooses what a cache of plans or statistics evicts.
 *
 * Least-recently-used eviction has no hits at all once tenants take turns and need slightly more
 * than the cache holds. This policy, after LIRS by Jiang and Zhang, keeps a stable part of them.
 *
 * A new item is cold, and cold items are evicted first. An item becomes hot when it is used again,
 * even if it was evicted in between. Once the hot items fill their share, an item displaces only
 * those that have been unused since before its own previous use. Time is counted in uses.
 */
#ifndef CAIRN_SERVER_QUERY_PLAN_CACHE_POLICY_H
#define CAIRN_SERVER_QUERY_PLAN_CACHE_POLICY_H

#include "base/list.h"
#include "server/query/plan/tag_table.h"

struct cache_item {
    struct list_node link;
    uint64_t hash; /* Identifies the item after it has been removed. */
    uint64_t size_bytes;
    uint64_t number; /* Its place in the order of additions. */
    uint32_t used_at;
    bool is_hot;
};

struct cache_limits {
    uint64_t bytes_max;
    uint64_t cold_bytes_max;
    uint32_t kept_count; /* The items of the last so many additions stay, whatever their size. */
};

struct cache_segment {
    struct list items; /* The next one to be evicted comes first. */
    uint64_t size_bytes;
};

struct cache_policy {
    struct cache_limits limits;
    struct cache_segment hot, cold;
    struct tag_table history; /* When removed items were last used. */
    uint64_t added_count;
    uint32_t now; /* It may wrap around. */
};

void cache_policy_init(struct cache_policy *policy, struct cache_limits limits);
/* Frees the history. The caller must have removed all items. */
void cache_policy_done(struct cache_policy *policy);
/* Adds an item. The caller must then remove victims until there is none. */
void cache_policy_add(struct cache_policy *policy, struct cache_item *item, uint64_t hash,
                      uint64_t size_bytes);
/* Makes a cold item hot if that displaces no other. The item must be known to be reused. */
void cache_policy_favor(struct cache_policy *policy, struct cache_item *item);
/* Records a use of an item. */
void cache_policy_touch(struct cache_policy *policy, struct cache_item *item);
void cache_policy_remove(struct cache_policy *policy, struct cache_item *item);
/* Returns the item to evict, or NULL if the cache is within its limits or has nothing to give up.
 * With `is_short_of_memory`, the cache counts as full. */
struct cache_item *cache_policy_victim(const struct cache_policy *policy, bool is_short_of_memory);
/* Returns any item, or NULL if there is none. */
struct cache_item *cache_policy_any(const struct cache_policy *policy);

#endif
