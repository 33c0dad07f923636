/* The leader's answers about rows: writing and locking them. */
#include <assert.h>

#include "base/config/optimization.h"
#include "base/mem_tag.h"
#include "storage/lsm/lsm_unread.h"
#include "storage/txn/group/move_history.h"
#include "storage/txn/leader/txn_announce.h"
#include "storage/txn/leader/txn_backfill.h"
#include "storage/txn/leader/txn_inherit.h"
#include "storage/txn/leader/txn_memory.h"
#include "storage/txn/leader/txn_prefetch.h"
#include "storage/txn/leader/txn_serial.h"
#include "storage/txn/leader/txn_spill_direct.h"
#include "storage/txn/leader/txn_unread.h"

/* A request for rows of one storage, being served. */
struct serving {
    struct task *task;
    struct txn_group *g;
    const struct txn_call *call;
    struct txn_result *result;
    struct lock_txn *txn; /* It is valid while the next two values are current. */
    raft_term term;
    uint64_t incarnation;
    uint64_t storage;
    uint32_t version;
    uint8_t wait;
    bool only_unchanged; /* TXN_WRITE_UNCHANGED */
    struct lsm *lsm;
    uint16_t lsm_shard;
    bool lsm_known;
    void *block; /* a copy of the row being written, made ahead because it is long */
    struct txn_prefetch prefetch;
    struct buf shortened; /* The row being written, if it inherits values. */
    struct txn_claim claim;
    struct txn_claim_row *claimed; /* the row at hand, if it is of the claim */
    uint32_t unclaimed;            /* rows to go before a claim is tried again */
    uint32_t own_seq;              /* When the transaction last wrote the row at hand, if it has. */
    bool has_waited;               /* The lock of the row at hand was not granted at once. */
};

/* After a wait: whoever ended the transaction meanwhile freed it. */
static void check_still_there(struct serving *s)
{
    const struct lock_txn *now = lock_table_txn(&s->g->locks, &s->call->txn);
    if (!txn_group_is_leading(s->g, s->term) || !now || now->incarnation != s->incarnation)
        txn_result_elsewhere(s->g, s->result);
}

/* The tablet of a shard, looked up again when the shard changes or somebody waited. */
static int need_tablet(struct serving *s, uint16_t shard, struct err *err)
{
    if (s->lsm_known && s->lsm_shard == shard)
        return 0;
    bool is_write = s->call->op == TXN_OP_WRITE, for_write = s->call->flags & TXN_CALL_FOR_WRITE;
    struct txn_use use = {.txn = &s->call->txn,
                          .deadline_ns = s->call->deadline_ns,
                          .storage = s->storage,
                          .version = s->version,
                          .shard = shard,
                          .mode = is_write || for_write ? KV_ROW_EXCLUSIVE : KV_ROW_SHARE,
                          .notes = true,
                          .is_replay = s->call->is_replay};
    if (is_write && for_write)
        use.version = txn_buffered_write_version(s->g, s->txn, &use);
    int code = txn_check_schema(s->task, s->g, &use, &s->lsm, s->result, err);
    check_still_there(s);
    s->lsm_known = code == 0 && s->result->status == TXN_OK;
    s->lsm_shard = shard;
    return code;
}

/* Locks that lie in side tablets, others' and its own, come back into the table first. *spilled:
 * what this transaction did to the row before it spilled it. */
static int meet_spilled(struct serving *s, uint16_t shard, const uint8_t *key, uint32_t key_len,
                        struct txn_spill_lock *spilled, struct err *err)
{
    struct lock_table *locks = &s->g->locks;
    const struct txn_call *call = s->call;
    uint64_t moves;
    bool waited = true;
    int code = 0;
    *spilled = (struct txn_spill_lock){0};
    while (!code && waited && !list_is_empty(&locks->spilled)) {
        moves = locks->moves;
        code = txn_spill_meet(s->task, s->g, call, s->storage, shard, key, key_len, &waited, err);
        check_still_there(s);
        if (!code && s->result->status == TXN_OK && s->txn->spill) {
            code = txn_spill_find(s->task, s->g, &call->txn, call->voided, call->n_void, s->storage,
                                  shard, key, key_len, spilled, err);
            waited |= spilled->waited;
            check_still_there(s);
        }
        if (code || s->result->status != TXN_OK)
            return code;
        if (spilled->held)
            lock_restore(locks, s->txn, s->storage, shard, key, key_len, spilled->mode,
                         spilled->since);
        if (!waited)
            break;
        s->lsm_known = false;
        code = need_tablet(s, shard, err);
        if (s->result->status != TXN_OK || moves == locks->moves)
            break;
    }
    return code;
}

/* Waits until a latch of an index build may have ended (index-builds.md, N3). */
static int await_backfill(struct serving *s, uint16_t shard, struct err *err)
{
    wait_queue_wait_always(s->task, &s->g->claim_news);
    s->lsm_known = false;
    check_still_there(s);
    return s->result->status == TXN_OK ? need_tablet(s, shard, err) : 0;
}

/* Locks the row; waits as the request says. *row NULL: not locked (skipped, or result->status is
 * set). */
