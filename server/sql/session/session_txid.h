/* session_txid.h: what txid_current() and txid_status() answer.
 *
 *     txid = tick * 64 + node - 1        tick: 32 us of the wall clock since 2020
 *
 * A node gives no tick twice, so no two transactions of a cluster have one number, and numbers rise
 * with the time of asking as far as clocks agree. They stay below 2^53, which JSON readers hold
 * exactly, for a hundred years. Nothing is stored: what became of one is asked of the node that
 * gave it, which remembers for a while (txid_status.h).
 */
#ifndef CAIRN_SERVER_SQL_SESSION_SESSION_TXID_H
#define CAIRN_SERVER_SQL_SESSION_SESSION_TXID_H

#include "server/sql/session/session.h"
#include "server/sql/session/txid_status.h"

/* The transaction's, from the first question on. */
int64_t session_txid(struct session *s);
/* It was asked for, or the transaction has written. */
bool session_has_txid(const struct session *s);

/* It has ended, or is prepared: TXID_UNKNOWN. Only the first call counts. */
void session_txid_end(struct session *s, enum txid_fate fate);
/* *status: PostgreSQL's words; NULL: nobody knows any more. 22023: it has not been given. */
int session_txid_status(struct task *task, struct session *s, uint64_t txid, const char **status,
                        struct err *err) MUST_CHECK;

/* Node level, around the life of rpc: answers other nodes (before rpc_listen). */
void session_txids_open(struct sql_node *node);
void session_txids_close(struct sql_node *node);

#endif
