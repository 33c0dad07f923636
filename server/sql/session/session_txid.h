/* session_txid.h: what txid_current() answers.
 *
 *     txid = tick * 64 + node - 1        tick: 32 us of the wall clock since 2020
 *
 * A node gives no tick twice, so no two transactions of a cluster have one number, and numbers rise
 * with the time of asking as far as clocks agree. They stay below 2^53, which JSON readers hold
 * exactly, for a hundred years. Nothing is stored or sent: nobody knows what became of one.
 */
#ifndef CAIRN_SERVER_SQL_SESSION_SESSION_TXID_H
#define CAIRN_SERVER_SQL_SESSION_SESSION_TXID_H

#include "server/sql/session/session.h"

/* The transaction's, from the first question on. */
int64_t session_txid(struct session *s);
/* It was asked for, or the transaction has written. */
bool session_has_txid(const struct session *s);

#endif
