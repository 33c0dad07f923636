/* lsm_cache_size.h: changes the sizes of a running node's block cache and memtables. */
#ifndef CAIRN_STORAGE_LSM_LSM_CACHE_SIZE_H
#define CAIRN_STORAGE_LSM_LSM_CACHE_SIZE_H

#include <stdint.h>

struct lsm_node;

/* Limits the cache to a percentage of its configured size, and evicts what exceeds that. */
void lsm_cache_size_set(struct lsm_node *node, uint32_t percent);
/* Sets the budget of all memtables. The next writes flush what exceeds it. */
void lsm_memtable_budget_set(struct lsm_node *node, uint64_t bytes);
uint64_t lsm_memtable_budget(const struct lsm_node *node);

#endif
