/* transaction_timeout.h: the setting transaction_timeout, as PostgreSQL 17 defines it.
 *
 * The time runs from the start of the transaction, or from the moment within it at which the
 * setting became positive. It includes the time that the client is idle. When it is over, the
 * running statement is canceled and the connection ends with transaction_timeout (25P04).
 * Prepared transactions and the node's own sessions are exempt.
 */
#ifndef CAIRN_SERVER_SESSION_TRANSACTION_TIMEOUT_H
#define CAIRN_SERVER_SESSION_TRANSACTION_TIMEOUT_H

#include "server/session/session.h"

#define TRANSACTION_TIMEOUT_MESSAGE "terminating connection due to transaction timeout"

/* Starts or stops the session's timer. Call it after a transaction has begun, failed or ended, and
 * after the settings have changed. A timer that is already running keeps its deadline. */
void transaction_timeout_update(struct session *s);

#endif
