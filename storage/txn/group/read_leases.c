#include "storage/txn/group/read_leases.h"

#include <assert.h>
#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "storage/tablet/node_fan_out.h"
#include "storage/tablet/store_regions.h"

enum {
    METHOD_REVOKE = 205,
    REVOCATION_BYTES = 12, /* The size of the request, and of a response without a deadline. */
    /* How long the leader honors a lease. The excess allows for clocks that run at different rates.
     */
    HONORED_US = READ_LEASE_US + READ_LEASE_US / 50,
    REFERENCE_HONORED_US = REFERENCE_LEASE_US + REFERENCE_LEASE_US / 50,
    UNWRITTEN_US = 1000000, /* A table gets leases if it has not been written for this long. */
    UNUSED_US = 5000000,
    KEYS_KEPT_US = 500000,
    RETRY_US = 10000,
    TABLES_MAX = 256,
};

/* What the 'L' key allows, which is the length of its value. A kind includes the earlier ones. */
enum lease_kind { LEASE_PLAIN, LEASE_REFERENCE, LEASE_KEY_CHECKS };

struct lease {
    uint64_t until_us;
    hlc_time limit_ts; /* It outlasts `until_us`, and is 0 unless the table is a reference table. */
    uint32_t boot_epoch;
};

struct leased_table {
    uint64_t id;
    uint64_t requested_us, granted_us, written_us;
    /* Until then, a lease of an earlier leader, or of a holder's earlier process, may be in use. */
    uint64_t inherited_until_us;
    hlc_time inherited_limit_ts;
    hlc_time key_deadline; /* The latest from this leader or from the holder of a revoked lease. */
    bool is_logging;       /* An entry that writes or removes the 'L' key is in flight. */
    bool has_limits;       /* The table may have been leased as a reference table. */
    bool has_key_checks;   /* The 'L' key may allow key checks. */
    struct lease leases[TXN_NODES_MAX + 1];
};

static uint64_t larger(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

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
        if (g->kv->faults & TXN_FAULT_READ_LEASE_FORGOTTEN)
            continue;
        table->inherited_until_us = clock_us(g) + HONORED_US;
        table->has_limits = item.value_len >= LEASE_REFERENCE;
        table->has_key_checks = item.value_len >= LEASE_KEY_CHECKS;
        if (!table->has_limits)
            continue;

        /* The longer wait lets the wall clock reach the limit, so that the clock need not jump. */
        hlc_time now = hlc_now(g->kv->hlc), start_ts = larger(g->read_floor, now);
        uint64_t lead_us = hlc_micros(start_ts) - hlc_micros(now);
        table->inherited_limit_ts = reference_limit(start_ts);
        table->inherited_until_us = clock_us(g) + REFERENCE_HONORED_US +
                                    (lead_us < g->kv->offset_us ? lead_us : g->kv->offset_us);
    }
}

void read_leases_stop(struct txn_group *g)
{
    for (size_t i = 0; i < g->leased_tables.entry_count; i++)
        free(g->leased_tables.entries[i].value);
    intmap_clear(&g->leased_tables);
}

/* ---- granting ---- */

static bool is_logged(const struct txn_group *g, uint64_t table, enum lease_kind kind)
{
    uint8_t key[TXN_KEY_MAX];
    const uint8_t *value;
    size_t len;
    return group_state_get(g->group, key, txn_key_storage(key, 'L', table), &value, &len) &&
           len >= kind;
}

static enum lease_kind choose_kind(const struct leased_table *table, bool is_reference)
{
    if (!is_reference)
        return LEASE_PLAIN;
    return table->has_key_checks ? LEASE_KEY_CHECKS : LEASE_REFERENCE;
}

/* Writes (LOCK_OP_PUT) or removes (LOCK_OP_DELETE) the table's 'L' key, if the log takes the entry.
 * `table` is invalid afterwards if the leadership has ended. */
static void log_key(struct task *task, struct txn_group *g, struct leased_table *table, uint8_t op)
{
    struct buf entry = {0};
    raft_term term = g->term;
    enum lease_kind kind = choose_kind(table, op == LOCK_OP_PUT && table->has_limits);
    txn_command_begin(&entry, &(struct txn_command){.kind = TXN_LEASE, .n_items = 1}, NULL);
    txn_item_put(&entry, &(struct txn_item){.storage = table->id,
                                            .op = op,
                                            .data = (const uint8_t *)"RK",
                                            .data_len = kind});
    table->is_logging = true;
    uint8_t status = txn_group_try_propose(task, g, &entry);

    /* An entry with an unknown outcome may still be applied, so it keeps blocking leases. */
    if (txn_group_is_leading(g, term) && status != TXN_UNSURE)
        table->is_logging = false;
}

