/* apply_int.h: the worker of one subscription. It is a supervising fiber with two children on the
 * same core, of which one applies the stream and the other copies tables. */
#ifndef CAIRN_SERVER_REPLICATION_APPLY_APPLY_INT_H
#define CAIRN_SERVER_REPLICATION_APPLY_APPLY_INT_H

#include "server/replication/apply/apply_session.h"
#include "server/subscription/subscription_store.h"

#define APPLY_MS UINT64_C(1000000)

struct apply_child {
    struct task *fiber; /* It is NULL after the child has ended. */
    struct apply_session session;
    uint32_t failure_count; /* Since its last success. */
};

struct apply_worker {
    struct sql_node *node;
    const struct cat_object *subscription;
    struct task *supervisor;
    struct apply_child applier, copier;

    /* A claim sets these fields. */
    struct subscription_control control;
    struct arena arena;
    struct intmap tables;    /* By OID, struct subscription_table. */
    uint64_t hold_lsn;       /* Nothing beyond it is confirmed (subscriptions.md, U4). */
    uint64_t replay_end_lsn; /* The transactions before it arrive for the second time (U7). */

    bool is_stopping;
    bool is_claim_due; /* The applier should end between two transactions. */
    bool is_disable_due;
    bool is_streaming, is_busy; /* The applier is connected, and has work that is not committed. */
    mono_ns connected_at;
    uint64_t applied_lsn;
    uint64_t single_until_lsn;         /* Up to here, each transaction commits alone (U6). */
    struct subscription_status status; /* Its counts and its error have not been stored yet. */
};

/* Returns true for a conflict, a cancellation or an outage within this cluster. */
static inline bool apply_is_transient(int code)
{
    const char *state = err_sqlstate(code);
    return strncmp(state, "40", 2) == 0 || strncmp(state, "57", 2) == 0 || code == ERR_SYSTEM_ERROR;
}

/* Works until the subscription is disabled or has a new revision, or the task is canceled. */
void apply_worker_run(struct task *task, struct sql_node *node,
                      const struct cat_object *subscription);
/* Applies changes until it fails, or returns 0 to be started again without an error. */
int apply_stream_run(struct apply_worker *w, struct err *err) MUST_CHECK;
/* Tells the publisher the position, if the applier is connected. */
void apply_stream_confirm(struct apply_worker *w, bool is_reply_requested);
/* Copies one table in one transaction. */
int apply_copy_run(struct apply_worker *w, uint32_t table_oid, struct err *err) MUST_CHECK;

#endif
