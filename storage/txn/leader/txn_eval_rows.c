/* txn_eval_rows.c: serves requests to write rows. */
#include <assert.h>

#include "base/config/optimization.h"
#include "storage/txn/leader/serving.h"
#include "storage/txn/leader/txn_announce.h"
#include "storage/txn/leader/txn_inherit.h"
#include "storage/txn/leader/txn_memory.h"
#include "storage/txn/leader/txn_serial.h"
#include "storage/txn/leader/txn_unread.h"

/* V2. met: the version of a row that was in the way of an insert; 0: the row is written. */
static int mark_row(struct serving *s, const uint8_t *key, uint32_t key_len, hlc_time met,
                    struct err *err)
{
    if (s->call->isolation != KV_SERIALIZABLE)
        return 0;
    struct kv_span span = {.start = key, .start_len = key_len, .point = true};
    struct txn_touch touch = {&s->call->txn, s->call->read_ts, s->storage, &span, 1, !met};
    touch.seq = s->call->seq;
    return met ? txn_serial_note_duplicate(s->g, &touch, met, s->result, err)
               : txn_take_predicate_locks(s->g, &touch, s->result, err);
}

/* Somebody else holds the row without having written it. Then a committed row is there to stay, as
 * far as a unique key can know, and nobody has to wait to hear that it exists. Nor does who has
 * written it himself. */
static int meet_locked_row(struct serving *s, uint16_t shard, const uint8_t *key, uint32_t key_len,
                           bool *exists, struct err *err)
{
    struct lock_table *locks = &s->g->locks;
    struct lock_row *row = lock_table_find(locks, s->storage, shard, key, key_len);
    struct lsm_version_info info;
    *exists = false;
    if (row && row->writer == s->txn) {
        const struct lock_value *own =
            lock_value_seen(row, UINT32_MAX, s->call->voided, s->call->n_void);
        *exists = own && own->op == LOCK_OP_PUT;
        return 0;
    }
    if (!row || row->writer)
        return 0;
    /* A weaker lock of this transaction must not be raised by an INSERT that writes nothing. */
    uint8_t held = lock_held(row, s->txn);
    if ((held == KV_LOCK_NONE || held == KV_LOCK_UPDATE) &&
        lock_is_free(locks, s->txn, s->storage, shard, key, key_len, KV_LOCK_UPDATE))
        return 0;
    list_each(struct lock_holder, h, &row->holders, row_link)
    {
        /* The holder's write may be in its spill tablet, or still at its gateway. */
        if (h->spilled || (h->txn != s->txn && txn_has_announced_write(h)))
            return 0;
    }
    int code = serving_find_newest(s, key, key_len, &info, NULL, err);
    *exists = !code && s->result->status == TXN_OK && info.found && !info.deleted;
    return *exists ? mark_row(s, key, key_len, info.ts, err) : code;
}

/* False: the row has left the table, what there is to undo must be deleted. */
static bool undo_row(struct serving *s, uint16_t shard, const uint8_t *key, uint32_t key_len)
{
    struct lock_row *row = lock_table_find(&s->g->locks, s->storage, shard, key, key_len);
    return row && lock_value_undo(&s->g->locks, s->txn, row, s->call->seq);
}

static void put_value(struct serving *s, struct lock_row *row, enum lock_op op, const uint8_t *data,
                      uint32_t data_len)
{
    if (s->claimed) {
        s->claimed->kept = true;
        s->claimed->op = (uint8_t)op;
    } else if (s->shortened.len) {
        lock_value_put(&s->g->locks, s->txn, row, s->call->seq, op, s->shortened.data,
                       (uint32_t)s->shortened.len);
    } else if (s->block) {
        lock_value_take(&s->g->locks, s->txn, row, s->call->seq, op, s->block, data_len);
        s->block = NULL;
    } else {
        lock_value_put(&s->g->locks, s->txn, row, s->call->seq, op, data, data_len);
    }
}

static uint8_t choose_mode(uint8_t op)
{
    return op == KV_PUT ? KV_LOCK_NO_KEY_UPDATE : KV_LOCK_UPDATE;
}

static enum lock_op choose_lock_op(uint8_t op)
{
    return op == KV_INSERT || op == KV_PUT ? LOCK_OP_PUT : LOCK_OP_DELETE;
}

/* B8. Leaves a changed row unwritten. The key stays locked only if that row still has it. `live_ts`
 * is the timestamp of the key's newest version, or 0 if the key has no row. */
static int leave_changed(struct serving *s, struct lock_row *row, bool fresh,
                         struct replaced_key key, hlc_time live_ts, struct err *err)
{
    const struct kv_schema *schema = group_tablet_schema(s->g->group, s->storage, s->lsm_shard);
    bool is_table = schema && schema->home == s->storage && s->storage >= PLACE_SYSTEM_STORAGES;
    bool is_gone = !live_ts;
    if (is_table && !is_gone) {
        struct buf moved_to = {0};
        int code = serving_find_row_end(s, key, &live_ts, &is_gone, &moved_to, err);
        buf_done(&moved_to);
        if (code || s->result->status != TXN_OK)
            return code;
    }

