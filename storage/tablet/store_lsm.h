/* store_lsm.h: gives access to the store's LSM engine, for temporary tablets that belong to no Raft
 * group (lsm/lsm_temp.h). */
#ifndef CAIRN_STORAGE_TABLET_STORE_LSM_H
#define CAIRN_STORAGE_TABLET_STORE_LSM_H

struct store;

struct lsm_node *store_lsm_node(const struct store *store);

#endif
