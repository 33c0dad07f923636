/* join_auth.h: join authentication, by which a node that has no certificate yet obtains its
 * cluster's certificate authority (CA).
 *
 * The node connects to every address in its join list and uses its join token as the key of the TLS
 * handshake. A node that knows the token sends this answer and closes the connection:
 *
 *     u8 version, u64 process nonce, u64 checksum of its join list, sized ca.crt, sized ca.key
 *
 * If an answer contains a CA, the asking node adopts it. If no CA exists yet, the first node in the
 * list creates one, but only after all other nodes have answered that they have no CA and use the
 * same list. Two CAs are therefore never created. A node that has lost its disk either receives the
 * existing CA or is refused and keeps waiting.
 */
#ifndef CAIRN_SERVER_SECURITY_AUTH_JOIN_AUTH_H
#define CAIRN_SERVER_SECURITY_AUTH_JOIN_AUTH_H

#include "server/security/auth/credentials.h"
#include "storage/placement/join_list.h"

enum { JOIN_AUTH_REASON_MAX = 200 };

/* The state of a node's join authentication, which only core 0 uses. The caller fills in the fields
 * above `why`. */
struct admission {
    struct credentials *credentials;
    struct join_list list;
    /* This node's index in `list`, or -1 until it recognizes its own nonce in an answer. The node
     * need not be in the list. */
    int self;
    uint64_t nonce;
    struct token token;
    /* For each address in `list`, the reason why this node is still waiting for the node there, or
     * "" if it is not. */
    char why[STORE_NODES_MAX][JOIN_AUTH_REASON_MAX];
    /* True if another node already has a certificate and does not accept the token. */
    bool met_cluster;
    bool made_authority;
};

/* Asks every address in the list for the CA once. The caller repeats this until the credentials
 * have a certificate. */
MUST_CHECK int join_auth_ask(struct task *task, struct admission *a, struct err *err);
/* Sends this node's CA to a peer that has authenticated with a token. This is the rpc_guard.admit
 * callback, and `admission` points to a struct admission. */
void join_auth_answer(struct task *task, void *admission, struct sock *sock);

#endif
