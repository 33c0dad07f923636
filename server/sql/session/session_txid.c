#include "server/sql/session/session_txid.h"

#include "storage/tablet/node_set.h"

#define EPOCH_US UINT64_C(1577836800000000)

enum { TICK_US = 32 };

int64_t session_txid(struct session *s)
{
    struct sql_node *node = s->node;
    if (s->txn.txid)
        return (int64_t)s->txn.txid;
    uint64_t wall = env_wall_us(node->env), now = wall > EPOCH_US ? (wall - EPOCH_US) / TICK_US : 0;
    uint64_t last = atomic_load(&node->last_txid_tick), tick;
    do
        tick = now > last ? now : last + 1;
    while (!atomic_compare_exchange_weak(&node->last_txid_tick, &last, tick));
    s->txn.txid = tick * NODE_SET_MAX + kv_self(node->kv) - 1;
    return (int64_t)s->txn.txid;
}

bool session_has_txid(const struct session *s)
{
    return s->txn.txid || (s->txn.kv && kv_txn_wrote(s->txn.kv));
}
