/* session_txid.c: assigns transaction IDs, and asks the nodes for their outcomes. */
#include "server/session/session_txid.h"

#include <stdlib.h>

#include "base/cluster_version.h"
#include "base/config/optimization.h"
#include "base/rpc/rpc_replaced.h"
#include "server/session/session_above.h"
#include "server/session/txid_block.h"
#include "storage/kv_commit_lease.h"
#include "storage/kv_counter.h"
#include "storage/tablet/store.h"
#include "storage/tablet/store_generation.h"

#define EPOCH_US UINT64_C(1577836800000000)

enum { TICK_US = 32, METHOD_FATE = 172 };
/* PostgreSQL's last reserved ID. These count as committed. */
enum { TXID_FROZEN = 2 };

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

static bool is_alone(const struct sql_node *node)
{
    return node_set_count(store_nodes(node->store)) == 1;
}

bool session_txids_are_counted(const struct sql_node *node)
{
    return store_level(node->store) >= ROW_STAMP_LEVEL;
}

static void assign_by_clock(struct session *s)
{
    struct sql_node *node = s->node;
    s->txn.txid_since_us = store_clock_us(node->store);
    bool is_wide = store_has_high_numbers(node->store);
    uint64_t tick = tick_after(hlc_now(store_hlc(node->store)), is_wide);
    s->txn.txid =
        txid_table_assign(node->txids, session_txid_make(tick, kv_self(node->kv), is_wide),
                          is_wide ? NODE_SET_MAX : NODE_MASK_MAX);
}

/* A block expires so that the IDs of different nodes stay roughly in order. */
static uint64_t choose_lifetime_us(const struct sql_node *node)
{
    uint64_t lifetime_us = (uint64_t)OPTIMIZATION(txid_block_us);
    bool lasts = is_alone(node) || atomic_load(&node->renews_txids);
    return lifetime_us && lasts ? TXID_LONG_LIFETIME_US : lifetime_us;
}

/* Takes an ID from the node's block, or draws it. A draw also passes `skipped_count` IDs. */
static int take_counted(struct task *task, struct session *s, uint64_t skipped_count,
                        struct txid_grant *grant, struct err *err)
{
    struct sql_node *node = s->node;
    *grant =
        txid_block_take(node->txid_block, store_clock_us(node->store), choose_lifetime_us(node));
    if (grant->txid)
        return 0;

    struct kv_counter_range range = {0};
    int rc = s->above->draw_txids(task, s, grant->wanted + skipped_count, &range, err);

    uint64_t end = (uint64_t)range.first + range.count;
    grant->txid = range.count > grant->wanted ? end - grant->wanted : (uint64_t)range.first;
    if (grant->refills)
        txid_block_refill(node->txid_block, grant, rc ? end : grant->txid + 1, end);
    return rc;
}

/* The lease counts from before the draw, after which a snapshot may skip this node (R20). */
static int assign_by_counter(struct task *task, struct session *s, struct err *err)
{
    struct sql_node *node = s->node;
    struct txid_grant grant;
    for (uint64_t skipped_count = 0;;) {
        if (take_counted(task, s, skipped_count, &grant, err))
            return err->code;

        uint64_t floor = 0;
        bool is_drawn_now = grant.wanted != 0;
        bool is_leased = is_drawn_now || store_is_unrevoked_since(node->store, grant.since_us);
        if (is_leased && txid_table_open(node->txids, grant.txid, &floor))
            break;

        /* A restore can put the counter below the snapshots that this node has answered. */
        skipped_count = is_drawn_now && floor > grant.txid ? floor - grant.txid : 0;
        txid_block_discard(node->txid_block, 0);
    }

    s->txn.txid = grant.txid;
    s->txn.txid_since_us = grant.since_us;
    return 0;
}

int session_txid_assign(struct task *task, struct session *s, struct err *err)
{
    if (s->txn.txid)
        return 0;
    if (session_txids_are_counted(s->node))
        return assign_by_counter(task, s, err);
    assign_by_clock(s);
    return 0;
}

