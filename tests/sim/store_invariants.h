/* store_invariants.h: checks the internal state of a store and of its replicas. */
#ifndef CAIRN_TESTS_SIM_STORE_INVARIANTS_H
#define CAIRN_TESTS_SIM_STORE_INVARIANTS_H

#include "storage/tablet/store.h"

/* Aborts the process if an invariant is violated. The invariants hold whenever no code of the store
 * is running, even if its fibers are waiting. The check reads the state of all cores, so only a
 * simulator may call it. It changes nothing, and skips a store that is stopping or has failed. */
void store_invariants_check(const struct store *store);

#endif
