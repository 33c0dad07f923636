/* rpc_guard.c: TLS setup and certificate checks for the connections between nodes. */
#include "base/rpc/rpc_guard.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/rpc/rpc_int.h"

static const char any_node[] = "cairn:node";

void rpc_guard_set(struct rpc *rpc, const struct rpc_guard *guard)
{
    rpc->guard = guard;
}

void rpc_guard_uri(const uint8_t cluster_id[16], node_id id, uint32_t generation,
                   char out[RPC_URI_BYTES])
{
    if (id)
        snprintf(out, RPC_URI_BYTES, "cairn:%016llx%016llx/node/%u",
                 (unsigned long long)load_be64(cluster_id),
                 (unsigned long long)load_be64(cluster_id + 8), id);
    else
        snprintf(out, RPC_URI_BYTES, "%s", any_node);
    if (generation)
        snprintf(out + strlen(out), RPC_URI_BYTES - strlen(out), ".%u", generation);
}

/* ---- the TLS handshake, before the hello message ---- */

int rpc_guard_dial(struct task *task, struct rpc_conn *conn, struct err *err)
{
    const struct rpc_guard *guard = conn->rc->rpc->guard;
    if (!guard || (guard->plain == RPC_PLAIN_ANYBODY && !tls_has_certificate(guard->tls)))
        return 0;
    int rc = tls_connect(task, guard->tls, NULL, &conn->sock, err);
    /* A tunnel never falls back to plaintext, because the relay's certificate would then be taken
     * for the peer's. */
    if (rc && conn->path.count && !conn->route.target)
        return err_set(err, ERR_CONNECTION_FAILURE,
                       "could not establish TLS with node %u through node %u", conn->remote,
                       conn->path.nodes[0]);
    if (rc == ERR_PROTOCOL_VIOLATION && guard->plain == RPC_PLAIN_NOBODY)
        return err_set(err, rc, "%s:%u runs with --insecure", conn->host, conn->port);
    /* While a cluster is switching to TLS, the peer may not have a certificate yet, so any
     * handshake failure falls back to plaintext. */
    bool goes_plain = guard->plain == RPC_PLAIN_ANYBODY ? rc != 0 : rc == ERR_PROTOCOL_VIOLATION;
    if (!goes_plain || conn->state == RPC_BROKEN)
        return rc;
    sock_close(conn->sock);
    conn->sock = NULL;
    return rpc_conn_connect(task, conn, err);
}

int rpc_guard_accept(struct task *task, struct rpc_conn *conn, bool *over, struct err *err)
{
    const struct rpc_guard *guard = conn->rc->rpc->guard;
    size_t got = 0;
    int rc = sock_read(task, conn->sock, conn->in, RPC_READ_BYTES, &got, err);
    if (rc || !got || conn->in[0] != TLS_FIRST_BYTE) {
        conn->in_end = got;
        return rc;
    }
    *over = !guard;
    if (!guard)
        return 0; /* Closing the connection tells the peer that this node does not use TLS. */
    bool could_answer = tls_has_certificate(guard->tls);
    rc = tls_accept(task, guard->tls, TLS_NODES, conn->in, got, &conn->sock, err);
    /* Until this node has a certificate, most handshakes fail. End such a connection without an
     * error of its own, because the connecting nodes report the reason. */
    *over = rc ? !could_answer : tls_came_by_token(conn->sock);
    if (*over && !rc)
        guard->admit(task, guard->arg, conn->sock);
    return rc;
}

/* ---- checking the hello message against the certificate ---- */

static int check_plaintext_peer(const struct rpc_guard *guard, const struct rpc_conn *conn,
                                struct err *err)
{
    struct local_peer peer = {0};
    if (guard->plain == RPC_PLAIN_OWN_USER)
        guard->local->peer(conn->sock, &peer);
    if (guard->plain == RPC_PLAIN_ANYBODY || peer.is_own_user)
        return 0;
    return err_set(err, ERR_INVALID_AUTHORIZATION_SPECIFICATION,
                   "this cluster requires TLS between nodes: start the node with a join token and "
                   "without --insecure");
}

static bool names_one_of(const struct sock *sock, const char *addresses)
{
    for (const char *at = addresses; at && *at; at += strcspn(at, ","), at += *at == ',') {
        char host[RPC_HOST_MAX];
        at += strspn(at, " [");
        snprintf(host, sizeof host, "%.*s", (int)strcspn(at, ",]"), at);
        char *colon = at[strcspn(at, ",]")] == ']' ? NULL : strrchr(host, ':');
        if (colon)
            *colon = 0;
        if (tls_peer_names(sock, host))
            return true;
    }
    return false;
}