static int lock_row(struct serving *s, uint16_t shard, const uint8_t *key, uint32_t key_len,
                    uint8_t mode, struct lock_row **row, bool *fresh, uint8_t *own_op,
                    struct err *err)
{
    struct lock_table *locks = &s->g->locks;
    struct lock_row *at;
    struct txn_spill_lock spilled;
    *row = NULL;
    int met = meet_spilled(s, shard, key, key_len, &spilled, err);
    while (s->g->backfills && !met && s->result->status == TXN_OK &&
           txn_backfill_is_latched(s->g, s->storage, shard, key, key_len))
        if (!(met = await_backfill(s, shard, err)) && s->result->status == TXN_OK)
            met = meet_spilled(s, shard, key, key_len, &spilled, err);
    if (met || s->result->status != TXN_OK)
        return met;
    uint64_t held = s->txn->lock_count;
    bool granted = lock_acquire(locks, s->txn, s->storage, shard, key, key_len, mode, &at);
    s->has_waited = !granted;
    *fresh = granted ? s->txn->lock_count > held : !lock_held(at, s->txn);
    if (!granted) {
        s->lsm_known = false;
        int code = txn_wait_lock(s->task, s->g, s->call, s->txn, at, mode, s->wait, &granted,
                                 s->result, err);
        if (code || !granted)
            return code;
        code = need_tablet(s, shard, err);
        if (code || s->result->status != TXN_OK)
            return code;
        at = lock_table_find(locks, s->storage, shard, key, key_len);
        if (!at) /* given back while the tablet was waited for */
            return txn_fail_locks_lost(s->result, err);
    }
    assert(lock_held(at, s->txn) >= mode); /* L2: from now on what is found stays */
    *row = at;
    if (spilled.met)
        lock_note_again(s->txn, at);
    const struct lock_value *own =
        at->writer == s->txn ? lock_value_seen(at, UINT32_MAX, s->call->voided, s->call->n_void)
                             : NULL;
    *own_op = own ? own->op : spilled.op;
    s->own_seq = own ? own->seq : spilled.seq;
    return 0;
}

/* Before the next of `left` rows: it is of a claim, perhaps a new one, or s->claimed is NULL. */
static int claim_next(struct serving *s, struct buf_reader in, uint64_t left, struct err *err)
{
    enum { UNCLAIMED_TIMES = 4 };
    struct txn_claim *c = &s->claim;
    if (s->claimed && ++s->claimed < c->rows + c->n)
        return 0;
    s->claimed = NULL;
    if (c->n) {
        int code = txn_claim_end(s->task, c, 0, s->result, err);
        s->lsm_known = false;
        if (code || s->result->status != TXN_OK)
            return code;
    }
    uint32_t rows_min = txn_claim_rows_min(s->g->kv);
    if (!s->txn->spill_batches || !OPTIMIZATION(spill_directly) || !c->mode || left < rows_min ||
        (s->unclaimed && s->unclaimed--))
        return 0;
    if (c->has_data && c->mode == KV_LOCK_NO_KEY_UPDATE && txn_inherit_is_preferred(&in, left))
        return 0;
    struct buf_reader first = in;
    int code = need_tablet(s, (uint16_t)buf_take_varint(&first), err); /* its table's lock */
    if (code || s->result->status != TXN_OK)
        return code;
    if (!txn_backfill_is_latched(s->g, s->storage, 0, NULL, 0) &&
        txn_claim_begin(c, s->txn, in, left)) {
        s->claimed = c->rows;
        s->txn->lasting_seq = s->call->seq;
    } else {
        s->unclaimed = UNCLAIMED_TIMES * (rows_min - 1);
    }
    return 0;
}

static int end_claims(struct serving *s, int code, struct err *err)
{
    if (!s->claim.n) {
        txn_claim_done(&s->claim);
        return code;
    }
    /* Where rows of the lock table are to be spilled next, they wait for it anyway. */
    const struct lock_txn *txn = lock_table_txn(&s->g->locks, &s->call->txn);
    code = txn && !txn_memory_should_spill(s->g, txn)
               ? txn_claim_end_last(s->task, &s->claim, code, s->result, err)
               : txn_claim_end(s->task, &s->claim, code, s->result, err);
    txn_claim_done(&s->claim);
    return code;
}

/* What the transaction did to the row of its claim before. */
static int find_own(struct serving *s, uint8_t *own_op, struct err *err)
{
    struct txn_claim_row *row = s->claimed;
    int code = 0;
    if (s->claim.may_be_own)
        code = txn_spill_find(s->task, s->g, &s->call->txn, s->call->voided, s->call->n_void,
                              s->storage, row->shard, row->key, row->key_len, &row->own, err);
    *own_op = row->own.op;
    s->own_seq = row->own.seq;
    if (code || !row->own.waited)
        return code;
    s->lsm_known = false;
    check_still_there(s);
    return s->result->status == TXN_OK ? need_tablet(s, row->shard, err) : 0;
}

/* The newest committed version of a row that is locked. `bytes` NULL: not wanted. */
static int find_newest(struct serving *s, const uint8_t *key, uint32_t key_len,
                       struct lsm_version_info *info, struct buf *bytes, struct err *err)
{
    *info = (struct lsm_version_info){0};
    if (s->claimed && !s->claim.may_be_committed)
        return 0;
    if (!s->lsm || (!bytes && lsm_newest_now(s->lsm, key, key_len, info)))
        return 0;
    mono_ns resumed = s->task->resumed;
    struct lsm_unread row = {key, key_len, txn_unread_columns(s->call)};
    int code = bytes ? lsm_unread_get(s->task, s->lsm, &row, info, bytes, err)
                     : lsm_newest(s->task, s->lsm, key, key_len, info, err);
    if (!code && txn_group_is_leading(s->g, s->term))
        txn_prefetch_rows(s->task, &s->prefetch, resumed, s->g->group, s->storage, bytes != NULL);
    s->lsm_known = false; /* its storage may have been dropped meanwhile */
    check_still_there(s);
    return code;
}

