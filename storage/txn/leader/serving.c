/* serving.c: locks or claims the rows of a request, and finds their newest versions. */
#include "storage/txn/leader/serving.h"

#include <assert.h>

#include "base/config/optimization.h"
#include "storage/lsm/lsm_unread.h"
#include "storage/txn/group/read_leases.h"
#include "storage/txn/leader/txn_announce.h"
#include "storage/txn/leader/txn_backfill.h"
#include "storage/txn/leader/txn_inherit.h"
#include "storage/txn/leader/txn_memory.h"
#include "storage/txn/leader/txn_unread.h"

void serving_recheck(struct serving *s)
{
    const struct lock_txn *now = lock_table_txn(&s->g->locks, &s->call->txn);
    if (!txn_group_is_leading(s->g, s->term) || !now || now->incarnation != s->incarnation)
        txn_result_elsewhere(s->g, s->result);
}

int serving_need_tablet(struct serving *s, uint16_t shard, struct err *err)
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
                          .is_replay = s->call->is_replay,
                          .is_counted = s->is_counted};
    if (is_write && for_write)
        use.version = txn_buffered_write_version(s->g, s->txn, &use);
    int code = txn_check_schema(s->task, s->g, &use, &s->lsm, s->result, err);
    serving_recheck(s);
    s->lsm_known = code == 0 && s->result->status == TXN_OK;
    s->lsm_shard = shard;
    s->is_counted = true;
    return code;
}

int serving_meet_spilled(struct serving *s, uint16_t shard, const uint8_t *key, uint32_t key_len,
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
        serving_recheck(s);
        if (!code && s->result->status == TXN_OK && s->txn->spill) {
            code = txn_spill_find(s->task, s->g, &call->txn, call->voided, call->n_void, s->storage,
                                  shard, key, key_len, spilled, err);
            waited |= spilled->waited;
            serving_recheck(s);
        }
        if (code || s->result->status != TXN_OK)
            return code;
        if (spilled->held)
            lock_restore(locks, s->txn, s->storage, shard, key, key_len, spilled->mode,
                         spilled->since);
        if (!waited)
            break;
        s->lsm_known = false;
        code = serving_need_tablet(s, shard, err);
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
    serving_recheck(s);
    return s->result->status == TXN_OK ? serving_need_tablet(s, shard, err) : 0;
}

int serving_lock_row(struct serving *s, uint16_t shard, const uint8_t *key, uint32_t key_len,
                     uint8_t mode, struct lock_row **row, bool *fresh, uint8_t *own_op,
                     struct err *err)
{
    struct lock_table *locks = &s->g->locks;
    struct lock_row *at;
    struct txn_spill_lock spilled;
    *row = NULL;
    int met = serving_meet_spilled(s, shard, key, key_len, &spilled, err);
    while (s->g->backfills && !met && s->result->status == TXN_OK &&
           txn_backfill_is_latched(s->g, s->storage, shard, key, key_len))
        if (!(met = await_backfill(s, shard, err)) && s->result->status == TXN_OK)
            met = serving_meet_spilled(s, shard, key, key_len, &spilled, err);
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
        code = serving_need_tablet(s, shard, err);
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

int serving_claim_next(struct serving *s, struct buf_reader in, uint64_t left, struct err *err)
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
    int code =
        serving_need_tablet(s, (uint16_t)buf_take_varint(&first), err); /* its table's lock */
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

int serving_end_claims(struct serving *s, int code, struct err *err)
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

int serving_find_own(struct serving *s, uint8_t *own_op, struct err *err)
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
    serving_recheck(s);
    return s->result->status == TXN_OK ? serving_need_tablet(s, row->shard, err) : 0;
}

int serving_find_newest(struct serving *s, const uint8_t *key, uint32_t key_len,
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
    serving_recheck(s);
    return code;
}

