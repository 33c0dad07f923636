/* kv_sampler.h: records the tables and keys that a sampled transaction uses (kv_workload.h). */
#ifndef CAIRN_STORAGE_TXN_GATEWAY_KV_SAMPLER_H
#define CAIRN_STORAGE_TXN_GATEWAY_KV_SAMPLER_H

#include "storage/txn/group/kv_core.h"

/* Decides whether a new transaction is sampled, and sets txn->sample if so. */
void kv_sampler_begin(struct kv_txn *txn);
/* The other functions may be called only for a transaction that is sampled. */
void kv_sampler_note_scan(struct kv_txn *txn, const struct kv_scan_spec *spec);
void kv_sampler_note_write(struct kv_txn *txn, const struct kv_write *write);
void kv_sampler_end(struct kv_txn *txn);

#endif