static int fail_concurrent(struct serving *s, const uint8_t *key, uint32_t key_len, bool deleted,
                           struct err *err)
{
    struct lsm_version_info info;
    struct buf moved_to = {0};
    int code = deleted ? find_newest(s, key, key_len, &info, &moved_to, err) : 0;
    deleted &= !moved_to.len; /* a row whose key changed was updated */
    buf_done(&moved_to);
    if (code || s->result->status != TXN_OK)
        return code;
    s->result->retry = KV_RETRY_TXN;
    return err_set(err, ERR_SERIALIZATION_FAILURE,
                   "could not serialize access due to concurrent %s",
                   deleted ? "delete" : "update");
}

/* Returns whether a version is newer than what the request's snapshot reads of the table. */
static bool is_unseen(const struct serving *s, hlc_time ts)
{
    return ts > s->call->read_ts && ts > txn_table_read_ts(s->g, s->call->read_ts, s->storage);
}

/* L2. A request that must fail for a newer version does so before its wait can cause a deadlock. */
static int refuse_newer(struct serving *s, const uint8_t *key, uint32_t key_len, struct err *err)
{
    if (s->call->isolation == KV_READ_COMMITTED || s->wait != KV_WAIT || s->txn->spill)
        return 0;
    struct lock_row *row = lock_table_find(&s->g->locks, s->storage, s->lsm_shard, key, key_len);
    if (!row || lock_held(row, s->txn) || s->call->is_replay)
        return 0;

    struct lsm_version_info info;
    int code = find_newest(s, key, key_len, &info, NULL, err);
    bool is_serving = !code && s->result->status == TXN_OK;
    if (is_serving && info.found && is_unseen(s, info.ts))
        return fail_concurrent(s, key, key_len, info.deleted, err);
    return is_serving ? need_tablet(s, s->lsm_shard, err) : code;
}

/* At the end of a request, so that the rest of a transaction always fits into one entry. */
static int spill_if_big(struct serving *s, struct err *err)
{
    const struct lock_txn *txn = lock_table_txn(&s->g->locks, &s->call->txn);
    if (s->result->status != TXN_OK || !txn || !txn_memory_should_spill(s->g, txn) || txn->claim)
        return 0;
    return txn_spill(s->task, s->g, s->call, s->result, err);
}

/* ---- writing -------------------------------------------------------------------------------- */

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
    int code = find_newest(s, key, key_len, &info, NULL, err);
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

