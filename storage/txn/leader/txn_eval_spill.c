/* Spilling at the leader (txn_spill.h): rows of a big transaction leave its memory, and who could
 * meet one afterwards finds its lock again. */
#include <assert.h>
#include <stdlib.h>

#include "base/mem.h"
#include "base/row.h"
#include "storage/txn/entry/txn_spill.h"
#include "storage/txn/leader/txn_claim.h"

/* An entry of this size is applied in one turn of the core. */
enum { SPILL_ENTRY_BYTES = 224 * 1024 };

/* ---- filling -------------------------------------------------------------------------------- */

struct spilling {
    struct txn_group *g;
    const struct txn_call *call;
    raft_term term;
    uint64_t incarnation;
    uint64_t side;
    struct lock_txn *txn; /* looked up again after every wait; NULL: it ended */
    struct arena heir;    /* of its values then: some may still be copied */
};

static void look_again(struct spilling *s)
{
    struct lock_txn *txn =
        txn_group_is_leading(s->g, s->term) ? lock_table_txn(&s->g->locks, &s->call->txn) : NULL;
    s->txn = txn && txn->incarnation == s->incarnation ? txn : NULL;
}

/* Others run while a long value is copied. */
static void put_version(struct spilling *s, const struct lock_holder *h, uint32_t seq, uint8_t op,
                        const uint8_t *data, uint32_t len, struct buf *out)
{
    struct buf key = {0};
    const struct lock_space *space = h->row->space;
    uint32_t lock_seq = h->seq;
    uint8_t mode = h->mode;
    assert(space->shard != LOCK_SHARD_CHANGES && s->side != space->storage);
    h->txn->spill_mask |= lock_spill_bit(space->storage, space->shard);
    txn_spill_key(&key, space->storage, space->shard, h->row->key, h->row->key_len);
    size_t begun = txn_item_begin(out, &(struct txn_item){.storage = s->side,
                                                          .op = LOCK_OP_PUT,
                                                          .key = key.data,
                                                          .key_len = (uint32_t)key.len});
    txn_spill_row(out, seq, lock_seq, mode, op, data, len);
    buf_end_sized(out, begun);
    buf_done(&key);
    if (out->len > BUF_LONG) /* from there on growing gives way too, however little is put */
        look_again(s);
}

/* Every version that may still be read or come back by a rollback, the newest of each statement. */
static uint32_t put_row(struct spilling *s, const struct lock_holder *h, struct buf *out)
{
    const struct lock_value *value = h->row->writer == h->txn ? h->row->value : NULL;
    uint32_t n = 0, newer = UINT32_MAX;
    for (; value && s->txn; value = value->older) {
        assert(value->seq <= newer);
        if (value->seq == newer)
            continue;
        newer = value->seq;
        put_version(s, h, value->seq, value->op, value->data, value->len, out);
        n++;
    }
    if (!n)
        put_version(s, h, s->call->seq, LOCK_OP_NONE, NULL, 0, out);
    return n ? n : 1;
}

static bool is_spillable(const struct lock_holder *h)
{
    return !h->spilled && h->row->space->shard != LOCK_SHARD_CHANGES;
}

