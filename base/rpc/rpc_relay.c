/* rpc_relay.c: tunnels a connection through other nodes (links.md, N7).
 *
 *     RPC_HELLO_RELAY  message: a hello; payload: the target's u16 node ID, and the further relays
 *
 * After its RPC_HELLO_OK, the relay only copies bytes, and the two ends make their own handshake
 * through it. The relay has a connection for each side. Neither ever becomes RPC_UP, so no frame is
 * written to them. Each has a fiber, which stops reading while the other side's socket is full.
 */
#include <stdio.h>

#include "base/rpc/rpc_int.h"

/* A core relays at most this many connections. */
enum { TUNNELS_MAX = 256 };

struct rpc_peer *rpc_relay_member(struct rpc_core *rc, node_id id)
{
    struct rpc_peer *peer = intmap_get(&rc->peers, id);
    if (!peer || id == atomic_load(&rc->rpc->self) ||
        rpc_holder_is_removed(rc->rpc, id, rpc_generation_of(rc->rpc, id)))
        return NULL;
    return peer;
}

static void aim_at(struct rpc_conn *conn, const struct rpc_peer *peer)
{
    conn->remote = peer->id;
    conn->port = peer->port;
    snprintf(conn->host, sizeof conn->host, "%s", peer->host);
}

int rpc_relay_connect(struct task *task, struct rpc_conn *conn, struct err *err)
{
    if (!conn->path.count)
        return rpc_conn_connect(task, conn, err);
    const struct rpc_peer *relay = rpc_relay_member(conn->rc, conn->path.nodes[0]);
    if (!relay)
        return err_set(err, ERR_CONNECTION_FAILURE, "relay node %u is not a member of the cluster",
                       conn->path.nodes[0]);
    conn->route = (struct rpc_route){conn->owner->id, rpc_path_skip(&conn->path, 1)};
    aim_at(conn, relay);
    int code = rpc_conn_connect(task, conn, err);
    if (!code)
        code = rpc_conn_handshake(task, conn, err);
    aim_at(conn, conn->owner);
    conn->route.target = 0;
    return code;
}

int rpc_relay_accept(struct rpc_conn *conn, struct err *err)
{
    struct rpc_core *rc = conn->rc;
    struct rpc_peer *target = rpc_relay_member(rc, conn->route.target);
    if (!target || !rpc_relay_member(rc, conn->remote))
        return err_set(err, ERR_CONNECTION_FAILURE,
                       "node %u relays only between members of its cluster", rc->rpc->self);
    if (conn->state == RPC_BROKEN || rc->tunnel_count == TUNNELS_MAX)
        return err_set(err, ERR_CONNECTION_FAILURE, "node %u cannot relay more connections",
                       rc->rpc->self);
    conn->twin = rpc_conn_probe(rc, target, conn->cls, &conn->route.path);
    conn->twin->twin = conn;
    conn->twin->is_tunnel = true;
    rc->tunnel_count++;
    metric_add(rc->core->metrics, METRIC_rpc_tunnels, 1);
    return 0;
}

void rpc_relay_broken(struct rpc_conn *conn)
{
    struct rpc_conn *twin = conn->twin;
    if (!twin)
        return;
    conn->twin = twin->twin = NULL;
    conn->rc->tunnel_count--;
    metric_add(conn->rc->core->metrics, METRIC_rpc_tunnels, -1);
    /* The twin's fiber ends it, because the caller may be iterating over the connections. */
    task_cancel(twin->fiber, ERR_CONNECTION_FAILURE, "the other side of the tunnel has ended");
}

static int forward(struct task *task, struct rpc_conn *to, const void *bytes, size_t len,
                   struct err *err)
{
    rpc_conn_ref(to);
    mutex_lock_always(task, &to->writing);
    int code = to->sock ? sock_write(task, to->sock, bytes, len, err) : 0;
    mutex_unlock(task, &to->writing);
    rpc_conn_unref(to);
    metric_add(task->core->metrics, METRIC_rpc_bytes_relayed, (int64_t)len);
    task_tick(task, 10 + 2 * TASK_BYTES(len));
    return code;
}

void rpc_relay_copy(struct task *task, struct rpc_conn *conn, struct err *err)
{
    conn->is_copying = true;
    if (conn->twin)
        wait_queue_wake_all(&conn->twin->greeted);
    while (conn->twin && !conn->twin->is_copying)
        if (wait_queue_wait(task, &conn->greeted, TASK_FOREVER) == PARK_CANCELED)
            break;
    for (size_t got = 1; got && conn->twin && conn->twin->is_copying;)
        if (sock_read(task, conn->sock, conn->in, RPC_READ_BYTES, &got, err) ||
            (got && conn->twin && forward(task, conn->twin, conn->in, got, err)))
            return;
    err_set(err, ERR_CONNECTION_FAILURE, "the tunnel was closed");
}
