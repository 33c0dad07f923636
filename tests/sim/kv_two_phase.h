/* kv_two_phase.h: transactions of a simulator end by way of storage/kv_prepared.h.
 *
 * Each says in its note how it is to end, and whoever finds it parked does that: its own client,
 * others at the same time, or others after its node has died.
 */
#ifndef CAIRN_TESTS_SIM_KV_TWO_PHASE_H
#define CAIRN_TESTS_SIM_KV_TWO_PHASE_H

#include "base/prng.h"
#include "storage/kv.h"

/* In place of kv_commit. 40001 also for one that was rolled back. txn NULL: ends the others. */
int kv_two_phase(struct task *task, struct kv *kv, struct kv_txn *txn,
                 const struct kv_schema *names, struct prng *prng, struct err *err);

#endif
