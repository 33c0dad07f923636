/* quota.h: keeps concurrent transactions within cron.max_jobs_per_role.
 *
 * A transaction that adds jobs counts them again at its commit, under a lock of their role. An
 * earlier lock would add waits and deadlocks that pg_cron does not have.
 */
#ifndef CAIRN_EXTENSIONS_PG_CRON_QUOTA_H
#define CAIRN_EXTENSIONS_PG_CRON_QUOTA_H

#include "server/session/session.h"

/* Makes the commit fail if the current role then has more than `limit` jobs. */
MUST_CHECK int cron_quota_check_at_commit(struct session *s, int64_t limit, struct err *err);
/* Fails with configuration_limit_exceeded (53400). */
int cron_quota_refuse(const char *role, int64_t job_count, struct err *err);

#endif
