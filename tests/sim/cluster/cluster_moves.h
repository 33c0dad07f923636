/* cluster_moves.h: scenes about the time during which a move blocks its keys (ranges.md, N17 and
 * N18). They run instead of the workload. */
#ifndef CAIRN_TESTS_SIM_CLUSTER_CLUSTER_MOVES_H
#define CAIRN_TESTS_SIM_CLUSTER_CLUSTER_MOVES_H

#include "tests/sim/cluster/cluster_world.h"

/* The calls of malloc so far. Only cluster_sim counts them, through the linker. */
extern uint64_t moves_allocation_count;

/* Fills all disks at each step of a move, and checks that reads and DROP TABLE go on. */
void moves_fill_disks(struct world *w);
/* Compares the work of the moves that split groups of 200 and of 2,000 tables. */
void moves_count_work(struct world *w);

#endif
