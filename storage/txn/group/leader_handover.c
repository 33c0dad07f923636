/* leader_handover.c: saves a leader's predicate locks and large transactions for its successor. */
#include "storage/txn/group/leader_handover.h"

#include "base/config/optimization.h"
#include "base/mem_budget.h"
#include "storage/txn/entry/txn_lock_report.h"
#include "storage/txn/group/gateway_fence.h"
#include "storage/txn/group/lock_image.h"
#include "storage/txn/group/serial_image.h"

#define LIFETIME_NS (UINT64_C(10000) * TXN_MS)
enum { IMAGES_BYTES_MAX = RPC_FRAME_MAX / 2 };

/* The successor asks only the nodes that have a fence. */
static bool will_be_asked(const struct txn_group *g)
{
    struct lock_name newest = {UINT64_MAX, UINT64_MAX};
    return g->leading && g->grace == GRACE_OVER && txn_fence_admits(g->group, g->kv->self, newest);
}

/* A request that was interrupted would collide with its own rows when it is repeated. */
static bool is_between_requests(const struct lock_txn *txn)
{
    return !txn->unlogged_requests && !txn->spilling && !txn->claim && !txn->adopted.gateway;
}

bool handover_preserves(const struct txn_group *g, const struct lock_txn *txn)
{
    return will_be_asked(g) && is_between_requests(txn) &&
           gateway_fence_admits(g, txn->id.gateway, gateway_lock_name(g, txn));
}

bool handover_preserves_predicates(const struct txn_group *g)
{
    for (size_t i = 0; g->inherited && i < g->locks.txns.entry_count; i++) {
        const struct lock_txn *txn = g->locks.txns.entries[i].value;
        if (txn && txn->phase != LOCK_ACTIVE && !txn->settling && txn->incarnation < g->inherited)
            return false; /* This writer has no predicate locks (transactions.md, V7). */
    }
    return will_be_asked(g);
}

static void put_predicates(struct txn_group *g, struct buf *out)
{
    bool is_empty = list_is_empty(&g->serial.open) && !g->serial.n_ended;
    if (is_empty || !handover_preserves_predicates(g))
        return;

    /* A commit that drops a table may be applied between two leaders (transactions.md, V8). */
    for (size_t i = 0; i < g->locks.txns.entry_count; i++) {
        const struct lock_txn *txn = g->locks.txns.entries[i].value;
        if (txn && txn->phase == LOCK_PUBLISHED && txn->table_lock_seq)
            serial_table_raise(&g->serial, hlc_last(g->kv->hlc));
    }
    serial_image_put(&g->serial, out);
}

static void put_unlogged(const struct txn_group *g, struct buf *out)
{
    for (size_t i = 0; i < g->locks.txns.entry_count; i++) {
        const struct lock_txn *txn = g->locks.txns.entries[i].value;
        if (!txn || !txn->is_unlogged)
            continue;

        bool is_left_to_log = txn->phase == LOCK_PREPARED || txn->parked || txn->dropping;
        if (is_left_to_log || !handover_preserves(g, txn))
            continue;

        size_t bytes = out->len + txn->bytes;
        if (bytes > IMAGES_BYTES_MAX || !mem_budget_stays_below(MEM_PRESSURE_REFUSE, bytes))
            continue;

        txn_id_put(out, &txn->id);
        buf_put_varint(out, gateway_lock_name(g, txn).epoch);
        buf_put_varint(out, gateway_lock_name(g, txn).incarnation);
        size_t begun = buf_begin_sized(out);
        lock_image_put(txn, out);
        buf_end_sized(out, begun);
    }
}

void handover_save(struct txn_group *g)
{
    struct handover *handover = &g->handover;
    struct buf predicates = {0}, transactions = {0};
    handover_discard(g);
    put_predicates(g, &predicates);
    put_unlogged(g, &transactions);

    if (predicates.len || transactions.len) {
        buf_put_varint(&handover->bytes, hlc_last(g->kv->hlc));
        buf_put_sized(&handover->bytes, predicates.data, predicates.len);
        buf_put_sized(&handover->bytes, transactions.data, transactions.len);
        mem_budget_track(BUDGET_LOCKS, &handover->charged_bytes, handover->bytes.len);
        handover->term = g->term;
        handover->saved_ns = env_mono_ns(g->kv->env);
        handover->is_awaited = true;
    }

    buf_done(&predicates);
    buf_done(&transactions);
}

void handover_collect(struct txn_group *g, raft_term term, struct buf *out)
{
    if (term == g->handover.term + 1)
        buf_put(out, g->handover.bytes.data, g->handover.bytes.len);
    g->handover.is_awaited &= term <= g->handover.term;
}

void handover_expire(struct txn_group *g)
{
    if (g->handover.term && env_mono_ns(g->kv->env) - g->handover.saved_ns > LIFETIME_NS)
        handover_discard(g);
}

void handover_discard(struct txn_group *g)
{
    mem_budget_track(BUDGET_LOCKS, &g->handover.charged_bytes, 0);
    buf_done(&g->handover.bytes);
    buf_done(&g->handover.early_ends);
    g->handover = (struct handover){0};
}

void handover_note_end(struct txn_group *g, const struct txn_call *call)
{
    if (!g->leading && !g->handover.is_awaited)
        return;
    struct buf *ends = g->leading ? &g->handover.early_ends : &g->handover.bytes;
    txn_id_put(ends, &call->txn);
    buf_put_sized(ends, call->body, call->body_len);
}

/* ---- at the successor ---- */

static void apply_ends(struct txn_group *g, struct buf_reader in)
{
    while (buf_reader_left(&in) && !in.bad) {
        struct kv_txn_id id = txn_id_take(&in);
        (void)txn_group_end_serial(g, &id, txn_take_nested(&in));
    }
}

bool handover_restore_predicates(struct txn_group *g, const struct buf *handover)
{
    struct buf_reader in = buf_reader_of(handover->data, handover->len);
    hlc_time clock = buf_take_varint(&in);
    struct buf_reader predicates = txn_take_nested(&in);
    const struct buf *early_ends = &g->handover.early_ends;
    (void)txn_take_nested(&in);
    if (!buf_reader_left(&predicates) || !serial_image_take(&g->serial, predicates))
        return false;

    hlc_merge_trusted(g->kv->hlc, clock);
    g->inherited = 0; /* The prepared transactions have their predicate locks again. */
    apply_ends(g, in);
    apply_ends(g, buf_reader_of(early_ends->data, early_ends->len));
    return true;
}

bool handover_restore_locks(struct txn_group *g, const struct buf *handover, struct lock_txn *txn,
                            struct lock_name name)
{
    struct buf_reader in = buf_reader_of(handover->data, handover->len);
    struct txn_held held = {0};
    (void)buf_take_varint(&in);
    (void)txn_take_nested(&in);
    struct buf_reader transactions = txn_take_nested(&in);
    (void)txn_state_held(g->group, &txn->id, &held);

    while (buf_reader_left(&transactions) && !transactions.bad) {
        struct kv_txn_id id = txn_id_take(&transactions);
        uint64_t epoch = buf_take_varint(&transactions);
        uint64_t incarnation = buf_take_varint(&transactions);
        struct buf_reader image = txn_take_nested(&transactions);
        if (kv_txn_id_equal(&id, &txn->id) && epoch == name.epoch &&
            incarnation == name.incarnation)
            return lock_image_take(&g->locks, txn, image) && txn->spill_batches == held.batches;
    }
    return false;
}
