/* rpc_guard.h: authenticates the connections between nodes.
 *
 * With a guard, both sides present a certificate from a trusted certificate authority. The identity
 * that a peer claims in its hello message is accepted only if its certificate (cert.h) supports it:
 *
 *     certificate with a node URI    the hello has the same cluster, node and generation, or says
 *                                    that the node is starting
 *     other, from a known node       it names the host at which that node is known
 *     other, from a new node         it has the URI cairn:node, or names a host in `addresses`
 *
 * A client certificate therefore gives no access. A connection that authenticates with a join token
 * instead of a certificate is passed to `admit` and never carries RPCs. Without a guard, every
 * hello is accepted.
 *
 * Revoked certificates are rejected. A node that was permanently removed from the cluster may call
 * only two methods, from which it learns of its removal.
 */
#ifndef CAIRN_BASE_RPC_RPC_GUARD_H
#define CAIRN_BASE_RPC_RPC_GUARD_H

#include "base/crypto/tls.h"
#include "base/rpc/rpc.h"
#include "base/runtime/env_local.h"

/* The peers with which a node also communicates without TLS, if the peer does not support it. */
enum rpc_plain { RPC_PLAIN_NOBODY, RPC_PLAIN_OWN_USER, RPC_PLAIN_ANYBODY };

struct rpc_guard {
    struct tls *tls;
    enum rpc_plain plain;
    const struct env_local *local; /* Identifies a local peer's user for RPC_PLAIN_OWN_USER. */
    const char *addresses; /* A comma-separated list of host:port addresses of nodes, or NULL. */
    void (*admit)(struct task *task, void *arg, struct sock *sock);
    /* Checks a certificate's serial number. May be called on any core. */
    bool (*is_revoked)(void *arg, const char *serial);
    void *arg;
    uint16_t for_gone[2]; /* The two RPC methods that a removed node may still call. */
};

/* Makes `rpc` authenticate its peers as `guard` specifies. Call this before rpc_listen. `guard`
 * must stay valid until after rpc_stop. */
void rpc_guard_set(struct rpc *rpc, const struct rpc_guard *guard);
/* Closes all connections whose peer certificate is now revoked. Call this after revoking one. */
void rpc_guard_close_revoked(struct task *task, struct rpc *rpc);

enum { RPC_URI_BYTES = 64 };
/* Writes the URI that identifies a node in its certificate. `id` is 0 for a node without an ID yet.
 */
void rpc_guard_uri(const uint8_t cluster_id[16], node_id id, uint32_t generation,
                   char out[RPC_URI_BYTES]);

#endif