static bool may_hold_update_lock(const struct lock_txn *txn, uint64_t table)
{
    bool uses_table = false;
    for (uint32_t i = 0; i < txn->n_uses; i++)
        uses_table |= txn->uses[i].storage == table;
    if (!uses_table || txn->spill || txn->claim)
        return uses_table;

    list_each(struct lock_holder, holder, &txn->holders, txn_link)
    {
        if (holder->mode == KV_LOCK_UPDATE && holder->row->space->storage == table)
            return true;
    }
    return false;
}

/* Returns whether the table has neither a recent write, nor an uncommitted one, nor a strong lock.
 * A recent write does not count for a reference table, but a lock that blocks key checks does. */
static bool is_quiet(const struct txn_group *g, const struct leased_table *table, bool is_reference)
{
    if (!is_reference && clock_us(g) < table->written_us + UNWRITTEN_US &&
        !OPTIMIZATION_IS_FORCED(read_leases))
        return false;
    if (lock_table_find(&g->locks, table->id, LOCK_SHARD_CHANGES, "", 0) ||
        owned_ranges_are_moving(g, table->id))
        return false;

    for (size_t i = 0; i < g->locks.txns.entry_count; i++) {
        const struct lock_txn *txn = g->locks.txns.entries[i].value;
        if (txn && lock_txn_may_write(txn, table->id))
            return false;
        if (txn && table->has_key_checks && may_hold_update_lock(txn, table->id))
            return false;
    }
    return true;
}

void read_leases_prepare(struct task *task, struct txn_group *g, uint64_t id, bool is_reference)
{
    struct leased_table *table = intmap_get(&g->leased_tables, id);
    if (!g->leading || (!table && !is_reference && g->leased_tables.count >= TABLES_MAX))
        return;

    if (!table)
        table = add_table(g, id);
    table->requested_us = clock_us(g);
    table->has_key_checks |= is_reference && store_has_regions(g->kv->store);
    if (table->is_logging || is_logged(g, id, choose_kind(table, is_reference)) ||
        !is_quiet(g, table, is_reference))
        return;

    table->has_limits |= is_reference;
    table->granted_us = clock_us(g);
    log_key(task, g, table, LOCK_OP_PUT);
}

bool read_leases_grant(struct txn_group *g, uint64_t id, const struct kv_txn_id *holder,
                       hlc_time limit_ts)
{
    struct leased_table *table = intmap_get(&g->leased_tables, id);
    bool is_reference = limit_ts != 0;
    bool is_other_node = holder->gateway != g->kv->self && holder->gateway <= TXN_NODES_MAX;
    bool is_known_to_successors =
        table && !table->is_logging && is_logged(g, id, choose_kind(table, is_reference));
    if (!is_other_node || !is_known_to_successors || !is_quiet(g, table, is_reference))
        return false;

    /* The holder's earlier process cannot give up its lease any more. */
    struct lease *lease = &table->leases[holder->gateway];
    if (lease->limit_ts && lease->boot_epoch != holder->boot_epoch) {
        table->inherited_until_us = larger(table->inherited_until_us, lease->until_us);
        table->inherited_limit_ts = larger(table->inherited_limit_ts, lease->limit_ts);
    }

    table->granted_us = clock_us(g);
    table->has_limits |= is_reference;
    /* Each grant changes this time, by which revoke_at_node recognizes it. */
    lease->until_us =
        larger(lease->until_us + 1,
               table->granted_us + (is_reference ? REFERENCE_HONORED_US : HONORED_US));
    lease->limit_ts = larger(lease->limit_ts, limit_ts);
    lease->boot_epoch = holder->boot_epoch;
    return true;
}

/* ---- key checks (U8, U9) ---- */

/* The 'L' key makes a successor wait for longer than this deadline. */
static hlc_time keep_keys_as_leader(struct txn_group *g, uint64_t id, hlc_time ts)
{
    struct leased_table *table = intmap_get(&g->leased_tables, id);
    bool is_known_to_successors = table && !table->is_logging && ts <= group_read_limit(g->group);
    if (!is_known_to_successors || g->grace != GRACE_OVER || !is_quiet(g, table, true))
        return 0;

    txn_group_note_read(g, ts);
    table->granted_us = clock_us(g);
    table->key_deadline = larger(table->key_deadline, ts + hlc_make(KEYS_KEPT_US, 0));
    return table->key_deadline;
}

