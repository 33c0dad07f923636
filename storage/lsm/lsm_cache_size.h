/* lsm_cache_size.h: changes the size of a node's block cache while the node runs. */
#ifndef CAIRN_STORAGE_LSM_LSM_CACHE_SIZE_H
#define CAIRN_STORAGE_LSM_LSM_CACHE_SIZE_H

#include <stdint.h>

struct lsm_node;

/* Limits the cache to a percentage of its configured size, and evicts what exceeds that. */
void lsm_cache_size_set(struct lsm_node *node, uint32_t percent);

#endif
