/* rpc_guard.h: who may be at the other end of a connection between nodes.
 *
 * With a guard both sides show a certificate of a trusted authority, and the hello is believed only
 * as far as the certificate bears it out (cert.h):
 *
 *     one with cluster and number   the hello says the same, or that the node is starting
 *     another, of a known node      it names the host at which that node is known
 *     another, of a newcomer        it says cairn:node, or names a host of `addresses`
 *
 * So a client's certificate opens nothing here. Who comes with a token in its place is handed to
 * `admit` and never speaks rpc. Without a guard everybody is believed.
 *
 * A revoked certificate is refused. A node that is gone for good may call two methods alone, by
 * which it finds that out.
 */
#ifndef CAIRN_BASE_RPC_RPC_GUARD_H
#define CAIRN_BASE_RPC_RPC_GUARD_H

#include "base/crypto/tls.h"
#include "base/rpc/rpc.h"
#include "base/runtime/env_local.h"

/* With whom a node also speaks in the clear, if he knows no better. */
enum rpc_plain { RPC_PLAIN_NOBODY, RPC_PLAIN_OWN_USER, RPC_PLAIN_ANYBODY };

struct rpc_guard {
    struct tls *tls;
    enum rpc_plain plain;
    const struct env_local *local; /* for RPC_PLAIN_OWN_USER */
    const char *addresses;         /* host:port, parted by commas; may be NULL */
    void (*admit)(struct task *task, void *arg, struct sock *sock);
    bool (*is_revoked)(void *arg, const char *serial); /* on any core */
    void *arg;
    uint16_t for_gone[2]; /* methods */
};

/* Before rpc_listen. The guard outlives rpc_stop. */
void rpc_guard_set(struct rpc *rpc, const struct rpc_guard *guard);
/* Node 1 is the lowest bit. Any core. */
void rpc_guard_set_gone(struct rpc *rpc, uint64_t nodes);
/* More certificates are revoked: ends the connections that were made with one of them. */
void rpc_guard_review(struct task *task, struct rpc *rpc);

enum { RPC_URI_BYTES = 64 };
/* What stands in that node's certificate; id 0: it has no number yet. */
void rpc_guard_uri(const uint8_t cluster_id[16], node_id id, char out[RPC_URI_BYTES]);

#endif
