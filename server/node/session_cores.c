/* session_cores.c: chooses a core for each new SQL connection, and moves its socket there. */
#include "server/node/session_cores.h"

#include <stdlib.h>
#include <string.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/runtime/env_sock.h"
#include "server/pgwire/pgwire.h"
#include "storage/tablet/group_share.h"

struct handed {
    struct node *node;
    struct sock *sock;
    struct core *core;
};

static void take_handed(struct task *task, void *arg)
{
    struct handed *h = arg;
    if (atomic_load(&h->node->sql.stopping))
        sock_close(h->sock);
    else
        pgwire_accept(task->core, &h->node->sql, h->node->config.proxies, h->sock);
}

/* The serving cores get new connections in turn. The kernel's choice among the listeners is random,
 * and would give some cores twice as many sessions as others. If very few cores lead data, the
 * writes of all sessions keep those busy, so they are left out. */
static struct core *choose_session_core(struct node *node)
{
    uint32_t count = node->runtime->serving_count, index;
    bool is_leading[count];
    memset(is_leading, 0, sizeof is_leading);
    bool skips = count >= OPTIMIZATION(cores_for_each_leader) &&
                 atomic_load(&node->sql.accepting) &&
                 store_find_leading_cores(node->sql.store, is_leading) <=
                     count / OPTIMIZATION(cores_for_each_leader);
    do {
        index = atomic_fetch_add(&node->connection_count, 1) % count;
    } while (skips && is_leading[index]);
    return node->runtime->cores[index];
}

static void move_connection(struct task *task, void *arg)
{
    struct handed *handed = arg;
    struct node *node = handed->node;
    struct err err;
    if (sock_move(task, handed->sock, handed->core, &handed->sock, &err))
        log_event(node->sql.log, LOG_WARN, "accept_failed", LOG_ERR(&err));
    else
        core_call(task, handed->core, TASK_TXN, take_handed, handed);
    free(handed);
    atomic_fetch_sub(&node->moving_count, 1);
}

void session_cores_assign(struct task *task, struct node *node, struct sock *take_sock)
{
    enum { MOVING_MAX = 64 };
    struct handed handed = {node, take_sock, choose_session_core(node)};
    bool moves = atomic_fetch_add(&node->moving_count, 1) < MOVING_MAX &&
                 handed.core != task->core && !atomic_load(&node->sql.stopping);
    if (moves) {
        struct handed *copy = mem_alloc(sizeof *copy);
        *copy = handed;
        task_spawn(task->core, TASK_TXN, "move_connection", move_connection, copy);
        return;
    }
    take_handed(task, &handed);
    atomic_fetch_sub(&node->moving_count, 1);
}

void session_cores_wait(struct task *task, struct node *node)
{
    enum { POLL_NS = 1000000 };
    while (atomic_load(&node->moving_count))
        task_park(task, env_mono_ns(task->env) + POLL_NS);
}
