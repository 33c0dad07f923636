/* session_txid.h: transaction IDs, which txid_current() and xmin show.
 *
 * A transaction gets its ID when it first stamps a row, or when a client asks. IDs come from one
 * counter (sequence/txid_counter.h), in blocks (txid_block.h). A transaction's outcome is known to
 * the node that assigned its ID, which remembers the recent ones (txid_status.h).
 *
 * Below ROW_STAMP_LEVEL, IDs follow the clock instead:
 *
 *     txid = tick * 64 + node - 1        tick: hybrid clock since 2020, in units of 32 us
 *
 * Once a cluster has had a node number above 64, they have the wide form tick / 2 * 320 + node - 1
 * with an even tick. A node never uses a tick twice. All IDs stay below 2^53, so JSON parsers
 * represent them exactly.
 */
#ifndef CAIRN_SERVER_SESSION_SESSION_TXID_H
#define CAIRN_SERVER_SESSION_SESSION_TXID_H

#include "server/session/session.h"
#include "server/session/txid_status.h"

/* How long a block lasts on a single node, and on one that renews it in the background. */
enum { TXID_LONG_LIFETIME_US = 30 * 60 * 1000 * 1000 };

/* A value of pg_current_snapshot() in the format of types/type/module/snapshot.h. */
struct txid_snapshot {
    hlc_time read_ts;
    uint32_t size_bytes;
    uint8_t value[];
};

/* Returns whether IDs come from the counter. */
bool session_txids_are_counted(const struct sql_node *node);
/* Sets s->txn.txid unless the transaction has an ID. */
int session_txid_assign(struct task *task, struct session *s, struct err *err) MUST_CHECK;
/* The same for a client that asks for the ID. For the next minute, the node draws each ID singly,
 * so that such clients find them in the order of their transactions on all nodes. */
int session_txid_request(struct task *task, struct session *s, struct err *err) MUST_CHECK;
/* Sets *next to a value above the IDs of all transactions that had ended at `time`. */
int session_txid_next(struct task *task, struct session *s, hlc_time time, uint64_t *next,
                      struct err *err) MUST_CHECK;
/* Implements age(xid). */
int session_txid_age(struct task *task, struct session *s, uint32_t xid, int32_t *age,
                     struct err *err) MUST_CHECK;
/* Returns the lowest ID that any node takes from its hybrid clock once that has reached `time`. */
uint64_t session_txid_after(const struct sql_node *node, hlc_time time);
/* Returns true if the transaction has been assigned an ID or has written data. */
bool session_has_txid(const struct session *s);

/* Records the outcome of the session's transaction, which snapshots see from `ended_at` on, or from
 * now on if that is 0. For a prepared transaction the outcome is TXID_UNKNOWN. Only the first call
 * for a transaction has an effect. */
void session_txid_end(struct session *s, enum txid_outcome fate, hlc_time ended_at);
/* Returns how long after it was sent a commit can take effect, on the clock of any node (R20). */
uint64_t session_txid_grace_us(const struct sql_node *node);
/* Returns the time by which a request whose outcome is unknown has taken effect, if ever. */
hlc_time session_txid_grace_end(const struct sql_node *node);
/* Sets *status to PostgreSQL's text for the state of a transaction, or to NULL if the state is no
 * longer known. Fails with invalid_parameter_value (22023) if the ID has not been assigned yet. */
int session_txid_status(struct task *task, struct session *s, uint64_t txid, const char **status,
                        struct err *err) MUST_CHECK;

/* Creates the node's table of transaction outcomes and registers the RPC handler through which
 * other nodes query it. Call it before rpc_listen. */
void session_txids_open(struct sql_node *node);
/* Returns the ID that a node assigns at a tick. The wide form needs an even tick. */
uint64_t session_txid_make(uint64_t tick, uint32_t node, bool is_wide);
/* Call it when the node starts to serve. The outcomes of all earlier IDs are unknown. */
void session_txids_start(struct sql_node *node);
/* Gives up the IDs that the node has drawn, when the counter is replaced by another cluster's. */
void session_txids_discard(struct sql_node *node);
void session_txids_close(struct sql_node *node);

#endif
