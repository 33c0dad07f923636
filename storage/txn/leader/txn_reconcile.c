/* txn_reconcile.c: writes the leader's versions of an aborted transaction's rows to the log. */
#include "storage/txn/leader/txn_reconcile.h"

#include "storage/tablet/group_recovery.h"
#include "storage/txn/group/early_release.h"

struct reconciling {
    struct txn_group *g;
    raft_term term;
    struct kv_txn_id txn;
    struct buf items; /* The rows of the next entry. */
    uint32_t item_count;
};

/* Returns whether no other transaction can have written the rows since they were read. */
static bool holds_rows(const struct reconciling *r)
{
    const struct lock_txn *txn = lock_table_txn(&r->g->locks, &r->txn);
    return txn_group_is_leading(r->g, r->term) && txn && txn->phase == LOCK_PREPARED &&
           !txn->is_resolve_queued;
}

static int add_newest_version(struct task *task, struct reconciling *r, struct txn_item item,
                              struct err *err)
{
    bool is_row_write = item.op == LOCK_OP_PUT || item.op == LOCK_OP_DELETE;
    struct lsm *lsm = is_row_write ? group_tablet(r->g->group, item.storage, item.shard) : NULL;
    if (!lsm)
        return 0;

    struct lsm_version_info info;
    struct buf row = {0};
    int code = lsm_get(task, lsm, item.key, item.key_len, HLC_MAX, &info, &row, err);
    if (!code) {
        item.op = info.found && !info.deleted ? LOCK_OP_PUT : LOCK_OP_DELETE;
        item.data = row.data;
        item.data_len = (uint32_t)row.len;
        txn_item_put(&r->items, &item);
        r->item_count++;
    }
    buf_done(&row);
    return code;
}

/* Commits the collected rows as a transaction of their own. A full disk must not hold up aborts. */
static int commit_items(struct task *task, struct reconciling *r, uint8_t *status, struct err *err)
{
    struct kv *kv = r->g->kv;
    struct kv_core *core = kv_core_of(kv, task);
    uint64_t number = (uint64_t)core->index << TXN_CORE_SHIFT | ++core->txn_next;
    struct txn_command head = {.kind = TXN_COMMIT,
                               .flags = TXN_FREES,
                               .txn = {kv->self, kv->boot_epoch, number},
                               .ts = txn_group_choose_ts(r->g),
                               .n_items = r->item_count};
    struct buf entry = {0};
    txn_command_begin(&entry, &head, NULL);
    buf_put(&entry, r->items.data, r->items.len);
    buf_reset(&r->items);
    r->item_count = 0;

    struct txn_answer answer;
    int code = txn_group_propose(task, r->g, &entry, status, &answer, err);
    buf_done(&entry);
    return code;
}

static int reconcile(struct task *task, struct txn_group *g, const struct txn_command *prepared,
                     uint8_t *status, struct err *err)
{
    struct reconciling r = {.g = g, .term = g->term, .txn = prepared->txn};
    struct buf copy = {0}; /* The state store may change during a wait. */
    buf_put(&copy, prepared->items.at, buf_reader_left(&prepared->items));
    struct buf_reader in = buf_reader_of(copy.data, copy.len);
    struct txn_item item;

    int code = txn_wait_for_floor(task, g, err);
    for (uint32_t left = prepared->n_items; left && !code && *status == TXN_OK; left--) {
        if (!holds_rows(&r) || !txn_item_take(&in, &item))
            break;
        code = add_newest_version(task, &r, item, err);
        bool is_due = r.item_count && (left == 1 || r.items.len > BUF_LONG);
        if (!code && is_due && holds_rows(&r))
            code = commit_items(task, &r, status, err);
    }

    if (!txn_group_is_leading(g, r.term))
        *status = TXN_ELSEWHERE;
    buf_done(&r.items);
    buf_done(&copy);
    return code;
}

int txn_reconcile_aborts(struct task *task, struct txn_group *g, const struct txn_command *finish,
                         struct txn_result *result, struct err *err)
{
    if (!store_has_recovered_group(g->kv->store))
        return 0;

    struct buf_reader in = finish->items;
    struct txn_finish item;
    for (uint32_t i = 0; i < finish->n_items && txn_finish_take(&in, &item); i++) {
        struct txn_command prepared;
        bool aborts = item.what == TXN_RESOLVE && item.outcome == TXN_ABORTED;
        if (!aborts || !txn_state_prepared(g->group, &item.txn, &prepared) ||
            !early_release_was_possible(g, &prepared))
            continue;

        int code = reconcile(task, g, &prepared, &result->status, err);
        if (code || result->status != TXN_OK)
            return code;
    }
    return 0;
}