    if (s->claimed)
        s->claimed->kept = !is_gone;
    else if (is_gone && fresh)
        lock_release(&s->g->locks, s->txn, row);
    return 0;
}

/* Returns whether a newer version may exist and would matter. In an index it does not (S17). */
static bool may_have_changed(const struct serving *s, const uint8_t *key, uint32_t key_len)
{
    if (!s->lsm || (s->claimed && !s->claim.may_be_committed))
        return false;
    bool is_table = lsm_schema(s->lsm)->home == s->storage || s->storage < PLACE_SYSTEM_STORAGES;
    return (s->only_unchanged || (is_table && s->call->isolation != KV_READ_COMMITTED)) &&
           lsm_may_hold(s->lsm, key, key_len, key, key_len, s->call->read_ts);
}

/* L2. An INSERT takes a key that another row had. own: what this transaction last did to the key;
 * newest: its newest committed version, which was looked up only if `own` is none. */
static int note_reinsert(struct serving *s, const struct lock_row *row, struct replaced_key key,
                         uint8_t own, const struct lsm_version_info *newest, struct err *err)
{
    const struct txn_call *call = s->call;
    if (newest->found && newest->ts > s->g->reinserted_ts)
        s->g->reinserted_ts = newest->ts;
    if (own != LOCK_OP_DELETE || !s->lsm || lsm_schema(s->lsm)->home != s->storage ||
        s->storage < PLACE_SYSTEM_STORAGES)
        return 0;

    const struct lock_value *deletion =
        row && row->writer == s->txn ? lock_value_seen(row, UINT32_MAX, call->voided, call->n_void)
                                     : NULL;
    struct buf moved_to = {0};
    int code = 0;
    if (deletion) {
        buf_put(&moved_to, deletion->data, deletion->len);
    } else if (s->txn->moved_rows) {
        code = txn_spill_find_move(s->task, s->g, call, s->lsm_shard, key, &moved_to, err);
        s->lsm_known = false;
        serving_recheck(s);
    }

    if (!code && s->result->status == TXN_OK) {
        struct replaced_row replaced = {call->seq, (uint32_t)moved_to.len, moved_to.data, false};
        s->txn->lasting_seq = call->seq;
        replaced_rows_add(&s->txn->replaced, key, replaced, call->voided, call->n_void);
    }
    buf_done(&moved_to);
    return code;
}

static int shorten_row(struct serving *s, const struct txn_item *row, bool is_own, struct err *err)
{
    int code = txn_unread_complete(s->task, s->g, s->call, row, is_own, &s->shortened, err);
    s->lsm_known = false;
    serving_recheck(s);
    return code;
}

static int write_row(struct serving *s, uint8_t op, uint16_t shard, const uint8_t *key,
                     uint32_t key_len, const uint8_t *data, uint32_t data_len, uint8_t *answer,
                     struct err *err)
{
    struct replaced_key row_key = {s->storage, key, key_len};
    struct lock_row *row = NULL;
    bool fresh = false;
    struct lsm_version_info info = {0};
    uint8_t own = LOCK_OP_NONE; /* what this transaction made of it */
    bool exists = false;
    /* A buffered insert that was interrupted comes again, and then finds its own rows (W5). */
    bool may_repeat = s->call->flags & TXN_CALL_FOR_WRITE;
    if (op == KV_UNDO && undo_row(s, shard, key, key_len))
        return 0;
    int code = serving_need_tablet(s, shard, err);
    if (!code && s->result->status == TXN_OK && op == KV_INSERT && !s->claimed && !may_repeat)
        code = meet_locked_row(s, shard, key, key_len, &exists, err);
    else if (!code && s->result->status == TXN_OK && s->only_unchanged)
        code = serving_refuse_newer(s, key, key_len, err);
    if (exists) {
        *answer = KV_ROW_EXISTS;
        return code;
    }
    if (!code && s->result->status == TXN_OK)
        code = s->claimed ? serving_find_own(s, &own, err)
                          : serving_lock_row(s, shard, key, key_len, choose_mode(op), &row, &fresh,
                                             &own, err);
    if (code || s->result->status != TXN_OK)
        return code;
    *answer = KV_ROW_SKIPPED;
    if (!row && !s->claimed)
        return 0;
    /* L2. What the transaction has written under this key may be another row than the one read. */
    bool trusts_own = own && !(s->only_unchanged && s->call->isolation == KV_READ_COMMITTED);
    if (!trusts_own && (op == KV_INSERT || may_have_changed(s, key, key_len))) {
        code = serving_find_newest(s, key, key_len, &info, NULL, err);
        if (code || s->result->status != TXN_OK)
            return code;
    }
    if (op == KV_INSERT && (own ? own == LOCK_OP_PUT : info.found && !info.deleted)) {
        *answer = own && may_repeat ? KV_ROW_OK : KV_ROW_EXISTS;
        if (fresh && !row->writer)
            lock_release(&s->g->locks, s->txn, row);
        return own ? 0 : mark_row(s, key, key_len, info.ts, err);
    }
    bool is_newer = op != KV_INSERT && info.found && serving_is_unseen(s, info.ts) &&
                    !(s->g->kv->faults & TXN_FAULT_NEWER_UNCHECKED);
    if (is_newer && s->call->isolation != KV_READ_COMMITTED)
        return serving_fail_concurrent(s, key, key_len, info.deleted, err);
    if (s->only_unchanged && (is_newer || own == LOCK_OP_DELETE)) {
        *answer = KV_ROW_CHANGED;
        return leave_changed(s, row, fresh, row_key, is_newer && !info.deleted ? info.ts : 0, err);
    }
    if (op == KV_PUT && row &&
        (data_len > OPTIMIZATION(inherited_value_bytes) || row_inherits(data, data_len))) {
        struct txn_item item = {.storage = s->storage, .shard = shard, .key = key,
                                .key_len = key_len, .data = data, .data_len = data_len};
        if ((code = shorten_row(s, &item, own, err)) || s->result->status != TXN_OK)
            return code;
    }
    if (op == KV_INSERT)
        code = note_reinsert(s, row, row_key, own, &info, err);
    if (code || s->result->status != TXN_OK)
        return code;
    code = mark_row(s, key, key_len, 0, err);
    if (code)
        return code;
    s->txn->moved_rows |= op == KV_DELETE && data_len;
    put_value(s, row, choose_lock_op(op), data, data_len);
    *answer = KV_ROW_OK;
    return txn_memory_check(s->g, &s->call->txn, err);
}

