/* ldap_exchange.h: the blocking calls into OpenLDAP's library, for the threads of ldap_client.h. */
#ifndef CAIRN_BASE_OS_LDAP_EXCHANGE_H
#define CAIRN_BASE_OS_LDAP_EXCHANGE_H

#include "base/buf.h"
#include "base/os/ldap_client.h"

struct ldap_library;

struct ldap_outcome {
    const char *refusal; /* A static text, or NULL if the password is right. */
    struct buf dn;
    struct buf groups; /* Each group ends with a zero byte. */
    uint32_t n_groups;
};

/* Loads and initializes the library, which is never unloaded. The caller frees *out with free. Two
 * calls must not run at once. Fails with connection_failure (08006). */
MUST_CHECK int ldap_library_load(struct ldap_library **out, struct err *err);
/* Runs the request over a connected socket, and closes the socket. There is no timeout, so the
 * caller must be able to shut the socket down. Fails with connection_failure (08006). */
MUST_CHECK int ldap_exchange_run(const struct ldap_library *library, int take_fd,
                                 const struct ldap_address *server,
                                 const struct ldap_request *request, struct ldap_outcome *out,
                                 struct err *err);

#endif
