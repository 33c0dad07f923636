/* lock_wait_log.h: logs long waits for locks and names their holders (log_lock_waits).
 *
 * One fiber on each core samples the sessions while any of them runs a statement with the setting
 * on. It asks the cluster for the holders once for all waits that have become long, so that a
 * pile-up does not cause one request for each waiter. A statement never waits for this fiber.
 * sql_core.lock_waits is set while the fiber exists, and a stopping node waits until it is NULL.
 */
#ifndef CAIRN_SERVER_STATEMENT_LOCK_WAIT_LOG_H
#define CAIRN_SERVER_STATEMENT_LOCK_WAIT_LOG_H

#include "server/session/session.h"

/* Starts the fiber if the session needs it. Call it before a statement can wait. */
void lock_wait_log_begin(const struct session *s);
/* Forgets the session's wait. Call it when a statement or the session ends. */
void lock_wait_log_end(const struct session *s, bool has_succeeded);

#endif
