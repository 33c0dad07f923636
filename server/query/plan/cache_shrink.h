/* cache_shrink.h: makes the caches of a core give back memory when the node is short of it. */
#ifndef CAIRN_SERVER_QUERY_PLAN_CACHE_SHRINK_H
#define CAIRN_SERVER_QUERY_PLAN_CACHE_SHRINK_H

struct cache_policy;
struct plan_cache;
struct sql_node;
struct stat_cache;

/* Returns the next item to evict while the cache exceeds an eighth of its limit, or NULL. */
struct cache_item *cache_policy_surplus(struct cache_policy *policy);
/* These functions evict all such items. */
void plan_cache_shrink(struct plan_cache *cache);
void stat_cache_shrink(struct stat_cache *cache);
/* These functions adapt the limit of a cache to a new size of the statements' pool. */
void plan_cache_resize(struct plan_cache *cache, const struct sql_node *node);
void stat_cache_resize(struct stat_cache *cache, const struct sql_node *node);

#endif
