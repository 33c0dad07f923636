/* quorum_recovery.h: the majority is lost for good, and one node goes on with what it has.
 *
 * It becomes the only node of a new cluster: one write of its identity gives it another cluster id,
 * so that none of the others is ever heard again, and a roster in which they are gone. At the next
 * start each group takes its log as it is for committed (storage/tablet/group_checkpoint.c).
 *
 * The logs of different groups may end at different moments. That is said, not mended.
 */
#ifndef CAIRN_STORAGE_PLACEMENT_QUORUM_RECOVERY_H
#define CAIRN_STORAGE_PLACEMENT_QUORUM_RECOVERY_H

#include "storage/placement/placement.h"

struct survivor {
    struct store *store;
    struct store_dir *dir; /* the store's */
    node_set answering;    /* other nodes of its cluster */
    const char *word;      /* the operator's: "plan", or the cluster's id to carry it out */
};

/* Appends to `report` what is given up and what to do next; the store must be closed afterwards.
 * 55000 while another node answers, or where a group has no whole copy here; 22023 for another
 * word. On core 0. */
int survivor_recover(struct task *task, const struct survivor *survivor, struct buf *report,
                     struct err *err) MUST_CHECK;

#endif
