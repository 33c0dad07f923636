/* txn_eval_lock.c: serves requests to lock rows, and reports what has become of each row. */
#include "base/config/optimization.h"
#include "base/mem_tag.h"
#include "storage/txn/group/move_history.h"
#include "storage/txn/leader/serving.h"
#include "storage/txn/leader/txn_announce.h"
#include "storage/txn/leader/txn_inherit.h"
#include "storage/txn/leader/txn_memory.h"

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
           serving_is_unseen(s, txn_state_young(s->g->group, s->storage, &made));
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
    int code = serving_find_newest(s, key, key_len, &info, with_row ? bytes : NULL, err);
    if (code || s->result->status != TXN_OK)
        return code;
    if (!info.found || info.deleted)
        *answer = KV_ROW_GONE;
    else if ((!serving_is_unseen(s, info.ts) && !is_table_younger(s)) ||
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
 * after it. It updates the results of serving_find_row_end. */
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
    int code = serving_find_row_end(s, key, &ts, &has_left, bytes, err);
    if (code || !has_left || s->result->status != TXN_OK)
        return code;

    skip_passed_keys(s, key, ts, &has_left, bytes);
    if (has_left)
        *answer = bytes->len ? KV_ROW_MOVED : KV_ROW_GONE;
    return 0;
}

/* L2. Returns true if the statement has read the row, and no newer version can exist. This reads no
 * file. A foreign key check asks for KEY SHARE on keys that may have no row. */
static bool is_surely_unchanged(const struct serving *s, const uint8_t *key, uint32_t key_len)
{
    bool was_scanned = s->call->flags & TXN_CALL_SAME_ROW && s->claim.mode > KV_LOCK_KEY_SHARE &&
                       s->storage >= PLACE_SYSTEM_STORAGES;
    if (!was_scanned || !s->lsm || !OPTIMIZATION(unchanged_row_locks))
        return false;

    /* A tombstone can disappear only together with the version that the snapshot reads (R29). */
    hlc_time read_ts = s->call->read_ts;
    bool is_snapshot_kept = read_ts >= group_gc_threshold(s->g->group) &&
                            !txn_lacks_versions(s->g, s->storage, read_ts, read_ts);
    return is_snapshot_kept && !is_table_younger(s) &&
           !lsm_may_hold(s->lsm, key, key_len, key, key_len, read_ts);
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
    if (is_surely_unchanged(s, key, key_len)) {
        *answer = KV_ROW_OK;
        return 0;
    }

    int code = serving_find_newest(s, key, key_len, &info, NULL, err);
    if (code || s->result->status != TXN_OK)
        return code;
    bool unchanged = !info.found || (!serving_is_unseen(s, info.ts) && !is_table_younger(s)) ||
                     (s->g->kv->faults & TXN_FAULT_NEWER_UNCHECKED);
    if (unchanged) {
        *answer = info.found && !info.deleted ? KV_ROW_OK : KV_ROW_GONE;
        return 0;
    }
    if (s->call->isolation != KV_READ_COMMITTED)
        return serving_fail_concurrent(s, key, key_len, info.deleted, err);
    bool ended = false;
    if (s->call->flags & TXN_CALL_SAME_ROW && s->storage >= PLACE_SYSTEM_STORAGES) {
        code = serving_find_row_end(s, row_key, &info.ts, &ended, bytes, err);
        if (!code && s->result->status == TXN_OK && (ended || info.deleted))
            skip_passed_keys(s, row_key, info.ts, &ended, bytes);
    }
    if (!code && !ended && s->result->status == TXN_OK)
        code = serving_find_newest(s, key, key_len, &info, bytes, err);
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
        serving_recheck(s);
}

