/* kv_two_phase.h: finishes simulated transactions as prepared transactions (storage/kv_prepared.h).
 *
 * Each transaction records in its note whether it should commit or roll back. Any client that finds
 * it prepared does so. That can be its own client, other clients concurrently, or other clients
 * after its node has failed.
 */
#ifndef CAIRN_TESTS_SIM_KV_TWO_PHASE_H
#define CAIRN_TESTS_SIM_KV_TWO_PHASE_H

#include "base/prng.h"
#include "storage/kv.h"

/* Replaces kv_commit. Also returns 40001 for a transaction that was deliberately rolled back. If
 * `txn` is NULL, only finishes the existing prepared transactions. */
int kv_two_phase(struct task *task, struct kv *kv, struct kv_txn *txn,
                 const struct kv_schema *names, struct prng *prng, struct err *err);

#endif
