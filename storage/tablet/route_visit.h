/* route_visit.h: visits many of a node's replicas with one call to each core.
 *
 * A call for each group would wake two threads for every idle replica, and would wait for a busy
 * core just as often.
 */
#ifndef CAIRN_STORAGE_TABLET_ROUTE_VISIT_H
#define CAIRN_STORAGE_TABLET_ROUTE_VISIT_H

#include "storage/tablet/store_int.h"

struct route_visit {
    struct store *store;
    uint32_t route_count; /* Routes that are added later are left out. */
    bool is_for_leaders;  /* Whether only the groups count that the node leads. */
    /* It runs on the group's core, and never for two groups at a time. */
    void (*visit)(void *arg, struct store_route_entry *route);
    void *arg;
};

/* Visits the replicas in no particular order, and returns when all cores have finished. */
void route_visit_run(struct task *task, struct route_visit visit);

#endif