/* One entry with the holders behind `from`; *from moves on, NULL at the end. */
static int spill_some(struct task *task, struct spilling *s, struct list_node **from,
                      struct txn_result *result, struct err *err)
{
    struct buf command = {.task = task};
    struct txn_answer answer = {0};
    struct list_node *end = &s->txn->holders.head, *node = *from;
    uint32_t n = 0, batch = s->txn->spill_batches + 1;
    txn_command_begin(
        &command, &(struct txn_command){.kind = TXN_SPILL, .txn = s->call->txn, .epoch = batch},
        NULL);
    for (; s->txn && node != end && command.len < SPILL_ENTRY_BYTES; node = node->next) {
        const struct lock_holder *h = container_of(node, struct lock_holder, txn_link);
        if (is_spillable(h))
            n += put_row(s, h, &command);
    }
    txn_command_set_items(&command, n);
    int code = 0;
    if (n && s->txn)
        code = txn_propose_patiently(task, s->g, &command, &result->status, &answer, err);
    buf_done(&command);
    look_again(s);
    if (code || !s->txn || result->status != TXN_OK)
        return code;
    if (n && answer.verdict != TXN_DONE)
        return txn_fail_locks_lost(result, err);
    s->txn->spill_batches += n > 0;
    struct txn_held held;
    assert(!n || (txn_state_held(s->g->group, &s->txn->id, &held) && held.batches == batch));
    for (struct list_node *at = *from, *next; at != node; at = next) {
        struct lock_holder *h = container_of(at, struct lock_holder, txn_link);
        next = at->next;
        if (h->spilled || is_spillable(h))
            lock_forget(&s->g->locks, h);
    }
    *from = node == end ? NULL : node;
    return 0;
}

int txn_spill(struct task *task, struct txn_group *g, const struct txn_call *call,
              struct txn_result *result, struct err *err)
{
    struct spilling s = {.g = g, .call = call, .term = g->term};
    int code = 0;
    s.txn = lock_table_txn(&g->locks, &call->txn);
    assert(s.txn->phase == LOCK_ACTIVE && !s.txn->spilling);
    s.incarnation = s.txn->incarnation;
    s.txn->spilling = true;
    s.txn->heir = &s.heir;
    arena_init(&s.heir, NULL);
    if (!s.txn->spill) {
        storage_id side;
        code = kv_storage_id_next(task, g->kv, &side, err);
        look_again(&s);
        if (!code && s.txn)
            lock_txn_spill(&g->locks, s.txn, side);
    }
    s.side = s.txn ? s.txn->spill : 0;
    struct list_node *from = !code && s.txn ? list_first(&s.txn->holders) : NULL;
    while (from && !code && s.txn && result->status == TXN_OK)
        code = spill_some(task, &s, &from, result, err);
    if (!s.txn) {
        arena_done(&s.heir);
        txn_result_elsewhere(g, result);
        return code;
    }
    s.txn->spilling = false;
    s.txn->heir = NULL;
    if (!code && result->status == TXN_OK)
        lock_txn_shrink(&g->locks, s.txn);
    return code;
}

/* ---- meeting -------------------------------------------------------------------------------- */

/* The newest version of the key that counts, in the transaction's side tablet. */
static int find_version(struct task *task, struct txn_group *g, const struct kv_txn_id *id,
                        const struct buf *key, const struct kv_seq_range *voided, uint16_t n_void,
                        struct txn_spill_lock *out, struct err *err)
{
    struct lsm_version_info info = {.ts = HLC_MAX};
    struct buf row = {.task = task};
    int code = 0;
    for (hlc_time below = HLC_MAX; !code; below = info.ts - 1) {
        const struct lock_txn *txn = lock_table_txn(&g->locks, id);
        struct lsm *lsm = txn && txn->spill ? group_tablet(g->group, txn->spill, 0) : NULL;
        struct datum what;
        buf_reset(&row);
        if (!lsm)
            break;
        code = lsm_get(task, lsm, key->data, (uint32_t)key->len, below, &info, &row, err);
        if (code || !info.found || row_find(row.data, row.len, 4, &what) != 1)
            break;
        assert(info.ts <= below); /* each turn goes further back */
        uint32_t since = txn_spill_row_since(row.data, row.len);
        txn = lock_table_txn(&g->locks, id);
        if (!out->held && (!txn || lock_was_released(txn, since)))
            break; /* and all it did to the row since then was rolled back */
        if (!out->held) {
            out->mode = (uint8_t)(what.u.i64 >> 8);
            out->since = since;
        }
        out->held = true;
        out->op = (uint8_t)what.u.i64;
        if (out->op != LOCK_OP_NONE &&
            !kv_read_is_void(voided, n_void, (uint32_t)((uint64_t)what.u.i64 >> 16)))
            break;
        out->op = LOCK_OP_NONE;
    }
    buf_done(&row);
    return code;
}

