/* kv_work_ranges.h: a client that splits, merges and moves the tablets of the workload's tables. */
#ifndef CAIRN_TESTS_SIM_KV_WORK_RANGES_H
#define CAIRN_TESTS_SIM_KV_WORK_RANGES_H

#include "tests/sim/kv_work.h"

struct store;

/* Starts the client, which ends with the others. `node` must have `stop` and `running`. */
void kv_work_ranges_start(struct kv_work *w, const struct kv_work_node *node, struct store *store);

#endif