hlc_time read_leases_keep_keys(struct txn_group *g, uint64_t id, hlc_time *ts)
{
    /* Nodes learn of regions at different times, so only the log can bind every leader to U9. */
    if (!is_logged(g, id, LEASE_KEY_CHECKS))
        return 0;
    if (g->leading)
        return keep_keys_as_leader(g, id, *ts);

    uint64_t revocations = closed_count_revocations(&g->closed);
    hlc_time granted_ts = closed_find_reference(&g->closed, id, clock_us(g));
    *ts = larger(*ts, granted_ts);
    hlc_time deadline = *ts + hlc_make(KEYS_KEPT_US, 0);
    if (!granted_ts || deadline > reference_limit(granted_ts))
        return 0;

    /* A revocation on another core either is counted here, or reports this deadline. */
    g->key_deadline = larger(g->key_deadline, deadline);
    return closed_count_revocations(&g->closed) == revocations ? deadline : 0;
}

bool read_leases_may_keep_keys(const struct txn_group *g, uint64_t id)
{
    const struct leased_table *table = intmap_get(&g->leased_tables, id);
    return table && table->has_key_checks;
}

/* Only the clock matters for safety. The wait lets the checked rows commit, and avoids a jump. */
static int pass_key_deadline(struct task *task, struct txn_group *g, uint64_t id, struct err *err)
{
    const struct leased_table *table = intmap_get(&g->leased_tables, id);
    hlc_time deadline = table ? table->key_deadline : 0;
    if (!deadline)
        return 0;

    uint64_t now_us = hlc_micros(hlc_now(g->kv->hlc));
    if (hlc_micros(deadline) > now_us &&
        task_sleep(task, (hlc_micros(deadline) - now_us) * 1000, err))
        return err->code;
    hlc_merge_trusted(g->kv->hlc, deadline);
    return 0;
}

/* ---- revoking ---- */

static node_id find_holder(const struct leased_table *table, uint64_t now_us)
{
    for (node_id node = 1; node <= TXN_NODES_MAX; node++)
        if (now_us < table->leases[node].until_us)
            return node;
    return 0;
}

static bool may_be_held(const struct leased_table *table, uint64_t now_us)
{
    return now_us < table->inherited_until_us ||
           ((table->has_limits || now_us < table->granted_us + HONORED_US) &&
            find_holder(table, now_us));
}

/* Returns the largest limit of the leases that have not been given up, or 0. */
static hlc_time find_limit(const struct leased_table *table)
{
    hlc_time limit_ts = table->inherited_limit_ts;
    for (node_id node = 1; table->has_limits && node <= TXN_NODES_MAX; node++)
        limit_ts = larger(limit_ts, table->leases[node].limit_ts);
    return limit_ts;
}

/* Returns whether the node has given up the lease. */
static bool send_revocation(struct task *task, struct txn_group *g, uint64_t table, node_id node,
                            const struct lease *lease, uint64_t timeout_us)
{
    uint8_t request[REVOCATION_BYTES];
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

    /* A holder that has restarted has forgotten the snapshots that it has served. */
    bool is_known =
        reply.msg_len >= REVOCATION_BYTES && load_le32(reply.msg + 8) == lease->boot_epoch;
    if (is_known && lease->limit_ts)
        hlc_merge_trusted(g->kv->hlc, load_le64(reply.msg));

    struct leased_table *leased = intmap_get(&g->leased_tables, table);
    if (leased && lease->limit_ts && reply.msg_len >= REVOCATION_BYTES + sizeof(hlc_time))
        leased->key_deadline =
            larger(leased->key_deadline, load_le64(reply.msg + REVOCATION_BYTES));
    rpc_reply_done(&reply);
    return is_known || !lease->limit_ts;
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
    struct lease lease = table ? table->leases[node] : (struct lease){0};
    uint64_t now_us = clock_us(r->g);
    if (now_us >= lease.until_us)
        return 0;

    if (!send_revocation(task, r->g, r->table, node, &lease, lease.until_us - now_us)) {
        r->must_wait = true;
        return 0;
    }

    /* If the caller's transaction has ended meanwhile, the node may have a new lease. */
    table = intmap_get(&r->g->leased_tables, r->table);
    if (table && table->leases[node].until_us == lease.until_us)
        table->leases[node] = (struct lease){0};
    return 0;
}

