/* cluster_members.h: an operator for the simulated cluster, and what must become of his orders. */
#ifndef CAIRN_TESTS_SIM_CLUSTER_CLUSTER_MEMBERS_H
#define CAIRN_TESTS_SIM_CLUSTER_CLUSTER_MEMBERS_H

#include "storage/tablet/store.h"

/* A fiber beside the clients; arg: struct cluster_work. Drains, decommissions, replaces and
 * recommissions any node at any time: what would do harm is for the cluster to refuse. */
void members_operate(struct task *task, void *arg);
/* Another such fiber, for a run in which every request is also served a second time, later. It
 * drains and recommissions a node again and again, and no copy of an order may undo a later one. */
void members_take_orders_back(struct task *task, void *arg);
/* How many nodes this store knows, if they all serve and stay and its groups have come to rest on
 * three of them; else 0. */
uint32_t members_settled(const struct store *store);
/* Has this node its share of the data groups' copies, are there enough and do all take tablets, and
 * is nothing left here of those that have moved away? */
bool members_have_share(const struct store *store);

#endif
