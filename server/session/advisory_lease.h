/* advisory_lease.h: renews a session's advisory locks, and ends the session before another one can
 * get them (docs/internals/lock-leases.md). A timer does this, so it covers idle sessions too. */
#ifndef CAIRN_SERVER_SESSION_ADVISORY_LEASE_H
#define CAIRN_SERVER_SESSION_ADVISORY_LEASE_H

#include "server/session/session.h"

/* Extends the lease to a new lock that was requested at `asked_us` on the store's clock. Then acts
 * as advisory_lease_check, because the grant may be old. */
int advisory_lease_add(struct task *task, struct session *s, uint64_t asked_us,
                       struct err *err) MUST_CHECK;
/* Ends the lease if the session has no advisory lock left. */
void advisory_lease_update(struct session *s);
/* Waits until the session's locks have been renewed recently. Fails with admin_shutdown (57P01) if
 * one is lost. */
int advisory_lease_check(struct task *task, struct session *s, struct err *err) MUST_CHECK;
/* Frees the lease of a session that has released all its locks. */
void advisory_lease_destroy(struct task *task, struct session *s);

#endif
