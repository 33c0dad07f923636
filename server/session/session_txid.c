/* session_txid.c: assigns transaction IDs, and looks up their outcomes on the node that assigned
 * them. */
#include "server/session/session_txid.h"

#include <stdlib.h>

#include "base/rpc/rpc_replaced.h"
#include "storage/kv_commit_lease.h"
#include "storage/tablet/store.h"
#include "storage/tablet/store_generation.h"

#define EPOCH_US UINT64_C(1577836800000000)

enum { TICK_US = 32, METHOD_FATE = 172 };
/* PostgreSQL's reserved transaction IDs, which count as committed. */
enum { TXID_BOOTSTRAP = 1, TXID_FROZEN = 2 };

static uint64_t tick_now(struct sql_node *node)
{
    uint64_t wall = env_wall_us(node->env);
    return wall > EPOCH_US ? (wall - EPOCH_US) / TICK_US : 0;
}

static uint64_t first_txid(uint64_t tick, bool is_wide)
{
    return is_wide ? tick / 2 * NODE_SET_MAX : tick * NODE_MASK_MAX;
}

uint64_t session_txid_make(uint64_t tick, uint32_t node, bool is_wide)
{
    return first_txid(tick, is_wide) + node - 1;
}

static uint64_t tick_after(hlc_time time, bool is_wide)
{
    uint64_t us = hlc_micros(time), tick = (us > EPOCH_US ? (us - EPOCH_US) / TICK_US : 0) + 1;
    return tick + (is_wide ? tick % 2 : 0);
}

uint64_t session_txid_after(const struct sql_node *node, hlc_time time)
{
    bool is_wide = store_has_high_numbers(node->store);
    return first_txid(tick_after(time, is_wide), is_wide);
}

uint64_t session_txid_grace_us(const struct sql_node *node)
{
    return KV_COMMIT_LIFETIME_US + store_max_clock_offset_us(node->store);
}

hlc_time session_txid_grace_end(const struct sql_node *node)
{
    return hlc_now(store_hlc(node->store)) + hlc_make(session_txid_grace_us(node), 0);
}

int64_t session_txid(struct session *s)
{
    struct sql_node *node = s->node;
    if (s->txn.txid)
        return (int64_t)s->txn.txid;
    s->txn.txid_since_us = store_clock_us(node->store);
    bool is_wide = store_has_high_numbers(node->store);
    uint64_t tick = tick_after(hlc_now(store_hlc(node->store)), is_wide);
    s->txn.txid =
        txid_table_assign(node->txids, session_txid_make(tick, kv_self(node->kv), is_wide),
                          is_wide ? NODE_SET_MAX : NODE_MASK_MAX);
    return (int64_t)s->txn.txid;
}

uint64_t session_txid_at(const struct sql_node *node, uint64_t wall_us)
{
    uint64_t tick = wall_us > EPOCH_US ? (wall_us - EPOCH_US) / TICK_US : 0;
    return first_txid(tick, store_has_high_numbers(node->store));
}

bool session_has_txid(const struct session *s)
{
    return s->txn.txid || (s->txn.kv && kv_txn_wrote(s->txn.kv));
}

void session_txid_end(struct session *s, enum txid_outcome fate, hlc_time ended_at)
{
    free(s->txn.txid_snapshot);
    s->txn.txid_snapshot = NULL;
    if (s->txn.txid)
        txid_table_end(s->node->txids, s->txn.txid, fate,
                       ended_at ? ended_at : hlc_now(store_hlc(s->node->store)));
    s->txn.txid = 0;
}

/* The RPC that looks up an outcome. The request is a le64 txid, and the reply is a u8 enum
 * txid_outcome. */

static int serve_fate(struct task *task, void *book, const struct rpc_in *in, struct rpc_out *out,
                      struct err *err)
{
    if (in->msg_len != sizeof(uint64_t) || !out)
        return err_set(err, ERR_PROTOCOL_VIOLATION, "malformed transaction status request");
    buf_put_u8(&out->msg, txid_table_find(book, load_le64(in->msg)));
    return 0;
}

static int ask_fate(struct task *task, struct sql_node *node, node_id owner_node, uint64_t txid,
                    enum txid_outcome *fate, struct err *err)
{
    uint8_t msg[sizeof txid];
    struct rpc_reply reply;
    struct rpc_call call = {.to = owner_node,
                            .method = METHOD_FATE,
                            .cls = RPC_STATEMENT,
                            .msg = msg,
                            .msg_len = sizeof msg};
    store_le64(msg, txid);
    if (rpc_call_idempotent(task, node->rpc, &call, &reply, err))
        return err_hint(err, "Only node %u knows the outcome of this transaction.", owner_node);
    *fate = reply.msg_len == 1 && reply.msg[0] <= TXID_NOT_ASSIGNED ? reply.msg[0] : TXID_UNKNOWN;
    rpc_reply_done(&reply);
    return 0;
}

int session_txid_status(struct task *task, struct session *s, uint64_t txid, const char **status,
                        struct err *err)
{
    static const char *const words[] = {
        [TXID_OPEN] = "in progress", [TXID_COMMITTED] = "committed", [TXID_ABORTED] = "aborted"};
    struct sql_node *node = s->node;
    uint64_t now = tick_now(node);
    /* IDs of the wide form are 2.5 times as large as the others of their time. */
    bool has_wide = store_has_high_numbers(node->store);
    bool is_wide = has_wide && txid > first_txid(now, false) / 2 * 3;
    node_id owner_node = (node_id)(txid % (is_wide ? NODE_SET_MAX : NODE_MASK_MAX)) + 1;
    enum txid_outcome fate =
        txid >= first_txid(now + 1 + is_wide, is_wide) ? TXID_NOT_ASSIGNED : TXID_UNKNOWN;
    if (txid == TXID_BOOTSTRAP || txid == TXID_FROZEN)
        fate = TXID_COMMITTED;
    else if (owner_node == kv_self(node->kv))
        fate = txid_table_find(node->txids, txid);
    else if (node_set_has(store_nodes(node->store), owner_node) &&
             ask_fate(task, node, owner_node, txid, &fate, err))
        return err->code;
    if (fate == TXID_NOT_ASSIGNED && has_wide && !is_wide)
        fate = TXID_UNKNOWN;
    if (fate == TXID_NOT_ASSIGNED)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "transaction ID %llu is in the future",
                       (unsigned long long)txid);
    *status = words[fate];
    return 0;
}

void session_txids_open(struct sql_node *node)
{
    node->txids = txid_table_create(tick_now(node) * NODE_MASK_MAX);
    rpc_handle(node->rpc, METHOD_FATE, "txid_fate", serve_fate, node->txids);
}

void session_txids_start(struct sql_node *node)
{
    /* A commit from before the restart may still be on its way to another node. */
    bool is_alone = node_set_count(store_nodes(node->store)) == 1;
    txid_table_forget(node->txids, first_txid(tick_now(node), store_has_high_numbers(node->store)),
                      is_alone ? 0 : session_txid_grace_end(node));
}

void session_txids_close(struct sql_node *node)
{
    txid_table_destroy(node->txids);
    node->txids = NULL;
}