int serving_find_row_end(struct serving *s, struct replaced_key key, hlc_time *ts, bool *ended,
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
        serving_recheck(s);
    }
    serving_recheck(s);
    s->lsm_known = false;
    s->lsm = group_tablet(s->g->group, s->storage, s->lsm_shard);

    /* The tombstone of a row is kept only if the row is (R29). */
    if (!code && s->result->status == TXN_OK &&
        txn_lacks_versions(s->g, s->storage, read_ts, read_ts))
        return err_set(err, ERR_SNAPSHOT_TOO_OLD, "snapshot too old");
    return code;
}

int serving_fail_concurrent(struct serving *s, const uint8_t *key, uint32_t key_len, bool deleted,
                            struct err *err)
{
    struct lsm_version_info info;
    struct buf moved_to = {0};
    int code = deleted ? serving_find_newest(s, key, key_len, &info, &moved_to, err) : 0;
    deleted &= !moved_to.len; /* a row whose key changed was updated */
    buf_done(&moved_to);
    if (code || s->result->status != TXN_OK)
        return code;
    s->result->retry = KV_RETRY_TXN;
    return err_set(err, ERR_SERIALIZATION_FAILURE,
                   "could not serialize access due to concurrent %s",
                   deleted ? "delete" : "update");
}

bool serving_is_unseen(const struct serving *s, hlc_time ts)
{
    return ts > s->call->read_ts && ts > txn_table_read_ts(s->g, s->call->read_ts, s->storage);
}

int serving_refuse_newer(struct serving *s, const uint8_t *key, uint32_t key_len, struct err *err)
{
    if (s->call->isolation == KV_READ_COMMITTED || s->wait != KV_WAIT || s->txn->spill)
        return 0;
    struct lock_row *row = lock_table_find(&s->g->locks, s->storage, s->lsm_shard, key, key_len);
    if (!row || lock_held(row, s->txn) || s->call->is_replay)
        return 0;

    struct lsm_version_info info;
    int code = serving_find_newest(s, key, key_len, &info, NULL, err);
    bool is_serving = !code && s->result->status == TXN_OK;
    if (is_serving && info.found && serving_is_unseen(s, info.ts))
        return serving_fail_concurrent(s, key, key_len, info.deleted, err);
    return is_serving ? serving_need_tablet(s, s->lsm_shard, err) : code;
}

int serving_await_key_checks(struct serving *s, struct err *err)
{
    /* The request that first took these locks has waited. */
    bool is_buffered = s->call->op == TXN_OP_WRITE && s->call->flags & TXN_CALL_FOR_WRITE;
    if (is_buffered || s->call->is_replay || s->result->status != TXN_OK ||
        !read_leases_may_keep_keys(s->g, s->storage))
        return 0;

    int code = read_leases_revoke(s->task, s->g, s->storage, err);
    serving_recheck(s);
    return code;
}

int serving_spill_if_big(struct serving *s, struct err *err)
{
    const struct lock_txn *txn = lock_table_txn(&s->g->locks, &s->call->txn);
    if (s->result->status != TXN_OK || !txn || !txn_memory_should_spill(s->g, txn) || txn->claim)
        return 0;
    return txn_spill(s->task, s->g, s->call, s->result, err);
}

int serving_begin(struct serving *s, struct buf_reader *in, struct err *err)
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
        serving_recheck(s);
    return 0;
}

bool serving_pace(struct serving *s, uint64_t row)
{
    enum { ROWS = 32, UNITS = 50 };
    if (row % ROWS != ROWS - 1)
        return true;
    task_tick(s->task, ROWS * UNITS);
    s->lsm_known = false;
    serving_recheck(s);
    return s->result->status == TXN_OK;
}

bool serving_is_foreign(const struct serving *s, uint16_t shard, const uint8_t *key, size_t key_len)
{
    struct kv_span point = {.start = key, .start_len = (uint32_t)key_len, .point = true};
    return !owned_ranges_cover(s->g, s->storage, shard, &point);
}
