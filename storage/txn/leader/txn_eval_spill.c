/* Spilling at the leader (txn_spill.h): rows of a big transaction leave its memory, and who could
 * meet one afterwards finds its lock again. */
#include <assert.h>
#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/encoding/row.h"
#include "base/mem.h"
#include "base/mem_budget.h"
#include "storage/txn/entry/txn_spill.h"
#include "storage/txn/group/spill_filter.h"
#include "storage/txn/group/txn_spill_tablet.h"
#include "storage/txn/leader/txn_spill_direct.h"

/* ---- filling -------------------------------------------------------------------------------- */

struct spilling {
    struct txn_group *g;
    const struct txn_call *call;
    raft_term term;
    uint64_t incarnation;
    struct lock_txn *txn; /* looked up again after every wait; NULL: it ended */
    struct arena heir;    /* of its values then: some may still be copied */
    struct buf key;       /* of the row being copied */
};

static void look_again(struct spilling *s)
{
    struct lock_txn *txn =
        txn_group_is_leading(s->g, s->term) ? lock_table_txn(&s->g->locks, &s->call->txn) : NULL;
    s->txn = txn && txn->incarnation == s->incarnation ? txn : NULL;
}

/* Others run while a long value is copied, and the transaction may end: h is then gone. */
static void put_version(struct spilling *s, const struct lock_holder *h,
                        const struct lock_value *value, bool is_only, struct txn_spill_entry *e)
{
    const struct lock_space *space = h->row->space;
    h->txn->spill_mask |= lock_spill_bit(space->storage, space->shard);
    spill_filter_add(h->txn->spill_filter,
                     spill_filter_hash(space->storage, h->row->key, h->row->key_len));
    buf_reset(&s->key);
    buf_put(&s->key, h->row->key, h->row->key_len);
    txn_spill_entry_put(e, &(struct txn_spilled_row){.storage = space->storage,
                                                 .shard = space->shard,
                                                 .key = s->key.data,
                                                 .key_len = h->row->key_len,
                                                 .data = value->data,
                                                 .data_len = value->len,
                                                 .op = value->op,
                                                 .version = {value->seq, h->seq, h->mode},
                                                 .is_first = is_only && !h->again});
    if (e->command.len > BUF_LONG) /* from there on growing gives way too, however little is put */
        look_again(s);
}

/* Every version that may still be read or come back by a rollback, the newest of each statement. */
static void put_row(struct spilling *s, const struct lock_holder *h, struct txn_spill_entry *e)
{
    const struct lock_value *value = h->row->writer == h->txn ? h->row->value : NULL;
    const struct lock_value *oldest = value;
    if (!value) {
        put_version(s, h, &(struct lock_value){.seq = s->call->seq}, true, e);
        return;
    }
    while (oldest->older)
        oldest = oldest->older;
    bool is_only = oldest->seq == value->seq;
    for (uint32_t newer = UINT32_MAX; value && s->txn; value = value->older) {
        assert(value->seq <= newer);
        if (value->seq != newer)
            put_version(s, h, value, is_only, e);
        newer = value->seq;
    }
}

static bool is_spillable(const struct lock_holder *h)
{
    return !h->spilled && h->row->space->shard != LOCK_SHARD_CHANGES;
}

