/* ldap_client.h: checks a password against an LDAP directory, with OpenLDAP's library.
 *
 * The library blocks, so each check runs on a detached thread of its own, which also loads the
 * library. The calling fiber sleeps meanwhile. When its time is over or it is canceled, it shuts
 * the thread's socket down and returns without waiting for the thread.
 *
 * Invariants:
 * 1. No core and no shared worker thread ever waits for a directory.
 * 2. Each server has at most LDAP_CHECKS_MAX threads, so it cannot use up those of another server.
 *    Further checks wait for a place. They fail at once if the server's last check has timed out.
 * 3. An empty password is never sent, because a directory accepts it as an anonymous bind.
 * 4. With TLS, the server's certificate and name are always verified. Referrals are not followed.
 */
#ifndef CAIRN_BASE_OS_LDAP_CLIENT_H
#define CAIRN_BASE_OS_LDAP_CLIENT_H

#include "base/arena.h"
#include "base/runtime/task.h"

enum { LDAP_CHECKS_MAX = 32 };
/* In a group filter, this placeholder stands for the DN of the user. */
#define LDAP_USER_DN "$dn"

enum ldap_security { LDAP_CLEARTEXT, LDAP_START_TLS, LDAP_OVER_TLS };
enum ldap_scope { LDAP_IN_BASE, LDAP_IN_CHILDREN, LDAP_IN_SUBTREE };

struct ldap_address {
    const char *host;
    uint16_t port;
};

struct ldap_request {
    enum ldap_security security;
    const char *ca_file; /* NULL stands for the authorities that OpenLDAP is configured with. */
    uint32_t timeout_s;
    /* If `user_dn` is NULL, the user is the only entry that the search finds. */
    const char *user_dn, *password;
    const char *base, *filter;
    enum ldap_scope scope;
    /* The account for searches. Without it, the user's entry is searched anonymously, and the
     * groups are searched as the user. */
    const char *search_dn, *search_password;
    /* The groups are the values of an attribute of the user's entry, and the DNs of the entries
     * that a search finds. `group_attribute` and `group_base` may be NULL. */
    const char *group_attribute, *group_base, *group_filter;
};

struct ldap_reply {
    const char *refusal; /* NULL if the password is right. Otherwise the reason, for the log. */
    const char *dn;
    const char **groups;
    uint32_t n_groups;
};

struct ldap_client;

struct ldap_client *ldap_client_create(void);
/* Releases the caller's reference. Threads that are still running hold their own. */
void ldap_client_unref(struct ldap_client *client);
/* Asks one server, and allocates the reply in the arena. Any core may call it. Fails with
 * connection_failure (08006) if the server gives no usable answer in time, or with the error of the
 * task's cancellation. */
MUST_CHECK int ldap_client_check(struct task *task, struct ldap_client *client,
                                 const struct ldap_address *server,
                                 const struct ldap_request *request, struct arena *arena,
                                 struct ldap_reply *out, struct err *err);
/* Notes that the server has failed at the time `now`. Only the latest failures are kept. */
void ldap_client_note_failure(struct ldap_client *client, const struct ldap_address *server,
                              mono_ns now);
/* Forgets the server's failure. */
void ldap_client_note_answer(struct ldap_client *client, const struct ldap_address *server);
/* Returns whether the server has failed less than a minute before `now`, and not answered since. */
bool ldap_client_has_failed_lately(struct ldap_client *client, const struct ldap_address *server,
                                   mono_ns now);

#endif