/* It is not as its writer read it. One that is still there stays locked for him. */
static void leave_changed(struct serving *s, struct lock_row *row, bool fresh, bool is_gone)
{
    if (s->claimed)
        s->claimed->kept = !is_gone;
    else if (is_gone && fresh)
        lock_release(&s->g->locks, s->txn, row);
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
static void note_reinsert(struct serving *s, const struct lock_row *row, struct replaced_key key,
                          uint8_t own, const struct lsm_version_info *newest)
{
    const struct txn_call *call = s->call;
    if (newest->found && newest->ts > s->g->reinserted_ts)
        s->g->reinserted_ts = newest->ts;
    if (own != LOCK_OP_DELETE || !s->lsm || lsm_schema(s->lsm)->home != s->storage ||
        s->storage < PLACE_SYSTEM_STORAGES)
        return;
    const struct lock_value *deletion =
        row && row->writer == s->txn ? lock_value_seen(row, UINT32_MAX, call->voided, call->n_void)
                                     : NULL;
    if (!deletion && s->txn->moved_rows)
        return; /* The deletion was spilled, and the row may live on under another key. */
    struct replaced_row replaced = {call->seq, deletion ? deletion->len : 0,
                                    deletion ? deletion->data : NULL, false};
    s->txn->lasting_seq = call->seq;
    replaced_rows_add(&s->txn->replaced, key, replaced, call->voided, call->n_void);
}

static int shorten_row(struct serving *s, const struct txn_item *row, bool is_own, struct err *err)
{
    int code = txn_unread_complete(s->task, s->g, s->call, row, is_own, &s->shortened, err);
    s->lsm_known = false;
    check_still_there(s);
    return code;
}

/* A lock log still has the rows of a KV_UNDO whose response was lost. Their locks have ended, so
 * their keys may have moved before the replay and the repeated request. */
static bool is_foreign(const struct serving *s, uint16_t shard, const uint8_t *key, size_t key_len)
{
    struct kv_span point = {.start = key, .start_len = (uint32_t)key_len, .point = true};
    return !owned_ranges_cover(s->g, s->storage, shard, &point);
}

static int write_row(struct serving *s, uint8_t op, uint16_t shard, const uint8_t *key,
                     uint32_t key_len, const uint8_t *data, uint32_t data_len, uint8_t *answer,
                     struct err *err)
{
    struct lock_row *row = NULL;
    bool fresh = false;
    struct lsm_version_info info = {0};
    uint8_t own = LOCK_OP_NONE; /* what this transaction made of it */
    bool exists = false;
    if (op == KV_UNDO && undo_row(s, shard, key, key_len))
        return 0;
    int code = need_tablet(s, shard, err);
    if (!code && s->result->status == TXN_OK && op == KV_INSERT && !s->claimed)
        code = meet_locked_row(s, shard, key, key_len, &exists, err);
    else if (!code && s->result->status == TXN_OK && s->only_unchanged)
        code = refuse_newer(s, key, key_len, err);
    if (exists) {
        *answer = KV_ROW_EXISTS;
        return code;
    }
    if (!code && s->result->status == TXN_OK)
        code = s->claimed
                   ? find_own(s, &own, err)
                   : lock_row(s, shard, key, key_len, choose_mode(op), &row, &fresh, &own, err);
    if (code || s->result->status != TXN_OK)
        return code;
    *answer = KV_ROW_SKIPPED;
    if (!row && !s->claimed)
        return 0;
    /* L2. What the transaction has written under this key may be another row than the one read. */
    bool trusts_own = own && !(s->only_unchanged && s->call->isolation == KV_READ_COMMITTED);
    if (!trusts_own && (op == KV_INSERT || may_have_changed(s, key, key_len))) {
        code = find_newest(s, key, key_len, &info, NULL, err);
        if (code || s->result->status != TXN_OK)
            return code;
    }
    if (op == KV_INSERT && (own ? own == LOCK_OP_PUT : info.found && !info.deleted)) {
        *answer = KV_ROW_EXISTS;
        if (fresh && !row->writer)
            lock_release(&s->g->locks, s->txn, row);
        return own ? 0 : mark_row(s, key, key_len, info.ts, err);
    }
    bool is_newer = op != KV_INSERT && info.found && is_unseen(s, info.ts) &&
                    !(s->g->kv->faults & TXN_FAULT_NEWER_UNCHECKED);
    if (is_newer && s->call->isolation != KV_READ_COMMITTED)
        return fail_concurrent(s, key, key_len, info.deleted, err);
    if (s->only_unchanged && (is_newer || own == LOCK_OP_DELETE)) {
        leave_changed(s, row, fresh, !is_newer || info.deleted);
        *answer = KV_ROW_CHANGED;
        return 0;
    }
    if (op == KV_PUT && row &&
        (data_len > OPTIMIZATION(inherited_value_bytes) || row_inherits(data, data_len))) {
        struct txn_item item = {.storage = s->storage, .shard = shard, .key = key,
                                .key_len = key_len, .data = data, .data_len = data_len};
        if ((code = shorten_row(s, &item, own, err)) || s->result->status != TXN_OK)
            return code;
    }
    code = mark_row(s, key, key_len, 0, err);
    if (code)
        return code;
    if (op == KV_INSERT)
        note_reinsert(s, row, (struct replaced_key){s->storage, key, key_len}, own, &info);
    s->txn->moved_rows |= op == KV_DELETE && data_len;
    put_value(s, row, choose_lock_op(op), data, data_len);
    *answer = KV_ROW_OK;
    return txn_memory_check(s->g, &s->call->txn, err);
}

static int begin_serving(struct serving *s, struct buf_reader *in, struct err *err)
{
    s->storage = buf_take_varint(in);
    s->version = (uint32_t)buf_take_varint(in);
    s->claim = (struct txn_claim){.g = s->g, .call = s->call, .storage = s->storage};
    s->txn = txn_find_or_add(s->g, s->call, s->result, err);
    if (!s->txn)
        return ERR_SERIALIZATION_FAILURE;
    s->term = s->g->term;
    s->incarnation = s->txn->incarnation;
    if (txn_claim_await(s->task, s->g, &s->call->txn, UINT32_MAX))
        check_still_there(s);
    return 0;
}

/* Lets others go first now and then: a row takes some microseconds. False: somebody ended the
 * transaction meanwhile. */
static bool pace(struct serving *s, uint64_t row)
{
    enum { ROWS = 32, UNITS = 50 };
    if (row % ROWS != ROWS - 1)
        return true;
    task_tick(s->task, ROWS * UNITS);
    s->lsm_known = false;
    check_still_there(s);
    return s->result->status == TXN_OK;
}

/* While it is copied others run. False: somebody ended the transaction meanwhile. */
static bool copy_ahead(struct serving *s, const uint8_t *data, size_t len)
{
    s->block = arena_block(len);
    task_copy(s->task, s->block, data, len);
    s->lsm_known = false;
    check_still_there(s);
    return s->result->status == TXN_OK;
}

int txn_eval_write(struct task *task, struct txn_group *g, const struct txn_call *call,
                   struct txn_result *result, struct err *err)
{
    struct serving s = {.task = task, .g = g, .call = call, .result = result};
    struct buf_reader in = buf_reader_of(call->body, call->body_len);
    int code = begin_serving(&s, &in, err);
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
        if ((code = claim_next(&s, in, n - i, err)) || result->status != TXN_OK)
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
        if ((op != KV_UNDO && !call->is_replay) || !is_foreign(&s, shard, key, key_len))
            code = write_row(&s, op, shard, key, (uint32_t)key_len, data, (uint32_t)data_len,
                             &answer, err);
        arena_block_free(s.block);
        s.block = NULL;
        buf_done(&s.shortened);
        buf_put_u8(&result->body, answer);
        if (code || result->status != TXN_OK || !pace(&s, i))
            break;
    }
    arena_block_free(s.block);
    code = end_claims(&s, code, err);
    if (!code && in.bad)
        code = err_set(err, ERR_PROTOCOL_VIOLATION, "write request is malformed");
    assert(code || result->status != TXN_OK || result->body.len == n); /* an answer a row */
    code = code ? code : spill_if_big(&s, err);
    bool is_partial = !code && result->status != TXN_OK && result->body.len;
    return is_partial ? txn_forbid_repeat(g, call, result, err) : code;
}

/* ---- locking -------------------------------------------------------------------------------- */