/* One entry with the holders behind `from`; *from moves on, NULL at the end. */
static int spill_some(struct task *task, struct spilling *s, struct list_node **from,
                      struct txn_result *result, struct err *err)
{
    struct txn_spill_entry e;
    struct txn_answer answer = {0};
    struct list_node *end = &s->txn->holders.head, *node = *from;
    uint32_t batch = s->txn->spill_batches + 1;
    txn_spill_entry_init(&e, task, s->g, s->txn);
    for (; s->txn && node != end && e.command.len < (size_t)OPTIMIZATION(spill_entry_bytes);
         node = node->next) {
        const struct lock_holder *h = container_of(node, struct lock_holder, txn_link);
        if (is_spillable(h))
            put_row(s, h, &e);
    }
    txn_spill_entry_end(&e);
    uint32_t n = e.n_items;
    int code = 0;
    if (n && s->txn)
        code = txn_propose_patiently(task, s->g, &e.command, &result->status, &answer, err);
    txn_spill_entry_done(&e);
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
    s.txn->lasting_seq = call->seq;
    s.txn->heir = &s.heir;
    arena_init(&s.heir, mem_budget_for_arena(BUDGET_LOCKS));
    if (!s.txn->spill) {
        storage_id side;
        s.txn->has_spilled_early = s.txn->bytes < g->kv->spill_bytes;
        if (!s.txn->spill_filter)
            s.txn->spill_filter = mem_budget_zalloc(BUDGET_LOCKS, 1, sizeof(struct spill_filter));
        code = kv_storage_id_next(task, g->kv, &side, err);
        look_again(&s);
        if (!code && s.txn)
            lock_txn_spill(&g->locks, s.txn, side);
    }
    struct list_node *from = !code && s.txn ? list_first(&s.txn->holders) : NULL;
    while (from && !code && s.txn && result->status == TXN_OK)
        code = spill_some(task, &s, &from, result, err);
    buf_done(&s.key);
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

/* A look for what one transaction has spilled of a row: its versions, the newest first. */
struct finding {
    struct txn_group *g;
    const struct kv_txn_id *id;
    const struct kv_seq_range *voided;
    uint16_t n_void;
    struct txn_spill_lock *out;
    bool ended; /* older versions do not matter */
    struct buf *moved_to; /* If not NULL, it receives the new key that a deletion names. */
};

static void take_version(struct finding *f, struct txn_ingest_version version, uint8_t op)
{
    struct txn_spill_lock *out = f->out;
    const struct lock_txn *txn = lock_table_txn(&f->g->locks, f->id);
    out->met = f->ended = true;
    if (!out->held && (!txn || lock_was_released(txn, version.since)))
        return; /* and all it did to the row since then was rolled back */
    if (!out->held) {
        out->mode = version.mode;
        out->since = version.since;
    }
    out->held = true;
    f->ended = op != LOCK_OP_NONE && !kv_read_is_void(f->voided, f->n_void, version.seq);
    out->op = f->ended ? op : LOCK_OP_NONE;
    out->seq = version.seq;
}

static int find_beside(struct task *task, struct finding *f, const struct buf *key, struct err *err)
{
    struct lsm_version_info info = {.ts = HLC_MAX};
    struct buf row = {.task = task};
    int code = 0;
    for (hlc_time below = HLC_MAX; !code && !f->ended; below = info.ts - 1) {
        const struct lock_txn *txn = lock_table_txn(&f->g->locks, f->id);
        struct lsm *lsm = txn && txn->spill ? group_tablet(f->g->group, txn->spill, 0) : NULL;
        struct datum what;
        buf_reset(&row);
        if (!lsm)
            break;
        code = lsm_get(task, lsm, key->data, (uint32_t)key->len, below, &info, &row, err);
        if (code || !info.found || row_find(row.data, row.len, 4, &what) != 1)
            break;
        assert(info.ts <= below); /* each turn goes further back */
        struct txn_ingest_version version = {.seq = txn_spill_row_seq(row.data, row.len),
                                            .since = txn_spill_row_since(row.data, row.len),
                                            .mode = (uint8_t)(what.u.i64 >> 8)};
        take_version(f, version, (uint8_t)what.u.i64);
        if (f->moved_to && f->out->op == LOCK_OP_DELETE)
            txn_spill_row_data(row.data, row.len, f->moved_to);
    }
    buf_done(&row);
    return code;
}

static int find_annexed(struct task *task, struct finding *f, uint64_t storage, uint16_t shard,
                        const uint8_t *key, uint32_t key_len, struct err *err)
{
    const struct lock_txn *txn = lock_table_txn(&f->g->locks, f->id);
    struct lsm *lsm = txn ? txn_find_ingest_tablet(f->g, txn, storage, shard) : NULL;
    struct lsm_version_info info = {0};
    int code = 0;
    if (lsm && f->moved_to) {
        code = lsm_get(task, lsm, key, key_len, HLC_MAX, &info, f->moved_to, err);
    } else if (lsm && !lsm_newest_now(lsm, key, key_len, &info)) {
        f->out->waited = true;
        code = lsm_newest(task, lsm, key, key_len, &info, err);
    }
    if (!code && info.found)
        take_version(f, txn_ingest_version_of(info.ts),
                     info.deleted ? LOCK_OP_DELETE : LOCK_OP_PUT);
    return code;
}

int txn_spill_find(struct task *task, struct txn_group *g, const struct kv_txn_id *id,
                   const struct kv_seq_range *voided, uint16_t n_void, uint64_t storage,
                   uint16_t shard, const uint8_t *key, uint32_t key_len,
                   struct txn_spill_lock *out, struct err *err)
{
    const struct lock_txn *txn = lock_table_txn(&g->locks, id);
    struct lsm *lsm = txn && txn->spill ? group_tablet(g->group, txn->spill, 0) : NULL;
    struct finding f = {.g = g, .id = id, .voided = voided, .n_void = n_void, .out = out};
    struct lsm_version_info info;
    struct buf side_key = {0};
    int code = 0;
    *out = (struct txn_spill_lock){0};
    if (!lsm || !(txn->spill_mask & lock_spill_bit(storage, shard)))
        return 0;
    txn_spill_key(&side_key, storage, shard, key, key_len);
    if (!lsm_newest_now(lsm, side_key.data, (uint32_t)side_key.len, &info) || info.found) {
        out->waited = true;
        code = find_beside(task, &f, &side_key, err);
    }
    buf_done(&side_key);
    return code || f.ended ? code : find_annexed(task, &f, storage, shard, key, key_len, err);
}

int txn_spill_find_move(struct task *task, struct txn_group *g, const struct txn_call *call,
                        uint16_t shard, struct replaced_key key, struct buf *moved_to,
                        struct err *err)
{
    struct txn_spill_lock lock = {0};
    struct finding f = {g, &call->txn, call->voided, call->n_void, &lock, false, moved_to};
    struct buf side_key = {0};
    txn_spill_key(&side_key, key.storage, shard, key.key, key.key_len);
    int code = find_beside(task, &f, &side_key, err);
    buf_done(&side_key);
    if (code || f.ended)
        return code;
    return find_annexed(task, &f, key.storage, shard, key.key, key.key_len, err);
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
    uint32_t seq = claimed ? txn->claim->seq : 0;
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
    uint64_t hash = spill_filter_hash(storage, key, key_len);
    do { /* rows may leave the table while this one is looked for */
        struct buf others = {0};
        moves = g->locks.moves;
        list_each(struct lock_txn, t, &g->locks.spilled, spill_link)
        {
            if (spill_filter_may_have(t->spill_filter, hash) &&
                !kv_txn_id_equal(&t->id, &call->txn))
                buf_put(&others, &t->id, sizeof t->id);
        }
        const struct kv_txn_id *ids = (const void *)others.data;
        for (size_t i = 0; i < others.len / sizeof *ids && !code; i++)
            code = meet_one(task, g, &ids[i], storage, shard, key, key_len, waited, err);
        buf_done(&others);
    } while (!code && moves != g->locks.moves && g->leading);
    return code;
}