int txn_spill_find(struct task *task, struct txn_group *g, const struct kv_txn_id *id,
                   const struct kv_seq_range *voided, uint16_t n_void, uint64_t storage,
                   uint16_t shard, const uint8_t *key, uint32_t key_len,
                   struct txn_spill_lock *out, struct err *err)
{
    const struct lock_txn *txn = lock_table_txn(&g->locks, id);
    struct lsm *lsm = txn && txn->spill ? group_tablet(g->group, txn->spill, 0) : NULL;
    struct lsm_version_info info;
    struct buf side_key = {0};
    int code = 0;
    *out = (struct txn_spill_lock){0};
    if (!lsm || !(txn->spill_mask & lock_spill_bit(storage, shard)))
        return 0;
    txn_spill_key(&side_key, storage, shard, key, key_len);
    if (!lsm_newest_now(lsm, side_key.data, (uint32_t)side_key.len, &info) || info.found) {
        out->waited = true;
        code = find_version(task, g, id, &side_key, voided, n_void, out, err);
    }
    buf_done(&side_key);
    return code;
}

/* One other transaction: if it holds the row, the lock table says so afterwards. */
static int meet_one(struct task *task, struct txn_group *g, const struct kv_txn_id *id,
                    uint64_t storage, uint16_t shard, const uint8_t *key, uint32_t key_len,
                    bool *waited, struct err *err)
{
    struct txn_spill_lock lock;
    struct lock_row *row = lock_table_find(&g->locks, storage, shard, key, key_len);
    struct lock_txn *txn = lock_table_txn(&g->locks, id);
    if (!txn || (row && lock_held(row, txn)))
        return 0;
    uint64_t incarnation = txn->incarnation, moves = g->locks.moves;
    raft_term term = g->term;
    uint8_t claimed = txn_claim_mode(txn->claim, storage, shard, key, key_len);
    uint32_t seq = txn->seq;
    int code = txn_spill_find(task, g, id, NULL, 0, storage, shard, key, key_len, &lock, err);
    *waited |= lock.waited;
    txn = txn_group_is_leading(g, term) ? lock_table_txn(&g->locks, id) : NULL;
    /* After a move the lock may be stronger than was read: the caller looks again. */
    if (!code && (lock.held || claimed) && txn && txn->incarnation == incarnation &&
        moves == g->locks.moves)
        lock_restore(&g->locks, txn, storage, shard, key, key_len,
                     lock.mode > claimed ? lock.mode : claimed, lock.held ? lock.since : seq);
    return code;
}

int txn_spill_meet(struct task *task, struct txn_group *g, const struct txn_call *call,
                   uint64_t storage, uint16_t shard, const uint8_t *key, uint32_t key_len,
                   bool *waited, struct err *err)
{
    uint64_t moves;
    int code = 0;
    *waited = false;
    if (list_is_empty(&g->locks.spilled) || (g->kv->faults & TXN_FAULT_SPILL_UNSEEN))
        return 0;
    do { /* rows may leave the table while this one is looked for */
        uint32_t n = 0, i = 0;
        moves = g->locks.moves;
        list_each(struct lock_txn, t, &g->locks.spilled, spill_link) n++;
        struct kv_txn_id *ids = mem_zalloc(n, sizeof *ids);
        list_each(struct lock_txn, t, &g->locks.spilled, spill_link) ids[i++] = t->id;
        for (i = 0; i < n && !code; i++)
            if (!kv_txn_id_equal(&ids[i], &call->txn))
                code = meet_one(task, g, &ids[i], storage, shard, key, key_len, waited, err);
        free(ids);
    } while (!code && moves != g->locks.moves && g->leading);
    return code;
}
