/* cairnctl_verifier.h: computes the SCRAM verifier that is sent in place of a new password. */
#ifndef CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_VERIFIER_H
#define CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_VERIFIER_H

#include <libpq-fe.h>

#include "base/buf.h"

/* Appends the verifier, or returns false and leaves the error in the connection. It keeps the
 * role's salt, so that the server can tell the former password from a guess. That needs the right
 * to read pg_authid, and an ASCII password, which SCRAM does not normalize. */
bool ctl_verifier_put(PGconn *conn, const char *role, const char *password, struct buf *out);

#endif