static bool names_a_peer(const struct rpc_conn *conn)
{
    const struct intmap *peers = &conn->rc->peers;
    for (size_t i = 0; i < peers->entry_count; i++) {
        const struct rpc_peer *peer = peers->entries[i].value;
        if (peer && tls_peer_names(conn->sock, peer->host))
            return true;
    }
    return false;
}

static bool certificate_matches_hello(const struct rpc_conn *conn, const char *uri,
                                      const struct rpc_hello *theirs)
{
    char claimed[RPC_URI_BYTES];
    if (strstr(uri, "/node/")) {
        rpc_guard_uri(theirs->cluster_id, theirs->self, theirs->generation, claimed);
        return !theirs->self || strcmp(uri, claimed) == 0;
    }
    if (conn->dialled)
        return tls_peer_names(conn->sock, conn->host) ||
               (!theirs->self && strcmp(uri, any_node) == 0);
    const struct rpc_peer *peer = theirs->self ? intmap_get(&conn->rc->peers, theirs->self) : NULL;
    if (peer)
        return tls_peer_names(conn->sock, peer->host);
    return strcmp(uri, any_node) == 0 || names_a_peer(conn) ||
           names_one_of(conn->sock, conn->rc->rpc->guard->addresses);
}

int rpc_guard_judge(const struct rpc_conn *conn, const struct rpc_hello *theirs, struct err *err)
{
    const struct rpc_guard *guard = conn->rc->rpc->guard;
    struct tls_connection_info facts;
    if (!guard)
        return 0;
    if (!tls_is_on(conn->sock))
        return check_plaintext_peer(guard, conn, err);
    tls_describe(conn->sock, &facts);
    if (guard->is_revoked(guard->arg, facts.serial))
        return err_set(err, ERR_INVALID_AUTHORIZATION_SPECIFICATION, "certificate %s is revoked",
                       facts.serial);
    if (certificate_matches_hello(conn, facts.peer_uri, theirs))
        return 0;
    if (theirs->self)
        return err_set(err, ERR_INVALID_AUTHORIZATION_SPECIFICATION,
                       "certificate \"%s\" does not belong to node %u", facts.peer_dn,
                       theirs->self);
    return err_set(err, ERR_INVALID_AUTHORIZATION_SPECIFICATION,
                   "certificate \"%s\" is not a node certificate: its names include neither the "
                   "URI %s nor a host of the cluster",
                   facts.peer_dn, any_node);
}

/* ---- established connections ---- */

void rpc_guard_set_bearer(struct rpc_conn *conn)
{
    struct tls_connection_info facts = {0};
    char *end = NULL;
    if (!conn->rc->rpc->guard)
        return;
    if (tls_is_on(conn->sock))
        tls_describe(conn->sock, &facts);
    const char *number = strstr(facts.peer_uri, "/node/");
    conn->bearer = number ? (node_id)strtoul(number + strlen("/node/"), &end, 10) : conn->remote;
    conn->bearer_generation = !number       ? conn->generation
                              : *end == '.' ? (uint32_t)strtoul(end + 1, NULL, 10)
                                            : 0;
}

int rpc_guard_frame(const struct rpc_conn *conn, const struct rpc_header *header, struct err *err)
{
    const struct rpc_guard *guard = conn->rc->rpc->guard;
    bool is_gone = rpc_holder_is_removed(conn->rc->rpc, conn->bearer, conn->bearer_generation);
    if (!is_gone || rpc_kind_is_control(header->kind) || header->method == guard->for_gone[0] ||
        header->method == guard->for_gone[1])
        return 0;
    return err_set(err, ERR_INVALID_AUTHORIZATION_SPECIFICATION, "node %u has left the cluster",
                   conn->bearer);
}

static void review_core(struct task *task, void *arg)
{
    struct rpc *rpc = arg;
    list_each_safe(struct rpc_conn, conn, &rpc_core_of(rpc, task->core)->conns, link)
    {
        struct tls_connection_info facts;
        if (!conn->sock || !tls_is_on(conn->sock))
            continue;
        tls_describe(conn->sock, &facts);
        if (rpc->guard->is_revoked(rpc->guard->arg, facts.serial))
            rpc_conn_break(conn, "its certificate is revoked");
    }
}

void rpc_guard_close_revoked(struct task *task, struct rpc *rpc)
{
    for (uint32_t i = 0; i < rpc->runtime->core_count; i++)
        core_call(task, rpc->runtime->cores[i], TASK_TXN, review_core, rpc);
}
