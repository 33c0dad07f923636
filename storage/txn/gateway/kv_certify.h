/* kv_certify.h: the gateway's part of SERIALIZABLE (transactions.md, V1 to V9).
 *
 * Such a transaction runs as REPEATABLE READ until it is enrolled, and again once its snapshot is
 * known to be safe. In between it has a struct kv_serial, and its requests say SERIALIZABLE.
 */
#ifndef CAIRN_STORAGE_TXN_KV_CERTIFY_H
#define CAIRN_STORAGE_TXN_KV_CERTIFY_H

#include "storage/txn/gateway/kv_txn.h"

struct kv_serial {
    hlc_time stamp, out;
    uint32_t n_groups; /* a later one refuses its reads and writes */
    struct kv_enrolment {
        hlc_time ticket; /* 0: not enrolled there */
        bool used;       /* it may have left marks there */
    } * groups;          /* by id */
};

/* Before the groups are opened for its snapshot. */
int kv_serial_begin(struct task *task, struct kv_txn *txn, uint32_t n_groups,
                    struct err *err) MUST_CHECK;
/* It is about to read the storage, here or in a fragment. */
void kv_serial_use(struct kv_txn *txn, const struct kv_schema *schema);
/* V9. *again: it needs another snapshot; else it has ended as far as the leaders know. */
int kv_serial_defer(struct task *task, struct kv_txn *txn, bool *again, struct err *err) MUST_CHECK;
/* V3 to V5: may it commit? */
int kv_serial_certify(struct task *task, struct kv_txn *txn, struct err *err) MUST_CHECK;
/* V6. commit_ts: 0 if it wrote nothing. Does not wait. */
void kv_serial_end(struct task *task, struct kv_txn *txn, bool committed, hlc_time commit_ts);

#endif
