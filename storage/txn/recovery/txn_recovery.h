/* txn_recovery.h: the background work for transactions. It determines and distributes the outcomes
 * of commits, detects deadlocks and performs periodic maintenance. */
#ifndef CAIRN_STORAGE_TXN_TXN_RECOVERY_H
#define CAIRN_STORAGE_TXN_TXN_RECOVERY_H

#include "storage/txn/group/txn_group.h"

/* ---- recovery and maintenance ---- */

/* Starts a background task that finds out or decides the outcome of the transaction and resolves it
 * in this group. At most one such task runs per transaction. */
void txn_recover_start(struct txn_group *g, struct lock_txn *txn);
/* A transaction whose outcome is final. */
struct txn_decided {
    struct kv_txn_id txn;
    uint64_t session;
    uint32_t anchor_group;
    uint32_t epoch;
    uint8_t outcome; /* Either TXN_COMMITTED or TXN_ABORTED. */
    /* Whether the Raft groups passed with this struct are all of the transaction's participants.
     * Only then can the records that the groups keep of its outcome be deleted afterwards. */
    bool all;
    bool may_announce; /* The gateway has seen all groups prepare in `epoch` (commit_notice.h). */
    uint32_t n_groups;
    hlc_time ts;
};
/* Sends the outcome of the transaction to `groups` in the background. */
void txn_finish_start(struct kv_core *core, const struct txn_decided *decided,
                      const uint32_t *groups);
/* Returns the outcome of one of the core's own transactions if some group has yet to resolve it,
 * and otherwise NULL. The result is valid until the fiber yields. */
const struct txn_decided *txn_finish_find(const struct kv_core *core, const struct kv_txn_id *id);
/* Releases the transaction's replicated locks in `group` in the background. */
void txn_drop_kept(struct kv_core *core, const struct kv_txn_id *txn, uint32_t group);
/* A Raft group keeps the outcome of a transaction for at least this long (O8, O9). */
#define TXN_KEEP_TRACES_NS (UINT64_C(600) * 1000 * TXN_MS)
struct kv_commit_ticket;
struct kv_send_time;
/* Queries the outcome of a commit until it is known, and decides it if necessary. answer->verdict
 * becomes TXN_COMMITTED, TXN_ABORTED or TXN_GONE. Fails with
 * statement_completion_unknown (40003) if the group could have forgotten a commit (O11). */
int txn_resolve_outcome(struct task *task, struct kv *kv, const struct kv_commit_ticket *commit,
                        const struct kv_send_time *sent, uint64_t deadline_ns,
                        struct txn_answer *answer, struct err *err) MUST_CHECK;
void txn_maintenance_start(struct task *task, struct kv *kv);
void txn_finishers_stop(struct kv_core *core);

/* Returns whether the node that runs the transaction (its gateway) can be reached and reports that
 * it is committing the transaction. If it has decided the outcome, `answer` gets the verdict, the
 * epoch and the timestamp. Otherwise `answer` stays unchanged. */
bool txn_gateway_is_committing(struct task *task, struct kv *kv, const struct kv_txn_id *txn,
                               struct txn_answer *answer);
/* Returns whether the transaction still exists on the node that runs it (its gateway). Also returns
 * true if that node cannot be reached. */
bool txn_gateway_knows(struct task *task, struct kv *kv, const struct kv_txn_id *txn);

/* ---- deadlocks ---- */

/* Reports to the node that runs the transaction `waiter` that the transaction is waiting for
 * `others` in this Raft group. `since` is the start time of the wait and also identifies the wait.
 * Returns false if the report was certainly dropped. */
bool txn_edges_push(struct txn_group *g, const struct kv_txn_id *waiter, hlc_time since,
                    struct lock_txn *const *others, uint32_t n);
/* Sets the error deadlock_detected (40P01) with the transaction's deadlock report, and returns the
 * code. */
int txn_fail_deadlock(const struct kv_txn *txn, struct err *err);
void txn_deadlock_register(struct kv *kv);

/* Asks the gateways now about the SERIALIZABLE transactions that moves have carried (V6, N13). */
void txn_upkeep_check_carried(struct task *task, struct txn_group *g);

#endif
