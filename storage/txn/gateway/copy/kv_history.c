/* kv_history.c: requests pages of row versions from Raft group leaders (storage/kv_history.h). */
#include "storage/kv_history.h"

#include "base/runtime/fan_out.h"
#include "storage/txn/gateway/kv_txn.h"

#define ELECTION_WAIT_NS (2500 * TXN_MS)

void kv_history_keep(struct kv_txn *txn, hlc_time floor)
{
    txn->reads.oldest_ts = floor;
    txn->reads.needs_history = true;
}

void kv_history_bound(struct kv_txn *txn, hlc_time last)
{
    txn->reads.newest_ts = last;
    txn->reads.needs_history = false;
}

int kv_history_read(struct task *task, struct kv_txn *txn, const struct kv_schema *schema,
                    uint16_t shard, const struct history_range *range, struct buf *page,
                    struct err *err)
{
    return kv_history_read_without(task, txn, &(struct buf){0}, schema, shard, range, page, err);
}

int kv_history_read_without(struct task *task, struct kv_txn *txn, const struct buf *unavailable,
                            const struct kv_schema *schema, uint16_t shard,
                            const struct history_range *range, struct buf *page, struct err *err)
{
    uint8_t op = unavailable->len ? TXN_OP_HISTORY_WITHOUT : TXN_OP_HISTORY;
    return kv_history_request(task, txn, op, unavailable, schema, shard, range, page, err);
}

struct clock_call {
    struct kv_txn *txn;
    uint64_t patience_ns; /* It is 0 if all groups must answer. */
    hlc_time now;
    struct buf *unavailable;
};

static int ask_clock(struct task *task, void *arg, uint32_t index, struct err *err)
{
    struct clock_call *c = arg;
    struct txn_result result = {0};
    struct txn_call call;
    kv_txn_call_init(c->txn, NULL, TXN_OP_OPEN, PLACE_SYSTEM_GROUP + index, &call);
    bool is_optional = c->patience_ns && call.group != PLACE_SYSTEM_GROUP;
    call.deadline_ns = is_optional ? env_mono_ns(c->txn->kv->env) + c->patience_ns : 0;
    int code = txn_send(task, c->txn->kv, &call, true, &result, err);
    buf_done(&result.body);
    if (!code && result.clock > c->now)
        c->now = result.clock;
    if (!is_optional || (code != ERR_QUERY_CANCELED && code != ERR_SYSTEM_ERROR))
        return code;
    buf_put_le32(c->unavailable, call.group);
    err_clear(err);
    return task_check(task, err);
}

int kv_history_now(struct task *task, struct kv_txn *txn, hlc_time *now, struct buf *unavailable,
                   struct err *err)
{
    const struct store *store = txn->kv->store;
    struct clock_call call = {.txn = txn, .unavailable = unavailable};
    for (uint32_t node = 0; (node = node_set_next(store_nodes(store), node));)
        if (!store_node_alive(store, node))
            call.patience_ns = ELECTION_WAIT_NS + store_patience_any_us(store) * 1000;
    int code = fan_out(task, "history_now", store_group_count(store), ask_clock, &call, err);
    *now = call.now;
    return code;
}