int session_txid_request(struct task *task, struct session *s, struct err *err)
{
    enum { ORDERED_US = 60 * 1000 * 1000 };
    struct sql_node *node = s->node;
    if (s->txn.is_txid_requested)
        return 0;

    if (!is_alone(node) && !atomic_load(&node->renews_txids))
        txid_block_discard(node->txid_block, store_clock_us(node->store) + ORDERED_US);
    if (session_txid_assign(task, s, err))
        return err->code;

    txid_table_mark_requested(node->txids, s->txn.txid);
    s->txn.is_txid_requested = true;
    return 0;
}

int session_txid_next(struct task *task, struct session *s, hlc_time time, uint64_t *next,
                      struct err *err)
{
    if (session_txids_are_counted(s->node))
        return s->above->read_txids(task, s, next, err);
    *next = session_txid_after(s->node, time);
    return 0;
}

int session_txid_age(struct task *task, struct session *s, uint32_t xid, int32_t *age,
                     struct err *err)
{
    struct session_txn *t = &s->txn;
    *age = xid < TXID_AGELESS ? INT32_MAX : 0;
    if (xid <= TXID_AGELESS || !session_txids_are_counted(s->node))
        return 0;

    if (!t->txid && !t->next_txid && s->above->read_txids(task, s, &t->next_txid, err))
        return err->code;
    *age = (int32_t)((uint32_t)(t->txid ? t->txid : t->next_txid) - xid);
    return 0;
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
    s->txn.txid = s->txn.next_txid = 0;
    s->txn.is_txid_requested = false;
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
        return err_hint(err, "Node %u may know the outcome of this transaction.", owner_node);
    *fate = reply.msg_len == 1 && reply.msg[0] <= TXID_NOT_ASSIGNED ? reply.msg[0] : TXID_UNKNOWN;
    rpc_reply_done(&reply);
    return 0;
}

/* Asks the live nodes first, so that one that is down matters only if no other knows the ID. */
static int find_fate(struct task *task, struct sql_node *node, uint64_t txid,
                     enum txid_outcome *fate, struct err *err)
{
    struct node_set members = store_nodes(node->store);
    *fate = txid_table_find(node->txids, txid);
    for (int wants_alive = 1; wants_alive >= 0; wants_alive--) {
        for (node_id other = 0; (other = node_set_next(members, other));) {
            bool is_known = *fate != TXID_UNKNOWN && *fate != TXID_NOT_ASSIGNED;
            if (!is_known && other != kv_self(node->kv) &&
                store_node_alive(node->store, other) == wants_alive &&
                ask_fate(task, node, other, txid, fate, err))
                return err->code;
        }
    }
    return 0;
}

int session_txid_status(struct task *task, struct session *s, uint64_t txid, const char **status,
                        struct err *err)
{
    static const char *const words[TXID_NOT_ASSIGNED + 1] = {
        [TXID_OPEN] = "in progress", [TXID_COMMITTED] = "committed", [TXID_ABORTED] = "aborted"};
    enum txid_outcome fate = txid ? TXID_COMMITTED : TXID_UNKNOWN;
    if (txid > TXID_FROZEN && find_fate(task, s->node, txid, &fate, err))
        return err->code;
    *status = words[fate];
    if (*status)
        return 0;

    uint64_t next = 0;
    if (session_txid_next(task, s, hlc_now(store_hlc(s->node->store)), &next, err))
        return err->code;
    if (txid >= next)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "transaction ID %llu is in the future",
                       (unsigned long long)txid);
    return 0;
}

void session_txids_open(struct sql_node *node)
{
    node->txids = txid_table_create(tick_now(node) * NODE_MASK_MAX);
    node->txid_block = txid_block_create();
    rpc_handle(node->rpc, METHOD_FATE, "txid_fate", serve_fate, node->txids);
}

void session_txids_start(struct sql_node *node)
{
    /* A commit from before the restart may still be on its way to another node. */
    txid_table_forget(node->txids, first_txid(tick_now(node), store_has_high_numbers(node->store)),
                      is_alone(node) ? 0 : session_txid_grace_end(node));
}

void session_txids_discard(struct sql_node *node)
{
    txid_block_discard(node->txid_block, 0);
}

void session_txids_close(struct sql_node *node)
{
    txid_table_destroy(node->txids);
    txid_block_destroy(node->txid_block);
    node->txids = NULL;
    node->txid_block = NULL;
}
