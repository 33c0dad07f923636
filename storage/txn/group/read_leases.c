#include "storage/txn/group/read_leases.h"

#include <assert.h>
#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "storage/tablet/node_fan_out.h"

enum {
    METHOD_REVOKE = 205, /* The request is a group (u32) and a table (u64). */
    /* How long the leader honors a lease. The excess allows for clocks that run at different rates.
     */
    HONORED_US = READ_LEASE_US + READ_LEASE_US / 50,
    UNWRITTEN_US = 1000000, /* A table gets leases if it has not been written for this long. */
    UNUSED_US = 5000000,
    RETRY_US = 10000,
    TABLES_MAX = 256,
};

struct leased_table {
    uint64_t id;
    uint64_t requested_us, granted_us, written_us;
    uint64_t inherited_until_us; /* Until then, an earlier leader's lease may be in use. */
    bool is_logging;             /* An entry that writes or removes the 'L' key is in flight. */
    uint64_t held_until_us[TXN_NODES_MAX + 1];
};

static uint64_t clock_us(const struct txn_group *g)
{
    return env_boot_ns(g->kv->env) / 1000;
}

bool lock_txn_may_write(const struct lock_txn *txn, uint64_t table)
{
    if (txn->uses_unknown || txn->settling)
        return true;
    for (uint32_t i = 0; i < txn->n_uses; i++)
        if (txn->uses[i].storage == table && txn->uses[i].mode >= KV_ROW_EXCLUSIVE)
            return true;
    return false;
}

static struct leased_table *add_table(struct txn_group *g, uint64_t id)
{
    struct leased_table *table = mem_zalloc(1, sizeof *table);
    table->id = id;
    table->requested_us = table->granted_us = table->written_us = clock_us(g);
    intmap_put(&g->leased_tables, id, table);
    return table;
}

void read_leases_start(struct txn_group *g)
{
    struct group_state_iter it;
    struct group_state_item item;
    assert(!g->leased_tables.count);
    group_state_seek(g->group, &it, "L", 1, NULL, 0);
    while (group_state_next(&it, &item)) {
        struct leased_table *table = add_table(g, load_be64(item.key + 1));
        if (!(g->kv->faults & TXN_FAULT_READ_LEASE_FORGOTTEN))
            table->inherited_until_us = clock_us(g) + HONORED_US;
    }
}

void read_leases_stop(struct txn_group *g)
{
    for (size_t i = 0; i < g->leased_tables.entry_count; i++)
        free(g->leased_tables.entries[i].value);
    intmap_clear(&g->leased_tables);
}

/* ---- granting ---- */

static bool is_logged(const struct txn_group *g, uint64_t table)
{
    uint8_t key[TXN_KEY_MAX];
    const uint8_t *value;
    size_t len;
    return group_state_get(g->group, key, txn_key_storage(key, 'L', table), &value, &len);
}

/* Writes (LOCK_OP_PUT) or removes (LOCK_OP_DELETE) the table's 'L' key, if the log takes the entry.
 * `table` is invalid afterwards if the leadership has ended. */
static void log_key(struct task *task, struct txn_group *g, struct leased_table *table, uint8_t op)
{
    struct buf entry = {0};
    struct txn_answer answer;
    struct err err;
    uint8_t status;
    raft_term term = g->term;
    txn_command_begin(&entry, &(struct txn_command){.kind = TXN_LEASE, .n_items = 1}, NULL);
    txn_item_put(&entry, &(struct txn_item){.storage = table->id, .op = op});
    table->is_logging = true;
    (void)!txn_group_propose(task, g, &entry, &status, &answer, &err);
    buf_done(&entry);
    /* An entry with an unknown outcome may still be applied, so it keeps blocking leases. */
    if (txn_group_is_leading(g, term) && status != TXN_UNSURE)
        table->is_logging = false;
}

/* Returns whether the table has neither a recent write, nor an uncommitted one, nor a strong lock.
 */
static bool is_quiet(const struct txn_group *g, const struct leased_table *table)
{
    if (clock_us(g) < table->written_us + UNWRITTEN_US && !OPTIMIZATION_IS_FORCED(read_leases))
        return false;
    if (lock_table_find(&g->locks, table->id, LOCK_SHARD_CHANGES, "", 0))
        return false;
    for (size_t i = 0; i < g->locks.txns.entry_count; i++) {
        const struct lock_txn *txn = g->locks.txns.entries[i].value;
        if (txn && lock_txn_may_write(txn, table->id))
            return false;
    }
    return true;
}

void read_leases_prepare(struct task *task, struct txn_group *g, uint64_t id)
{
    struct leased_table *table = intmap_get(&g->leased_tables, id);
    if (!g->leading || (!table && g->leased_tables.count >= TABLES_MAX))
        return;
    if (!table)
        table = add_table(g, id);
    table->requested_us = clock_us(g);
    if (table->is_logging || is_logged(g, id) || !is_quiet(g, table))
        return;
    table->granted_us = clock_us(g);
    log_key(task, g, table, LOCK_OP_PUT);
}

bool read_leases_grant(struct txn_group *g, uint64_t id, node_id node)
{
    struct leased_table *table = intmap_get(&g->leased_tables, id);
    if (!table || table->is_logging || !is_logged(g, id) || !is_quiet(g, table) ||
        node == g->kv->self || node > TXN_NODES_MAX)
        return false;
    table->granted_us = clock_us(g);
    table->held_until_us[node] = table->granted_us + HONORED_US;
    return true;
}

/* ---- revoking ---- */