/* The first rows of a table may lie below every reading (B6), yet a snapshot that is older than the
 * table has none of them (S18). */
static bool is_table_younger(const struct serving *s)
{
    uint8_t made;
    hlc_time read_ts = s->call->read_ts;
    if (s->call->isolation == KV_READ_COMMITTED || read_ts >= s->g->young)
        return false;
    const struct kv_schema *schema = group_tablet_schema(s->g->group, s->storage, s->lsm_shard);
    return schema && schema->home == s->storage &&
           is_unseen(s, txn_state_young(s->g->group, s->storage, &made));
}

/* L2. Finds out whether the row that the statement read has left its key, whatever has come there
 * since. If so, sets *ended and *ts, and `moved_to` is the row's new key or empty. At the call, *ts
 * is the timestamp of the key's newest version, or HLC_MAX to examine that version too. */
static int find_row_end(struct serving *s, struct replaced_key key, hlc_time *ts, bool *ended,
                        struct buf *moved_to, struct err *err)
{
    hlc_time read_ts = s->call->read_ts;
    const struct replaced_row *replaced = replaced_log_find(&s->g->replaced, key, read_ts, ts);
    *ended = replaced != NULL;
    if (replaced)
        buf_put(moved_to, replaced->moved_to, replaced->moved_to_len);
    if (s->g->reinserted_ts <= read_ts)
        return 0;
    struct lsm_version_info info = {.ts = *ts};
    int code = 0;
    while (!code && s->result->status == TXN_OK && info.ts > read_ts) {
        struct lsm *lsm = group_tablet(s->g->group, s->storage, s->lsm_shard);
        hlc_time below = info.ts - 1;
        if (!lsm || (code = lsm_get(s->task, lsm, key.key, key.key_len, below, &info, NULL, err)) ||
            !info.found)
            break;
        if (info.deleted && info.ts > read_ts &&
            (lsm = group_tablet(s->g->group, s->storage, s->lsm_shard))) {
            *ended = true;
            *ts = info.ts;
            buf_reset(moved_to);
            code = lsm_get(s->task, lsm, key.key, key.key_len, below, &info, moved_to, err);
        }
        task_tick(s->task, 50);
        check_still_there(s);
    }
    check_still_there(s);
    s->lsm_known = false;
    s->lsm = group_tablet(s->g->group, s->storage, s->lsm_shard);

    /* The tombstone of a row is kept only if the row is (R29). */
    if (!code && s->result->status == TXN_OK &&
        txn_lacks_versions(s->g, s->storage, read_ts, read_ts))
        return err_set(err, ERR_SNAPSHOT_TOO_OLD, "snapshot too old");
    return code;
}

/* Returns the result for a key of kv_lock_keys that the transaction has written itself. If rows are
 * requested, the value is copied to `bytes`, unless it was spilled, inherits values or is too long
 * to copy without yielding. */
static uint8_t judge_own_key(struct serving *s, uint8_t own, const uint8_t *key, uint32_t key_len,
                             struct buf *bytes)
{
    const struct txn_call *call = s->call;
    if (own == LOCK_OP_DELETE && !(s->g->kv->faults & TXN_FAULT_OWN_DELETE_UNSEEN))
        return KV_ROW_GONE;
    if (!(call->flags & TXN_CALL_WITH_ROWS))
        return KV_ROW_OK;
    const struct lock_row *row =
        lock_table_find(&s->g->locks, s->storage, s->lsm_shard, key, key_len);
    const struct lock_value *value =
        row && row->writer == s->txn ? lock_value_seen(row, UINT32_MAX, call->voided, call->n_void)
                                     : NULL;
    if (!value || value->len > BUF_LONG || row_inherits(value->data, value->len))
        return KV_ROW_SKIPPED;
    buf_put(bytes, value->data, value->len);
    return KV_ROW_CHANGED;
}

/* U1, U2. Decides whether the locked key of a kv_lock_keys request has a row. */
static int judge_key(struct serving *s, uint8_t own, const uint8_t *key, uint32_t key_len,
                     struct buf *bytes, uint8_t *answer, struct err *err)
{
    enum { RESPONSE_BYTES_MAX = 4 * 1024 * 1024 };
    bool with_row = s->call->flags & TXN_CALL_WITH_ROWS;
    struct lsm_version_info info;
    *answer = KV_ROW_SKIPPED;
    if (with_row && s->result->body.len > RESPONSE_BYTES_MAX)
        return 0;
    if (own) {
        *answer = judge_own_key(s, own, key, key_len, bytes);
        return 0;
    }
    int code = find_newest(s, key, key_len, &info, with_row ? bytes : NULL, err);
    if (code || s->result->status != TXN_OK)
        return code;
    if (!info.found || info.deleted)
        *answer = KV_ROW_GONE;
    else if ((!is_unseen(s, info.ts) && !is_table_younger(s)) ||
             (s->g->kv->faults & TXN_FAULT_KEY_ABOVE_SNAPSHOT))
        *answer = with_row ? KV_ROW_CHANGED : KV_ROW_OK;
    else
        *answer = KV_ROW_EXISTS; /* The row is locked, but the snapshot may not see it. */
    return 0;
}

/* Returns whether the request asks to skip the row at hand, which the transaction has written. */
static bool skips_own_row(const struct serving *s)
{
    const struct txn_call *call = s->call;
    if (!(call->flags & TXN_CALL_SKIPS_REWRITTEN) || call->body_len < 4)
        return false;
    struct buf_reader tail = buf_reader_of((const uint8_t *)call->body + call->body_len - 4, 4);
    return s->own_seq > buf_take_le32(&tail);
}

