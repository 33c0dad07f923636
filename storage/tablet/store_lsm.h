/* store_lsm.h: sizes, maintains and measures the store's LSM engine as a whole. */
#ifndef CAIRN_STORAGE_TABLET_STORE_LSM_H
#define CAIRN_STORAGE_TABLET_STORE_LSM_H

#include "storage/lsm/lsm_backlog.h"

struct store;
struct task;

/* Returns the engine, which temporary tablets use without a Raft group (lsm/lsm_temp.h). */
struct lsm_node *store_lsm_node(const struct store *store);
/* Returns how many compactions may run at once, or 0 for the engine's default. */
uint32_t store_lsm_compactions_max(const struct store *store);
/* Returns how many table files may stay open, or 0 for the engine's default. */
uint32_t store_lsm_open_files_max(const struct store *store);
/* Starts the background work of tablets that no write triggers (lsm_purge_if_idle). */
void store_lsm_maintain(struct task *task, struct store *store);
/* Returns the totals of all replicated tablets. */
struct lsm_backlog store_lsm_backlog(struct task *task, struct store *store);

#endif
