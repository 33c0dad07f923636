/* txn_permit.c: remembers which nodes may have buffered inserts, and asks them for these. */
#include "storage/txn/leader/txn_permit.h"

#include <assert.h>
#include <string.h>

#include "storage/tablet/node_fan_out.h"
#include "storage/txn/entry/txn_rows.h"
#include "storage/txn/route/insert_permit.h"

enum {
    HONORED_US = INSERT_PERMIT_US + INSERT_PERMIT_US / 50, /* Clocks run at different rates. */
    ANSWER_US = 500000,  /* Even NOWAIT gives a live node this long to answer a recall. */
    ROUND_US = 10000000, /* The sender of a request that waits this long may have canceled it. */
    RETRY_MS = 10,
};

/* An element of txn_group.permit_holders, which is ordered by table. Rows can stay buffered after
 * their permit has ended, so only a recall removes it. */
struct holder {
    storage_id table; /* It is LOCK_ANY_TABLE for the permits of earlier leaders. */
    node_id node;
    uint64_t until_us;
};

static uint64_t clock_us(const struct txn_group *g)
{
    return env_boot_ns(g->kv->env) / 1000;
}

static size_t count_holders(const struct txn_group *g)
{
    return g->permit_holders.len / sizeof(struct holder);
}

/* The result is valid until the next wait. */
static struct holder *holder_at(const struct txn_group *g, size_t index)
{
    return (struct holder *)g->permit_holders.data + index;
}

