/* s3_lease.h: a lock for an object store that has no locks. The lock is an object that its holder
 * rewrites every few seconds.
 *
 * The lock is free if the object is missing or is at least S3_LEASE_S seconds old by the store's
 * own clock. A holder that stalls for that long may lose it. Its writes are conditional, but on a
 * store that ignores conditions, two processes may both believe that they hold it. Call
 * s3_lease_check before each critical step. Only the process that wrote the object last passes that
 * check.
 */
#ifndef CAIRN_CLIENT_S3_S3_LEASE_H
#define CAIRN_CLIENT_S3_S3_LEASE_H

#include "client/s3/s3.h"

enum { S3_LEASE_S = 20, S3_HOLDER_MAX = 200 };

struct s3_lease;

/* Tries to take the lease at `key`, which must outlive the lease. If another process holds it, sets
 * *out to NULL and describes that process in `holder`. `config` must be the configuration of `s3`,
 * and is used to create a separate client for renewals. */
int s3_lease_take(struct s3 *s3, const struct s3_config *config, const char *key,
                  struct s3_lease **out, char holder[S3_HOLDER_MAX], struct err *err) MUST_CHECK;
int s3_lease_check(struct s3_lease *lease, bool *is_held, struct err *err) MUST_CHECK;
void s3_lease_release(struct s3_lease *lease); /* Releases the lease. Accepts NULL. */

#endif
