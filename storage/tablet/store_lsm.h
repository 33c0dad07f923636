/* store_lsm.h: for tablets that belong to no group (lsm/lsm_temp.h). */
#ifndef CAIRN_STORAGE_TABLET_STORE_LSM_H
#define CAIRN_STORAGE_TABLET_STORE_LSM_H

struct store;

struct lsm_node *store_lsm_node(const struct store *store);

#endif