/* Returns the index at which the holders of `table` begin, or would begin. */
static size_t search_holders(const struct txn_group *g, storage_id table)
{
    size_t low = 0;
    for (size_t high = count_holders(g); low < high;) {
        size_t middle = (low + high) / 2;
        if (holder_at(g, middle)->table < table)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static void note_permit(struct txn_group *g, node_id node, storage_id table)
{
    struct holder holder = {table, node, clock_us(g) + HONORED_US};
    size_t count = count_holders(g), at = search_holders(g, table);
    while (at < count && holder_at(g, at)->table == table && holder_at(g, at)->node != node)
        at++;

    bool is_new = at == count || holder_at(g, at)->table != table;
    if (is_new) {
        buf_put(&g->permit_holders, &holder, sizeof holder);
        memmove(holder_at(g, at + 1), holder_at(g, at), (count - at) * sizeof holder);
    }
    *holder_at(g, at) = holder;
}

/* Returns the time at which the last permit of `node` ends. */
static uint64_t find_end_us(const struct txn_group *g, node_id node)
{
    uint64_t end_us = 0;
    for (size_t i = 0; i < count_holders(g); i++)
        if (holder_at(g, i)->node == node && holder_at(g, i)->until_us > end_us)
            end_us = holder_at(g, i)->until_us;
    return end_us;
}

static void forget_permits(struct txn_group *g, node_id node)
{
    size_t kept = 0;
    for (size_t i = 0; i < count_holders(g); i++)
        if (holder_at(g, i)->node != node)
            *holder_at(g, kept++) = *holder_at(g, i);
    g->permit_holders.len = kept * sizeof(struct holder);
}

bool txn_permit_grant(struct txn_group *g, const struct txn_call *write)
{
    struct txn_rows rows = txn_rows_open(
        &(struct txn_operation){.op = write->op, .body = write->body, .body_len = write->body_len});
    size_t key_len;
    (void)txn_rows_take(&rows, &key_len);
    if (rows.in.bad || !g->leading || g->permit_bar_count)
        return false;

    /* The write may have waited since it checked the version. */
    const struct kv_schema *schema = group_tablet_schema(g->group, rows.storage, rows.shard);
    bool is_current = schema && schema->version == rows.version;
    bool is_locked = lock_table_find(&g->locks, rows.storage, LOCK_SHARD_CHANGES, "", 0);
    if (!is_current || is_locked || owned_ranges_are_moving(g, rows.storage))
        return false;

    note_permit(g, write->txn.gateway, rows.storage);
    return true;
}

void txn_permit_inherit(struct txn_group *g, node_id gateway)
{
    note_permit(g, gateway, LOCK_ANY_TABLE);
}

/* ---- recalling ---- */

/* Returns whether the node has given up its permits and has sent its buffered inserts. */
static bool send_recall(struct task *task, struct txn_group *g, node_id node, uint64_t timeout_us)
{
    uint8_t request[sizeof(uint32_t)];
    store_le32(request, group_id(g->group));
    struct rpc_call call = {.to = node,
                            .method = TXN_METHOD_RECALL,
                            .cls = RPC_STATEMENT,
                            .msg = request,
                            .msg_len = sizeof request,
                            .timeout_ns = timeout_us * 1000};
    struct rpc_reply reply;
    struct err lost;
    if (rpc_call(task, g->kv->rpc, &call, &reply, &lost))
        return false;

    bool is_complete = reply.msg_len == 1 && reply.msg[0];
    rpc_reply_done(&reply);
    return is_complete;
}

/* The recalls for one table lock request or move. */
struct recall {
    struct txn_group *g;
    uint64_t start_us;   /* The time at which the current holders were first asked. */
    uint64_t limit_us;   /* The caller waits for a holder until this time. */
    const char *failure; /* The message of the error afterwards. */
};

/* Returns the time at which a silent node fails the recall, as the holder of a lock would. */
static uint64_t find_limit_us(const struct recall *recall, bool is_alive)
{
    uint64_t answer_us = recall->start_us + ANSWER_US + store_patience_any_us(recall->g->kv->store);
    return is_alive && answer_us > recall->limit_us ? answer_us : recall->limit_us;
}

/* The leader gives up only on a dead node, and never before its permits have ended. */
static int recall_at_node(struct task *task, void *arg, uint32_t node, struct err *err)
{
    const struct recall *recall = arg;
    struct txn_group *g = recall->g;
    raft_term term = g->term;
    uint64_t ends_us = find_end_us(g, node);
    for (uint64_t attempt_us = HONORED_US; txn_group_is_leading(g, term);) {
        bool is_alive = node == g->kv->self || store_node_alive(g->kv->store, node);
        uint64_t now_us = clock_us(g), limit_us = find_limit_us(recall, is_alive);
        if (!is_alive && now_us >= ends_us)
            break;
        if (now_us >= limit_us)
            return err_set(err, ERR_LOCK_NOT_AVAILABLE, "%s", recall->failure);

        uint64_t until_us = is_alive ? now_us + attempt_us : ends_us;
        if (send_recall(task, g, node, (until_us < limit_us ? until_us : limit_us) - now_us))
            break;
        if (clock_us(g) >= until_us) /* A slow node must be able to finish. */
            attempt_us += HONORED_US;

        int code = task_sleep(task, RETRY_MS * TXN_MS, err);
        if (code)
            return code;
    }

    if (txn_group_is_leading(g, term))
        forget_permits(g, node);
    return 0;
}

static void add_holders(const struct txn_group *g, storage_id table, struct node_set *nodes)
{
    size_t count = count_holders(g);
    for (size_t i = search_holders(g, table); i < count && holder_at(g, i)->table == table; i++)
        node_set_add(nodes, holder_at(g, i)->node);
}

/* A node gives up its permits for all tables, so it must get none meanwhile. */
static int recall_table(struct task *task, struct recall *recall, storage_id table, struct err *err)
{
    struct txn_group *g = recall->g;
    assert(g->permit_bar_count);

    int code = 0;
    while (!code && g->leading && g->grace == GRACE_OVER) {
        struct node_set nodes = NODE_SET_EMPTY;
        add_holders(g, table, &nodes);
        add_holders(g, LOCK_ANY_TABLE, &nodes);
        if (node_set_is_empty(nodes))
            break;
        recall->start_us = clock_us(g);
        code = node_fan_out(task, "recall_permits", nodes, recall_at_node, recall, err);
    }
    return code;
}

int txn_permit_recall(struct task *task, struct txn_group *g, storage_id table, struct err *err)
{
    struct recall recall = {.g = g,
                            .limit_us = clock_us(g) + HONORED_US,
                            .failure = "a node has not returned its insert permits"};
    g->permit_bar_count++;
    int code = recall_table(task, &recall, table, err);
    txn_permit_resume(g);
    return code;
}

/* Recalls the permits for `table`, and for the tables whose IDs are left in `others`. */
static int recall_tables(struct task *task, struct recall *recall, const struct kv_txn_id *txn,
                         storage_id table, struct buf_reader others, struct err *err)
{
    struct txn_group *g = recall->g;
    for (; !others.bad; table = buf_take_varint(&others)) {
        /* A locked table has no permits, and the repetition of a granted request must not fail. */
        bool is_locked = txn_find_strong_lock(g, lock_table_txn(&g->locks, txn), table);
        int code = is_locked ? 0 : recall_table(task, recall, table, err);
        if (code || !buf_reader_left(&others))
            return code;
    }
    return 0;
}

int txn_permit_suspend(struct task *task, struct txn_group *g, struct txn_call *lock,
                       bool *is_complete, struct err *err)
{
    g->permit_bar_count++;

    /* The mode, the wait policy and the number of the known locks follow the first table. */
    struct buf_reader in = buf_reader_of(lock->body, lock->body_len);
    storage_id table = buf_take_varint(&in);
    (void)buf_take_u8(&in);
    bool may_wait = buf_take_u8(&in) == KV_WAIT;
    (void)buf_take_le64(&in);

    uint64_t start_us = clock_us(g), timeout_ns = lock->lock_timeout_ns;
    struct recall recall = {.g = g, .failure = "could not obtain lock on relation"};
    if (may_wait) {
        recall.limit_us = start_us + (timeout_ns ? timeout_ns / 1000 : ROUND_US);
        recall.failure = "canceling statement due to lock timeout";
    }
    int code = recall_tables(task, &recall, &lock->txn, table, in, err);
    *is_complete = !code;

    uint64_t waited_ns = (clock_us(g) - start_us) * 1000;
    if (timeout_ns)
        lock->lock_timeout_ns = waited_ns < timeout_ns ? timeout_ns - waited_ns : 1;

    bool has_round_ended = code == ERR_LOCK_NOT_AVAILABLE && may_wait && !timeout_ns;
    if (!has_round_ended)
        return code;
    if (err)
        err_clear(err);
    return 0;
}

void txn_permit_resume(struct txn_group *g)
{
    assert(g->permit_bar_count);
    g->permit_bar_count--;
}