static node_id find_holder(const struct leased_table *table, uint64_t now_us)
{
    for (node_id node = 1; node <= TXN_NODES_MAX; node++)
        if (now_us < table->held_until_us[node])
            return node;
    return 0;
}

static bool may_be_held(const struct leased_table *table, uint64_t now_us)
{
    return now_us < table->inherited_until_us ||
           (now_us < table->granted_us + HONORED_US && find_holder(table, now_us));
}

static bool send_revocation(struct task *task, struct txn_group *g, uint64_t table, node_id node,
                            uint64_t timeout_us)
{
    uint8_t request[12];
    struct rpc_reply reply;
    struct err err;
    store_le32(request, group_id(g->group));
    store_le64(request + 4, table);
    struct rpc_call call = {.to = node,
                            .method = METHOD_REVOKE,
                            .cls = RPC_STATEMENT,
                            .msg = request,
                            .msg_len = sizeof request,
                            .timeout_ns = timeout_us * 1000};
    if (rpc_call(task, g->kv->rpc, &call, &reply, &err))
        return false;
    rpc_reply_done(&reply);
    return true;
}

struct revocation {
    struct txn_group *g;
    uint64_t table;
    bool must_wait; /* True if a lease could not be revoked. */
};

static int revoke_at_node(struct task *task, void *arg, uint32_t node, struct err *err)
{
    struct revocation *r = arg;
    struct leased_table *table = intmap_get(&r->g->leased_tables, r->table);
    uint64_t now_us = clock_us(r->g), until_us = table ? table->held_until_us[node] : 0;
    if (now_us >= until_us)
        return 0;
    if (!send_revocation(task, r->g, r->table, node, until_us - now_us)) {
        r->must_wait = true;
        return 0;
    }
    /* If the caller's transaction has ended meanwhile, the node may have a new lease. */
    table = intmap_get(&r->g->leased_tables, r->table);
    if (table && table->held_until_us[node] == until_us)
        table->held_until_us[node] = 0;
    return 0;
}

int read_leases_revoke(struct task *task, struct txn_group *g, uint64_t id, struct err *err)
{
    raft_term term = g->term;
    int code = 0;
    while (!code && txn_group_is_leading(g, term)) {
        const struct leased_table *table = intmap_get(&g->leased_tables, id);
        uint64_t now_us = clock_us(g);
        if (!table || !may_be_held(table, now_us))
            break;
        struct node_set holders = NODE_SET_EMPTY;
        for (node_id node = 1; node <= TXN_NODES_MAX; node++)
            if (now_us < table->held_until_us[node])
                node_set_add(&holders, node);
        struct revocation r = {g, id, node_set_is_empty(holders)};
        code = node_fan_out(task, "revoke_lease", holders, revoke_at_node, &r, err);
        if (!code && r.must_wait)
            code = task_sleep(task, (uint64_t)RETRY_US * 1000, err);
    }
    return code;
}

/* Records the transaction's writes, and returns a written table that may be leased, or 0. */
static uint64_t note_writes(struct txn_group *g, const struct kv_txn_id *id)
{
    const struct lock_txn *txn = lock_table_txn(&g->locks, id);
    uint64_t now_us = clock_us(g);
    for (uint32_t i = 0; txn && i < txn->n_uses; i++) {
        struct leased_table *table = intmap_get(&g->leased_tables, txn->uses[i].storage);
        if (!table || txn->uses[i].mode < KV_ROW_EXCLUSIVE)
            continue;
        table->written_us = now_us;
        if (may_be_held(table, now_us))
            return table->id;
    }
    return 0;
}

int read_leases_revoke_written(struct task *task, struct txn_group *g, const struct kv_txn_id *id,
                               struct err *err)
{
    uint64_t table;
    int code = 0;
    if (g->kv->faults & TXN_FAULT_READ_LEASE_UNREVOKED)
        return 0;
    while (!code && g->leased_tables.count && (table = note_writes(g, id)))
        code = read_leases_revoke(task, g, table, err);
    return code;
}

static int serve_revocation(struct task *task, void *ctx, const struct rpc_in *in,
                            struct rpc_out *out, struct err *err)
{
    if (in->msg_len != 12)
        return err_set(err, ERR_PROTOCOL_VIOLATION, "revocation of a read lease is malformed");
    struct txn_group *g = txn_local_group(ctx, load_le32(in->msg));
    if (g)
        closed_revoke_lease(&g->closed, load_le64(in->msg + 4));
    return 0;
}

void read_leases_register(struct kv *kv)
{
    rpc_handle(kv->rpc, METHOD_REVOKE, "txn_revoke_lease", serve_revocation, kv);
}

/* ---- forgetting ---- */

static struct leased_table *find_unused(const struct txn_group *g)
{
    uint64_t now_us = clock_us(g);
    for (size_t i = 0; i < g->leased_tables.entry_count; i++) {
        struct leased_table *table = g->leased_tables.entries[i].value;
        if (table && !table->is_logging && now_us >= table->granted_us + UNUSED_US &&
            (is_logged(g, table->id) || now_us >= table->requested_us + UNUSED_US))
            return table;
    }
    return NULL;
}

void read_leases_maintain(struct task *task, struct txn_group *g)
{
    struct leased_table *table;
    while ((table = find_unused(g))) {
        uint64_t id = table->id;
        assert(!may_be_held(table, clock_us(g)));
        if (!is_logged(g, id)) {
            free(intmap_remove(&g->leased_tables, id));
            continue;
        }
        log_key(task, g, table, LOCK_OP_DELETE);
        if (is_logged(g, id))
            return;
    }
}