/* U6. Answers for each remaining key of the request whether another transaction has written it. */
static int find_writers(struct serving *s, struct buf_reader *in, struct err *err)
{
    for (uint64_t i = 0; buf_reader_left(in) && s->result->status == TXN_OK && serving_pace(s, i);
         i++) {
        struct txn_spill_lock spilled;
        size_t key_len;
        uint16_t shard = (uint16_t)buf_take_varint(in);
        const uint8_t *key = buf_take_sized(in, &key_len);
        if (in->bad)
            break;
        int code = serving_meet_spilled(s, shard, key, (uint32_t)key_len, &spilled, err);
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
    int code = serving_need_tablet(s, shard, err);
    if (!code && s->result->status == TXN_OK)
        code = serving_meet_spilled(s, shard, key.key, key.key_len, &spilled, err);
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
    code = serving_lock_row(s, shard, key.key, key.key_len, KV_LOCK_KEY_SHARE, &row, &is_fresh,
                            &own, err);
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
    serving_recheck(s);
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

/* One step of a row's path: what happened at `key` after the request's read timestamp. */
struct key_step {
    struct replaced_key key;
    hlc_time until;
    bool has_arrived; /* A commit at the read timestamp brought the row to the key. */
    /* The results. */
    bool has_left, is_found;
    hlc_time ts;
};

/* Finds out from the stored versions whether the row has left the key. `bytes` gets the key that it
 * moved to, or the value of a row that arrived and stayed. */
static int read_step(struct serving *s, struct key_step *step, struct buf *bytes, struct err *err)
{
    struct lsm_version_info info;
    if (read_version(s, step->key, step->until, &info, NULL, err))
        return err->code;

    bool is_newer = info.found && info.ts > s->call->read_ts && s->result->status == TXN_OK;
    step->ts = info.ts;
    if (is_newer && serving_find_row_end(s, step->key, &step->ts, &step->has_left, bytes, err))
        return err->code;

    /* No move is recorded in the interval, so only a tombstone can show that the row has left. */
    if (!step->has_left || step->ts > step->until) {
        step->has_left = info.deleted && (is_newer || step->has_arrived);
        step->ts = info.ts;
        buf_reset(bytes);
        bool needs_value = step->has_left || step->has_arrived;
        if (needs_value && read_version(s, step->key, step->until, &info, bytes, err))
            return err->code;
    }
    step->is_found = info.found;
    return 0;
}

static int answer_step(struct serving *s, const struct key_step *step, struct buf *bytes,
                       struct err *err)
{
    hlc_time since = s->call->read_ts;
    if (since < group_gc_threshold(s->g->group) ||
        txn_lacks_versions(s->g, s->storage, since, step->until))
        return err_set(err, ERR_SNAPSHOT_TOO_OLD, "snapshot too old");

    if (step->has_left)
        put_step(s, bytes->len ? KV_ROW_MOVED : KV_ROW_GONE, step->ts,
                 find_departure(s, step->key, step->ts, bytes), bytes);
    else
        put_step(s, step->has_arrived && !step->is_found ? KV_ROW_GONE : KV_ROW_OK, step->ts, 0,
                 bytes);
    return 0;
}

static int follow_key(struct serving *s, struct buf_reader *in, struct buf *bytes, struct err *err)
{
    size_t key_len = 0;
    uint16_t shard = (uint16_t)buf_take_varint(in);
    struct replaced_key key = {.storage = s->storage, .key = buf_take_sized(in, &key_len)};
    key.key_len = (uint32_t)key_len;
    struct key_step step = {.key = key, .until = buf_take_le64(in)};
    step.has_arrived = buf_take_u8(in);
    uint32_t arrival_seq = buf_take_le32(in);
    if (in->bad || s->result->status != TXN_OK)
        return 0;

    int code = settle_key(s, shard, key, err);
    if (code || s->result->status != TXN_OK)
        return code;

    /* The commit that brought the row here may also have taken it away. */
    hlc_time since = s->call->read_ts;
    const struct key_occupant *row =
        move_history_find(replaced_log_find_history(&s->g->replaced, key, since), arrival_seq);
    if (row && row->departure_seq) {
        buf_put(bytes, view_data(&row->moved_to), row->moved_to.len);
        put_step(s, bytes->len ? KV_ROW_MOVED : KV_ROW_GONE, since, row->departure_seq, bytes);
        return 0;
    }

    /* Without a history, a tombstone of that commit shows the same. Later versions then belong to
     * other rows. */
    if (step.has_arrived && !row) {
        struct lsm_version_info info;
        if (check_single_arrival(s, key, err) || read_version(s, key, since, &info, NULL, err))
            return err->code;
        if (info.deleted)
            step.until = since;
    }

    code = read_step(s, &step, bytes, err);
    if (code || s->result->status != TXN_OK)
        return code;
    return answer_step(s, &step, bytes, err);
}

/* ---- lock requests ---- */

static uint8_t mark_wait(const struct serving *s, uint8_t mode, uint8_t answer)
{
    bool is_marked = s->has_waited && !s->claimed && mode == KV_LOCK_KEY_SHARE &&
                     answer == KV_ROW_CHANGED && s->call->flags & TXN_CALL_SAME_ROW;
    return is_marked ? answer | TXN_ROW_WAITED : answer;
}

/* In a catalog table, a lock on a key without a row is an advisory lock (L9). */
static uint8_t grant_key(const struct serving *s)
{
    s->txn->is_leased |= s->call->group == PLACE_SYSTEM_GROUP || s->storage < PLACE_SYSTEM_STORAGES;
    s->txn->heard_ns = 0;
    return KV_ROW_OK;
}

/* A lock on a key that the row has left would deadlock with a writer that moves the row back. */
static bool is_vacated(uint8_t answer)
{
    return answer == KV_ROW_GONE || answer == KV_ROW_MOVED;
}

/* One key of a lock request, and the outcome of locking it. */
struct key_lock {
    uint16_t shard;
    const uint8_t *key;
    uint32_t key_len;
    struct lock_row *row; /* NULL if the key was skipped, or is covered by a claim. */
    bool is_fresh;        /* The transaction had no lock on the key before. */
    uint8_t own;          /* What the transaction has written at the key (LOCK_OP_*). */
};

static bool is_without_row(const struct serving *s, uint8_t mode)
{
    return mode & TXN_LOCK_WITHOUT_ROW || s->call->is_replay;
}

static int take_lock(struct serving *s, uint8_t mode, struct key_lock *k, struct err *err)
{
    int code = serving_need_tablet(s, k->shard, err);
    if (code || s->result->status != TXN_OK)
        return code;

    if (!is_without_row(s, mode) && mode >= KV_LOCK_SHARE)
        code = serving_refuse_newer(s, k->key, k->key_len, err);
    if (code || s->result->status != TXN_OK)
        return code;

    /* A claim already protects the key, so it needs no entry in the lock table. */
    if (s->claimed)
        return serving_find_own(s, &k->own, err);
    return serving_lock_row(s, k->shard, k->key, k->key_len, mode & ~TXN_LOCK_WITHOUT_ROW, &k->row,
                            &k->is_fresh, &k->own, err);
}

/* Locks one key and appends its answer. `bytes` is scratch space for the row's new value or key. */
static int lock_key(struct serving *s, uint8_t mode, struct key_lock *k, struct buf *bytes,
                    struct err *err)
{
    int code = take_lock(s, mode, k, err);

    uint8_t answer = KV_ROW_SKIPPED;
    bool is_held = k->row || (s->claimed && s->result->status == TXN_OK);
    buf_reset(bytes);
    if (k->row && is_without_row(s, mode))
        answer = grant_key(s);
    else if (!code && is_held)
        code = judge_row(s, k->own, k->key, k->key_len, bytes, &answer, err);
    if (code || s->result->status != TXN_OK)
        return code;

    if (k->row && k->is_fresh && is_vacated(answer))
        lock_release(&s->g->locks, s->txn, k->row);
    else if (k->row && txn_announces_write(s->call, answer))
        txn_announce_write(s->txn, k->row);
    if (s->claimed)
        s->claimed->kept = !is_vacated(answer);

    buf_put_u8(&s->result->body, mark_wait(s, mode, answer));
    if (answer == KV_ROW_CHANGED || answer == KV_ROW_MOVED)
        put_changed(s, bytes);
    return 0;
}

static int lock_keys(struct serving *s, uint8_t mode, uint64_t count, struct buf_reader *in,
                     struct buf *bytes, struct err *err)
{
    for (uint64_t i = 0; i < count && !in->bad && s->result->status == TXN_OK; i++) {
        int code = serving_claim_next(s, *in, count - i, err);
        if (code || s->result->status != TXN_OK)
            return code;

        size_t key_len;
        struct key_lock k = {.shard = (uint16_t)buf_take_varint(in), .own = LOCK_OP_NONE};
        k.key = buf_take_sized(in, &key_len);
        k.key_len = (uint32_t)key_len;
        if (in->bad)
            return 0; /* The caller reports it. */
        /* The key's range may have moved to another group since the lock was taken. */
        if (s->call->is_replay && serving_is_foreign(s, k.shard, k.key, key_len))
            continue;

        s->prefetch.rows_left = count - i - 1;
        code = lock_key(s, mode, &k, bytes, err);
        if (code || s->result->status != TXN_OK)
            return code;

        code = txn_memory_check(s->g, &s->call->txn, err);
        if (code || !serving_pace(s, i))
            return code;
    }
    return 0;
}

int txn_eval_lock(struct task *task, struct txn_group *g, const struct txn_call *call,
                  struct txn_result *result, struct err *err)
{
    struct serving s = {.task = task, .g = g, .call = call, .result = result};
    struct buf_reader in = buf_reader_of(call->body, call->body_len);
    struct buf bytes = {.task = task};
    int code = serving_begin(&s, &in, err);

    uint8_t mode = buf_take_u8(&in);
    s.wait = buf_take_u8(&in);
    uint64_t count = buf_take_varint(&in);
    s.claim.mode = is_without_row(&s, mode) ? KV_LOCK_NONE : mode;
    s.prefetch.rest = &in;
    if (call->answer_prefix)
        buf_put(&result->body, call->answer_prefix->data, call->answer_prefix->len);

    if (!code)
        code = lock_keys(&s, mode, count, &in, &bytes, err);
    code = serving_end_claims(&s, code, err);

    /* A replica may be checking these keys under a lease, without a lock (U8). */
    if (!code && mode == KV_LOCK_UPDATE && g->leased_tables.count)
        code = serving_await_key_checks(&s, err);

    /* The rest of the request is a question about keys that it does not lock. */
    if (!code && call->flags & TXN_CALL_FINDS_WRITERS)
        code = find_writers(&s, &in, err);
    if (!code && mode == TXN_LOCK_FOLLOW)
        code = follow_key(&s, &in, &bytes, err);
    if (!code && in.bad)
        code = err_set(err, ERR_PROTOCOL_VIOLATION, "lock request is malformed");
    buf_done(&bytes);

    /* A single lock stays in memory, where kv_session_lock_persist may look for it. */
    if (code || result->status != TXN_OK || s.txn->lock_count == 1)
        return code;
    return serving_spill_if_big(&s, err);
}