/* While it is copied others run. False: somebody ended the transaction meanwhile. */
static bool copy_ahead(struct serving *s, const uint8_t *data, size_t len)
{
    s->block = arena_block(len);
    task_copy(s->task, s->block, data, len);
    s->lsm_known = false;
    serving_recheck(s);
    return s->result->status == TXN_OK;
}

int txn_eval_write(struct task *task, struct txn_group *g, const struct txn_call *call,
                   struct txn_result *result, struct err *err)
{
    struct serving s = {.task = task, .g = g, .call = call, .result = result};
    struct buf_reader in = buf_reader_of(call->body, call->body_len);
    int code = serving_begin(&s, &in, err);
    uint8_t op = buf_take_u8(&in);
    s.wait = buf_take_u8(&in);
    uint64_t n = buf_take_varint(&in);
    s.only_unchanged = op & TXN_WRITE_UNCHANGED;
    op &= (uint8_t)~TXN_WRITE_UNCHANGED;
    s.claim.after = op == KV_INSERT ? 0 : call->read_ts;
    s.claim.mode = op == KV_UNDO ? KV_LOCK_NONE : choose_mode(op);
    s.claim.has_data = s.prefetch.has_data = true;
    s.prefetch.rest = op == KV_INSERT ? &in : NULL; /* Other writes look up few of their keys. */
    for (uint64_t i = 0; i < n && !code && !in.bad && result->status == TXN_OK; i++) {
        if ((code = serving_claim_next(&s, in, n - i, err)) || result->status != TXN_OK)
            break;
        size_t key_len, data_len;
        uint8_t answer = KV_ROW_OK;
        uint16_t shard = (uint16_t)buf_take_varint(&in);
        const uint8_t *key = buf_take_sized(&in, &key_len);
        const uint8_t *data = buf_take_sized(&in, &data_len);
        if (in.bad)
            break;
        if (data_len > BUF_LONG && !copy_ahead(&s, data, data_len))
            break;
        s.prefetch.rows_left = n - i - 1;
        if ((op != KV_UNDO && !call->is_replay) || !serving_is_foreign(&s, shard, key, key_len))
            code = write_row(&s, op, shard, key, (uint32_t)key_len, data, (uint32_t)data_len,
                             &answer, err);
        arena_block_free(s.block);
        s.block = NULL;
        buf_done(&s.shortened);
        buf_put_u8(&result->body, answer);
        if (code || result->status != TXN_OK || !serving_pace(&s, i))
            break;
    }
    arena_block_free(s.block);
    code = serving_end_claims(&s, code, err);
    if (!code && op == KV_DELETE && g->leased_tables.count)
        code = serving_await_key_checks(&s, err);
    if (!code && in.bad)
        code = err_set(err, ERR_PROTOCOL_VIOLATION, "write request is malformed");
    assert(code || result->status != TXN_OK || result->body.len == n); /* an answer a row */
    code = code ? code : serving_spill_if_big(&s, err);
    bool is_partial = !code && result->status != TXN_OK && result->body.len;
    return is_partial ? txn_forbid_repeat(g, call, result, err) : code;
}