static int revoke_leases(struct task *task, struct txn_group *g, uint64_t id, struct err *err)
{
    raft_term term = g->term;
    int code = 0;
    while (!code && txn_group_is_leading(g, term)) {
        const struct leased_table *table = intmap_get(&g->leased_tables, id);
        uint64_t now_us = clock_us(g);
        if (!table)
            break;
        if (!may_be_held(table, now_us)) {
            hlc_merge_trusted(g->kv->hlc, find_limit(table));
            break;
        }

        struct node_set holders = NODE_SET_EMPTY;
        for (node_id node = 1; node <= TXN_NODES_MAX; node++)
            if (now_us < table->leases[node].until_us)
                node_set_add(&holders, node);

        struct revocation r = {g, id, node_set_is_empty(holders)};
        code = node_fan_out(task, "revoke_lease", holders, revoke_at_node, &r, err);
        if (!code && r.must_wait)
            code = task_sleep(task, (uint64_t)RETRY_US * 1000, err);
    }
    return code;
}

int read_leases_revoke(struct task *task, struct txn_group *g, uint64_t id, struct err *err)
{
    int code = revoke_leases(task, g, id, err);
    return code ? code : pass_key_deadline(task, g, id, err);
}

/* Records a write of the table, and returns whether it may be leased. */
static bool note_write(struct txn_group *g, struct leased_table *table)
{
    table->written_us = clock_us(g);
    if (may_be_held(table, table->written_us))
        return true;
    hlc_merge_trusted(g->kv->hlc, find_limit(table));
    return false;
}

/* Records the transaction's writes, and returns a written table that may be leased, or 0. */
static uint64_t note_writes(struct txn_group *g, const struct kv_txn_id *id)
{
    const struct lock_txn *txn = lock_table_txn(&g->locks, id);
    for (uint32_t i = 0; txn && i < txn->n_uses; i++) {
        struct leased_table *table = intmap_get(&g->leased_tables, txn->uses[i].storage);
        if (table && txn->uses[i].mode >= KV_ROW_EXCLUSIVE && note_write(g, table))
            return table->id;
    }
    for (size_t i = 0; txn && txn->uses_unknown && i < g->leased_tables.entry_count; i++) {
        struct leased_table *table = g->leased_tables.entries[i].value;
        if (table && note_write(g, table))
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
        code = revoke_leases(task, g, table, err);
    return code;
}

static int serve_revocation(struct task *task, void *ctx, const struct rpc_in *in,
                            struct rpc_out *out, struct err *err)
{
    if (in->msg_len != REVOCATION_BYTES)
        return err_set(err, ERR_PROTOCOL_VIOLATION, "revocation of a read lease is malformed");
    struct txn_group *g = txn_local_group(ctx, load_le32(in->msg));
    hlc_time promised_ts = g ? closed_revoke_lease(&g->closed, load_le64(in->msg + 4)) : 0;
    if (g && out) {
        buf_put_le64(&out->msg, promised_ts);
        buf_put_le32(&out->msg, g->kv->boot_epoch);
        if (g->key_deadline)
            buf_put_le64(&out->msg, g->key_deadline);
    }
    return 0;
}

void read_leases_register(struct kv *kv)
{
    rpc_handle(kv->rpc, METHOD_REVOKE, "txn_revoke_lease", serve_revocation, kv);
}

/* ---- forgetting ---- */

/* Returns whether this leader and all later ones commit above the limits of the table's leases. */
static bool are_limits_closed(const struct txn_group *g, const struct leased_table *table)
{
    hlc_time limit_ts = larger(find_limit(table), table->key_deadline);
    if (!limit_ts)
        return true;
    hlc_merge_trusted(g->kv->hlc, limit_ts);
    /* The question wakes a quiescent group, whose read limit stands still. */
    return group_lease_ok(g->group) && group_read_limit(g->group) >= limit_ts;
}

static struct leased_table *find_unused(const struct txn_group *g)
{
    uint64_t now_us = clock_us(g);
    for (size_t i = 0; i < g->leased_tables.entry_count; i++) {
        struct leased_table *table = g->leased_tables.entries[i].value;
        if (table && !table->is_logging && now_us >= table->granted_us + UNUSED_US &&
            (is_logged(g, table->id, LEASE_PLAIN) || now_us >= table->requested_us + UNUSED_US) &&
            !may_be_held(table, now_us) && are_limits_closed(g, table))
            return table;
    }
    return NULL;
}

void read_leases_maintain(struct task *task, struct txn_group *g)
{
    struct leased_table *table;
    while ((table = find_unused(g))) {
        uint64_t id = table->id;
        if (!is_logged(g, id, LEASE_PLAIN)) {
            free(intmap_remove(&g->leased_tables, id));
            continue;
        }
        log_key(task, g, table, LOCK_OP_DELETE);
        if (is_logged(g, id, LEASE_PLAIN))
            return;
    }
}
