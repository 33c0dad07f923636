/* s3_lease.h: a lock in a store that has none: an object that its holder writes anew every few
 * seconds.
 *
 * It is free when it is missing, or S3_LEASE_S old by the store's own clock. A holder that stood
 * still for so long may have lost it, and two who come at the same moment may both believe to have
 * it: so ask s3_lease_check before each step that matters. Only the one who wrote last passes.
 */
#ifndef CAIRN_CLIENT_S3_S3_LEASE_H
#define CAIRN_CLIENT_S3_S3_LEASE_H

#include "client/s3/s3.h"

enum { S3_LEASE_S = 20, S3_HOLDER_MAX = 200 };

struct s3_lease;

/* `config` is that of `s3`: renewals go through a client of their own. *out NULL: somebody else has
 * it, and `holder` says who. The key is borrowed. */
int s3_lease_take(struct s3 *s3, const struct s3_config *config, const char *key,
                  struct s3_lease **out, char holder[S3_HOLDER_MAX], struct err *err) MUST_CHECK;
int s3_lease_check(struct s3_lease *lease, bool *is_held, struct err *err) MUST_CHECK;
void s3_lease_give(struct s3_lease *lease); /* NULL is fine */

#endif
