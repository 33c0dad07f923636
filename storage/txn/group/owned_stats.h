/* owned_stats.h: measures the tablets of a replica, without the foreign keys of its trees.
 *
 * The functions run on the group's core. Those with a task pin a tree before they wait, and do not
 * use the group afterwards.
 */
#ifndef CAIRN_STORAGE_TXN_GROUP_OWNED_STATS_H
#define CAIRN_STORAGE_TXN_GROUP_OWNED_STATS_H

#include "storage/kv_range_stats.h"
#include "storage/lsm/lsm.h"

struct txn_group;

/* Appends a struct tablet_id for each tree of the tables that have been split or moved. */
void owned_stats_list_trees(struct txn_group *g, struct buf *out);
/* Moves the distinct trees of such a list to its front, in order, and returns their number. */
size_t owned_stats_sort_trees(struct buf *trees);

/* Appends a struct kv_range_stats, without a load, for each tablet that the group has in a tree.
 * With `is_rough`, it reads no file, and the tablets get equal shares of the tree. */
int owned_stats_add_tablets(struct task *task, struct txn_group *g, struct lsm *lsm, bool is_rough,
                            struct arena *arena, struct buf *out, struct err *err) MUST_CHECK;

/* The parts of a tree that its group owns, from 0 to 1. */
struct owned_share {
    double bytes, rows;
};

/* It waits only if the table has moved. The result is rough if a file is unreadable. */
struct owned_share owned_stats_find_share(struct task *task, struct txn_group *g, struct lsm *lsm);

#endif