/* L2. Skips the keys that the row had only within the commit at `ts`, which other rows may have had
 * after it. It updates the results of find_row_end. */
static void skip_passed_keys(const struct serving *s, struct replaced_key key, hlc_time ts,
                             bool *ended, struct buf *moved_to)
{
    enum key_path_end end = move_history_follow(&s->g->replaced, key, ts, moved_to);
    *ended |= end == KEY_PATH_LEFT;

    /* KEY SHARE conflicts with a change of the key even if the row has returned. */
    if (end == KEY_PATH_RETURNED && s->claim.mode != KV_LOCK_KEY_SHARE) {
        *ended = false;
        buf_reset(moved_to);
    }
}

/* L2. The transaction has written the key. That was another row if the one that the statement read
 * had left the key before. A foreign key check reads the transaction's latest writes at an earlier
 * snapshot, so its KEY SHARE lock always means the written row. */
static int judge_own_row(struct serving *s, uint8_t own, struct replaced_key key, struct buf *bytes,
                         uint8_t *answer, struct err *err)
{
    *answer = own == LOCK_OP_DELETE ? KV_ROW_GONE : skips_own_row(s) ? KV_ROW_SKIPPED : KV_ROW_OK;
    bool follows_moves = s->call->flags & TXN_CALL_SAME_ROW &&
                         s->call->isolation == KV_READ_COMMITTED &&
                         s->claim.mode != KV_LOCK_KEY_SHARE && s->storage >= PLACE_SYSTEM_STORAGES;
    if (!follows_moves)
        return 0;

    hlc_time ts = HLC_MAX;
    bool has_left = false;
    int code = find_row_end(s, key, &ts, &has_left, bytes, err);
    if (code || !has_left || s->result->status != TXN_OK)
        return code;

    skip_passed_keys(s, key, ts, &has_left, bytes);
    if (has_left)
        *answer = bytes->len ? KV_ROW_MOVED : KV_ROW_GONE;
    return 0;
}

/* What the locked row has become since the statement read it. */
static int judge_row(struct serving *s, uint8_t own, const uint8_t *key, uint32_t key_len,
                     struct buf *bytes, uint8_t *answer, struct err *err)
{
    struct lsm_version_info info;
    if (s->call->flags & TXN_CALL_KEY_LISTS)
        return judge_key(s, own, key, key_len, bytes, answer, err);
    struct replaced_key row_key = {s->storage, key, key_len};
    if (own)
        return judge_own_row(s, own, row_key, bytes, answer, err);
    int code = find_newest(s, key, key_len, &info, NULL, err);
    if (code || s->result->status != TXN_OK)
        return code;
    bool unchanged = !info.found || (!is_unseen(s, info.ts) && !is_table_younger(s)) ||
                     (s->g->kv->faults & TXN_FAULT_NEWER_UNCHECKED);
    if (unchanged) {
        *answer = info.found && !info.deleted ? KV_ROW_OK : KV_ROW_GONE;
        return 0;
    }
    if (s->call->isolation != KV_READ_COMMITTED)
        return fail_concurrent(s, key, key_len, info.deleted, err);
    bool ended = false;
    if (s->call->flags & TXN_CALL_SAME_ROW && s->storage >= PLACE_SYSTEM_STORAGES) {
        code = find_row_end(s, row_key, &info.ts, &ended, bytes, err);
        if (!code && s->result->status == TXN_OK && (ended || info.deleted))
            skip_passed_keys(s, row_key, info.ts, &ended, bytes);
    }
    if (!code && !ended && s->result->status == TXN_OK)
        code = find_newest(s, key, key_len, &info, bytes, err);
    *answer = !ended && !info.deleted ? KV_ROW_CHANGED : bytes->len ? KV_ROW_MOVED : KV_ROW_GONE;
    return code;
}

static void put_changed(struct serving *s, const struct buf *bytes)
{
    s->result->body.task = s->task;
    buf_put_sized(&s->result->body, bytes->data, bytes->len);
    mem_tag_buf(BUDGET_RPC, bytes);
    mem_tag_buf(BUDGET_RPC, &s->result->body);
    s->result->body.task = NULL;
    if (s->result->body.len > BUF_LONG)
        check_still_there(s);
}

/* U6. Answers for each remaining key of the request whether another transaction has written it. */
static int find_writers(struct serving *s, struct buf_reader *in, struct err *err)
{
    for (uint64_t i = 0; buf_reader_left(in) && s->result->status == TXN_OK && pace(s, i); i++) {
        struct txn_spill_lock spilled;
        size_t key_len;
        uint16_t shard = (uint16_t)buf_take_varint(in);
        const uint8_t *key = buf_take_sized(in, &key_len);
        if (in->bad)
            break;
        int code = meet_spilled(s, shard, key, (uint32_t)key_len, &spilled, err);
        if (code || s->result->status != TXN_OK)
            return code;
        const struct lock_row *row =
            lock_table_find(&s->g->locks, s->storage, shard, key, (uint32_t)key_len);
        buf_put_u8(&s->result->body, row && txn_has_other_writer(row, s->txn));
    }
    return 0;
}

/* ---- following a row to its new key (L13) ---- */

