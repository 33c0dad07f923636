/* portal_snapshot.h: describes a portal's statement, so that the gateway can choose its snapshot
 * (transactions.md, R16 to R18). */
#ifndef CAIRN_SERVER_QUERY_PORTAL_PORTAL_SNAPSHOT_H
#define CAIRN_SERVER_QUERY_PORTAL_PORTAL_SNAPSHOT_H

#include "server/query/portal/portal.h"

/* Returns whether the statement is a query that neither locks rows nor needs the latest ones. */
bool portal_is_plain_query(const struct session *s, const struct portal *p);
/* Returns everything about the planned statement that decides its enum read_strategy. */
struct kv_statement portal_describe_statement(const struct session *s, const struct portal *p,
                                              bool can_retry);
/* Begins the portal's statement in the storage layer and fills p->read. The caller sets
 * *is_provisional if the statement will run at once and can be retried. The flag stays set only if
 * the snapshot is provisional, and the caller must then call exec_defer_snapshot. Fails with
 * KV_RETRY_GATE if a table lock is in the way. */
int portal_begin_reading(struct task *task, struct session *s, struct portal *p,
                         bool *is_provisional, struct err *err) MUST_CHECK;
/* Returns whether a portal with snapshot.may_restart, which has produced its first rows, must
 * withhold them because it may still need a read restart. */
bool portal_must_withhold(struct portal *p);
/* Called after an attempt, counted from 0, has failed with `code`. Returns false if another attempt
 * is useless because an enclosing statement needs a new snapshot. */
bool portal_prepare_snapshot_retry(struct session *s, struct portal *p, enum kv_retry retry,
                                   int attempt, int code);
/* Fails with serialization_failure (40001) in such a way that the statement is retried. */
int portal_request_restart(struct session *s, const char *reason, struct err *err) MUST_CHECK;

#endif
