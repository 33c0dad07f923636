/* cluster_waiters.h: statements that wait for a lock survive faults between the nodes. */
#ifndef CAIRN_TESTS_SIM_CLUSTER_CLUSTER_WAITERS_H
#define CAIRN_TESTS_SIM_CLUSTER_CLUSTER_WAITERS_H

#include "tests/sim/cluster/cluster_world.h"

/* Runs the scenario in a fiber of the clients' machine. It needs three healthy nodes. */
void cluster_waiters_run(struct task *task, struct world *w);

#endif