/* Waits for a transaction that may have committed a change of the key, and keeps no lock. */
static int settle_key(struct serving *s, uint16_t shard, struct replaced_key key, struct err *err)
{
    struct txn_spill_lock spilled;
    int code = need_tablet(s, shard, err);
    if (!code && s->result->status == TXN_OK)
        code = meet_spilled(s, shard, key.key, key.key_len, &spilled, err);
    if (code || s->result->status != TXN_OK)
        return code;

    struct lock_row *row = lock_table_find(&s->g->locks, s->storage, shard, key.key, key.key_len);
    if (!row)
        return 0;
    bool is_committing = false, is_fresh = false;
    list_each(struct lock_holder, holder, &row->holders, row_link)
    {
        is_committing |= holder->mode == KV_LOCK_UPDATE && holder->txn->phase != LOCK_ACTIVE;
    }
    if (!is_committing)
        return 0;

    uint8_t own;
    code = lock_row(s, shard, key.key, key.key_len, KV_LOCK_KEY_SHARE, &row, &is_fresh, &own, err);
    if (row && is_fresh)
        lock_release(&s->g->locks, s->txn, row);
    return code;
}

/* Reads the committed version at `ts`. It finds none once the request has lost its leader. */
static int read_version(struct serving *s, struct replaced_key key, hlc_time ts,
                        struct lsm_version_info *info, struct buf *bytes, struct err *err)
{
    *info = (struct lsm_version_info){0};
    struct lsm *lsm = group_tablet(s->g->group, s->storage, s->lsm_shard);
    if (!lsm || s->result->status != TXN_OK)
        return 0;

    int code = lsm_get(s->task, lsm, key.key, key.key_len, ts, info, bytes, err);
    check_still_there(s);
    return code;
}

/* Without a move history, several rows that one commit put at a key cannot be told apart. */
static int check_single_arrival(struct serving *s, struct replaced_key key, struct err *err)
{
    hlc_time arrival_ts = s->call->read_ts, ts = 0;
    const struct replaced_row *row = replaced_log_find(&s->g->replaced, key, arrival_ts - 1, &ts);
    if (!row || ts != arrival_ts)
        return 0;

    struct lsm_version_info before = {0};
    if (!row->is_repeated && read_version(s, key, arrival_ts - 1, &before, NULL, err))
        return err->code;
    if (s->result->status != TXN_OK || (before.found && !before.deleted))
        return 0;
    err_set(err, ERR_SERIALIZATION_FAILURE, "could not serialize access due to concurrent update");
    return err_detail(err, "Another transaction assigned the same primary key repeatedly, so the "
                           "row cannot be identified.");
}

/* Returns the sequence number at which the commit at `ts` moved the followed row to `moved_to`, or
 * 0 if it is unknown. A row that the same commit brought to the key was its last occupant. */
static uint32_t find_departure(const struct serving *s, struct replaced_key key, hlc_time ts,
                               const struct buf *moved_to)
{
    const struct move_history *history = replaced_log_find_history(&s->g->replaced, key, ts);
    if (!history || !moved_to->len)
        return 0;

    const struct key_occupant *row =
        ts == s->call->read_ts ? history->occupants : move_history_first(history);
    struct bytes_view target = datum_bytes(moved_to->data, (uint32_t)moved_to->len).u.bytes;
    return view_equal(&row->moved_to, &target) ? row->departure_seq : 0;
}

static void put_step(struct serving *s, uint8_t answer, hlc_time ts, uint32_t seq,
                     const struct buf *bytes)
{
    buf_put_u8(&s->result->body, answer);
    buf_put_le64(&s->result->body, ts);
    buf_put_le32(&s->result->body, seq);
    put_changed(s, bytes);
}

static int follow_key(struct serving *s, struct buf_reader *in, struct buf *bytes, struct err *err)
{
    size_t key_len = 0;
    uint16_t shard = (uint16_t)buf_take_varint(in);
    struct replaced_key key = {.storage = s->storage, .key = buf_take_sized(in, &key_len)};
    key.key_len = (uint32_t)key_len;
    hlc_time since = s->call->read_ts, until = buf_take_le64(in);
    bool has_arrived = buf_take_u8(in);
    uint32_t arrival_seq = buf_take_le32(in);
    if (in->bad || s->result->status != TXN_OK)
        return 0;
    int code = settle_key(s, shard, key, err);
    if (code || s->result->status != TXN_OK)
        return code;

    /* The commit that brought the row here may also have taken it away. */
    const struct key_occupant *row =
        move_history_find(replaced_log_find_history(&s->g->replaced, key, since), arrival_seq);
    if (row && row->departure_seq) {
        buf_put(bytes, view_data(&row->moved_to), row->moved_to.len);
        put_step(s, bytes->len ? KV_ROW_MOVED : KV_ROW_GONE, since, row->departure_seq, bytes);
        return 0;
    }

    struct lsm_version_info info = {0};
    if (has_arrived && !row &&
        (check_single_arrival(s, key, err) || read_version(s, key, since, &info, NULL, err)))
        return err->code;
    until = info.deleted ? since : until;
    if (read_version(s, key, until, &info, NULL, err))
        return err->code;

    bool is_newer = info.found && info.ts > since && s->result->status == TXN_OK, has_left = false;
    hlc_time ts = info.ts;
    if (is_newer && find_row_end(s, key, &ts, &has_left, bytes, err))
        return err->code;
    if (!has_left || ts > until) {
        has_left = info.deleted && (is_newer || has_arrived);
        ts = info.ts;
        buf_reset(bytes);
        if ((has_left || has_arrived) && read_version(s, key, until, &info, bytes, err))
            return err->code;
    }
    if (s->result->status != TXN_OK)
        return 0;
    if (since < group_gc_threshold(s->g->group) ||
        txn_lacks_versions(s->g, s->storage, since, until))
        return err_set(err, ERR_SNAPSHOT_TOO_OLD, "snapshot too old");

    bool is_gone = has_left ? !bytes->len : has_arrived && !info.found;
    uint8_t answer = is_gone ? KV_ROW_GONE : has_left ? KV_ROW_MOVED : KV_ROW_OK;
    put_step(s, answer, ts, has_left ? find_departure(s, key, ts, bytes) : 0, bytes);
    return 0;
}

/* ---- lock requests ---- */

static uint8_t mark_wait(const struct serving *s, uint8_t mode, uint8_t answer)
{
    bool is_marked = s->has_waited && !s->claimed && mode == KV_LOCK_KEY_SHARE &&
                     answer == KV_ROW_CHANGED && s->call->flags & TXN_CALL_SAME_ROW &&
                     store_level(s->g->kv->store) >= LOCK_RECHECK_LEVEL;
    return is_marked ? answer | TXN_ROW_WAITED : answer;
}

/* In a catalog table, a lock on a key without a row is an advisory lock (L9). */
static uint8_t grant_key(const struct serving *s)
{
    s->txn->is_leased |= s->call->group == PLACE_SYSTEM_GROUP || s->storage < PLACE_SYSTEM_STORAGES;
    s->txn->heard_ns = 0;
    return KV_ROW_OK;
}

/* A lock on a key that the row has left would deadlock with a writer that moves the row back. The
 * gateways of earlier releases enter that lock into their lock logs, so it must stay for them. */
static bool is_vacated(const struct serving *s, uint8_t answer)
{
    return answer == KV_ROW_GONE ||
           (answer == KV_ROW_MOVED && store_level(s->g->kv->store) >= FOLLOW_KEY_LEVEL);
}

int txn_eval_lock(struct task *task, struct txn_group *g, const struct txn_call *call,
                  struct txn_result *result, struct err *err)
{
    struct serving s = {.task = task, .g = g, .call = call, .result = result};
    struct buf_reader in = buf_reader_of(call->body, call->body_len);
    struct buf bytes = {.task = task};
    int code = begin_serving(&s, &in, err);
    uint8_t mode = buf_take_u8(&in);
    bool without_row = mode & TXN_LOCK_WITHOUT_ROW || call->is_replay;
    s.wait = buf_take_u8(&in);
    uint64_t n = buf_take_varint(&in);
    s.claim.mode = without_row ? KV_LOCK_NONE : mode;
    s.prefetch.rest = &in;
    if (call->answer_prefix)
        buf_put(&result->body, call->answer_prefix->data, call->answer_prefix->len);
    for (uint64_t i = 0; i < n && !code && !in.bad && result->status == TXN_OK; i++) {
        if ((code = claim_next(&s, in, n - i, err)) || result->status != TXN_OK)
            break;
        size_t key_len;
        bool fresh = false;
        uint8_t own = LOCK_OP_NONE, answer = KV_ROW_SKIPPED;
        struct lock_row *row = NULL;
        uint16_t shard = (uint16_t)buf_take_varint(&in);
        const uint8_t *key = buf_take_sized(&in, &key_len);
        if (in.bad)
            break;
        if (call->is_replay && is_foreign(&s, shard, key, key_len))
            continue;
        s.prefetch.rows_left = n - i - 1;
        code = need_tablet(&s, shard, err);
        if (!code && result->status == TXN_OK && !without_row && mode >= KV_LOCK_SHARE)
            code = refuse_newer(&s, key, (uint32_t)key_len, err);
        if (!code && result->status == TXN_OK && s.claimed)
            code = find_own(&s, &own, err);
        else if (!code && result->status == TXN_OK)
            code = lock_row(&s, shard, key, (uint32_t)key_len, mode & ~TXN_LOCK_WITHOUT_ROW, &row,
                            &fresh, &own, err);
        buf_reset(&bytes);
        if (row && without_row)
            answer = grant_key(&s);
        else if (!code && (row || (s.claimed && result->status == TXN_OK)))
            code = judge_row(&s, own, key, (uint32_t)key_len, &bytes, &answer, err);
        if (code || result->status != TXN_OK)
            break;
        if (row && fresh && is_vacated(&s, answer))
            lock_release(&g->locks, s.txn, row);
        else if (row && txn_announces_write(call, answer))
            txn_announce_write(s.txn, row);
        if (s.claimed)
            s.claimed->kept = answer != KV_ROW_GONE;
        buf_put_u8(&result->body, mark_wait(&s, mode, answer));
        if (answer == KV_ROW_CHANGED || answer == KV_ROW_MOVED)
            put_changed(&s, &bytes);
        if (result->status != TXN_OK)
            break;
        code = txn_memory_check(g, &call->txn, err);
        if (code || !pace(&s, i))
            break;
    }
    code = end_claims(&s, code, err);
    if (!code && call->flags & TXN_CALL_FINDS_WRITERS)
        code = find_writers(&s, &in, err);
    if (!code && mode == TXN_LOCK_FOLLOW)
        code = follow_key(&s, &in, &bytes, err);
    if (!code && in.bad)
        code = err_set(err, ERR_PROTOCOL_VIOLATION, "lock request is malformed");
    buf_done(&bytes);
    /* kv_session_lock_persist may want it */
    if (code || result->status != TXN_OK || s.txn->lock_count == 1)
        return code;
    return spill_if_big(&s, err);
}
