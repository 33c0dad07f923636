/* txn_backfill.c: judges and commits the entries of a concurrent index build at the leader. */
#include "storage/txn/leader/txn_backfill.h"

#include "base/config/optimization.h"
#include "base/encoding/row.h"
#include "storage/kv_entries.h"
#include "storage/txn/group/read_leases.h"

/* A request that is being served. While it is in g->backfills, its key range is latched. */
struct txn_backfill {
    struct txn_backfill *next;
    struct task *task;
    struct txn_group *g;
    const struct txn_call *call;
    struct txn_result *result;
    raft_term term;
    uint64_t incarnation;
    struct txn_use use;
    bool is_unique, has_equal_keys;
    uint64_t count;
    struct buf_reader entries;
    struct kv_entry first, last;
    struct buf command, stored_row;
    uint32_t item_count;
};

static int compare_keys(const struct kv_entry *a, const struct kv_entry *b)
{
    return key_compare(a->key, a->key_len, b->key, b->key_len);
}

static bool overlaps_latch(const struct txn_group *g, uint64_t storage,
                           const struct kv_entry *first, const struct kv_entry *last)
{
    for (const struct txn_backfill *b = g->backfills; b; b = b->next)
        if (b->use.storage == storage &&
            (!first->key || (b->use.shard == first->shard && compare_keys(first, &b->last) <= 0 &&
                             compare_keys(&b->first, last) <= 0)))
            return true;
    return false;
}

bool txn_backfill_is_latched(const struct txn_group *g, uint64_t storage, uint16_t shard,
                             const uint8_t *key, uint32_t key_len)
{
    struct kv_entry entry = {.key = key, .key_len = key_len, .shard = shard};
    return overlaps_latch(g, storage, &entry, &entry);
}

static bool decode_request(struct txn_backfill *b)
{
    struct buf_reader in = buf_reader_of(b->call->body, b->call->body_len);
    b->use = (struct txn_use){.txn = &b->call->txn, .mode = KV_ROW_EXCLUSIVE, .notes = true};
    b->use.storage = buf_take_varint(&in);
    b->use.version = (uint32_t)buf_take_varint(&in);
    b->is_unique = buf_take_u8(&in);
    b->count = buf_take_varint(&in);
    b->entries = in;
    struct kv_entry last = b->first = kv_entry_take(&in);
    for (uint64_t i = 1; i < b->count && !in.bad; i++) {
        struct kv_entry entry = kv_entry_take(&in);
        int order = in.bad ? 0 : compare_keys(&last, &entry);
        in.bad |= order > 0 || entry.shard != last.shard;
        b->has_equal_keys |= order == 0;
        last = entry;
    }
    b->last = last;
    b->use.shard = last.shard;
    return !in.bad && b->count && b->first.key_len;
}

/* Returns the request's transaction, or NULL if it has ended. */
static struct lock_txn *find_txn(const struct txn_backfill *b)
{
    struct lock_txn *txn = lock_table_txn(&b->g->locks, &b->call->txn);
    return txn_group_is_leading(b->g, b->term) && txn && txn->incarnation == b->incarnation ? txn
                                                                                            : NULL;
}

/* Finds the newest version at or below `ts`. The tablet can be gone only if the transaction has
 * ended, and the answer is then not used. */
static int find_version(struct txn_backfill *b, const struct kv_entry *e, hlc_time ts,
                        struct lsm_version_info *info, struct buf *row, struct err *err)
{
    struct lsm *lsm = group_tablet(b->g->group, b->use.storage, e->shard);
    *info = (struct lsm_version_info){0};
    return lsm ? lsm_get(b->task, lsm, e->key, e->key_len, ts, info, row, err) : 0;
}

static bool has_same_values(const struct kv_entry *e, const struct buf *stored)
{
    struct row_reader reader;
    struct datum value, other;
    uint32_t id;
    bool is_same = row_reader_init(&reader, e->row, e->row_len);
    while (is_same && row_next(&reader, &id, &value) == 1)
        is_same = row_find(stored->data, stored->len, id, &other) == 1 &&
                  value.null == other.null &&
                  (value.null || (value.kind == other.kind && !datum_compare(&value, &other)));
    return is_same;
}

/* Sets *answer, and sets *is_needed if the entry is to be written (N2 to N4). The locks come first,
 * because a lock is released only after its version is in the tablet. */
static int judge_entry(struct txn_backfill *b, const struct kv_entry *e, uint8_t *answer,
                       bool *is_needed, struct err *err)
{
    struct lsm_version_info newest, seen = {0};
    bool has_waited;
    if (txn_spill_meet(b->task, b->g, b->call, b->use.storage, e->shard, e->key, e->key_len,
                       &has_waited, err))
        return err->code;
    bool is_locked = lock_table_find(&b->g->locks, b->use.storage, e->shard, e->key, e->key_len);
    buf_reset(&b->stored_row);
    if (find_version(b, e, HLC_MAX, &newest, NULL, err) ||
        (b->is_unique && newest.found &&
         find_version(b, e, b->call->read_ts, &seen, &b->stored_row, err)))
        return err->code;
    bool is_newer = newest.found && newest.ts > b->call->read_ts;
    bool is_taken = seen.found && !seen.deleted;
    bool is_done = b->is_unique ? is_taken && has_same_values(e, &b->stored_row) : is_newer;
    *answer = is_done     ? KV_ROW_OK
              : is_locked ? KV_ROW_SKIPPED
              : is_taken  ? KV_ROW_EXISTS
              : is_newer  ? KV_ROW_CHANGED
                          : KV_ROW_OK;
    *is_needed = !is_done && *answer == KV_ROW_OK;
    task_tick(b->task, 5);
    return 0;
}

/* Returns true if the range has no lock and no version that judge_entry would take into account. */
static bool is_range_untouched(const struct txn_backfill *b, struct lsm *lsm)
{
    const struct kv_entry *first = &b->first, *last = &b->last;
    list_each(struct lock_txn, other, &b->g->locks.spilled, spill_link)
    {
        if (other->spill_mask & lock_spill_bit(b->use.storage, first->shard))
            return false;
    }
    const struct lock_row *row =
        lock_table_seek(&b->g->locks, b->use.storage, first->shard, first->key, first->key_len);
    return (!row || key_compare(row->key, row->key_len, last->key, last->key_len) > 0) &&
           !lsm_may_hold(lsm, first->key, first->key_len, last->key, last->key_len,
                         b->is_unique ? 0 : b->call->read_ts);
}

static int build_command(struct txn_backfill *b, struct lsm *lsm, struct err *err)
{
    bool is_untouched = OPTIMIZATION(backfill_untouched_range) && is_range_untouched(b, lsm);
    struct txn_command head = {.kind = TXN_COMMIT,
                               .txn = b->call->txn,
                               .anchor_group = b->call->group,
                               .stamp = hlc_now(b->g->kv->hlc)};
    struct buf_reader in = b->entries;
    struct kv_entry previous = b->first;
    uint8_t *answers = memset(buf_extend(&b->result->body, b->count), KV_ROW_OK, b->count);
    buf_reserve(&b->command, b->call->body_len + b->call->body_len / 2);
    txn_command_begin(&b->command, &head, NULL);
    for (uint64_t i = 0; i < b->count; i++) {
        struct kv_entry e = kv_entry_take(&in);
        bool is_needed = !b->has_equal_keys || !i || compare_keys(&previous, &e) != 0;
        previous = e;
        if (!is_needed)
            answers[i] = b->is_unique ? KV_ROW_EXISTS : KV_ROW_OK;
        else if (!is_untouched && judge_entry(b, &e, &answers[i], &is_needed, err))
            return err->code;
        if (!is_needed)
            continue;
        txn_item_put(&b->command, &(struct txn_item){.storage = b->use.storage,
                                                     .shard = e.shard,
                                                     .op = LOCK_OP_PUT,
                                                     .key = e.key,
                                                     .key_len = e.key_len,
                                                     .data = e.row,
                                                     .data_len = e.row_len});
        b->item_count++;
    }
    txn_command_set_items(&b->command, b->item_count);
    return 0;
}

/* Commits as txn_eval_commit does. The snapshot is checked after the lookups, because compaction
 * may have dropped a tombstone during them. */
static int commit(struct txn_backfill *b, struct err *err)
{
    struct txn_group *g = b->g;
    struct txn_answer answer;
    struct kv_read read = {.txn = b->call->txn, .read_ts = b->call->read_ts};
    if (txn_lacks_versions(g, b->use.storage, read.read_ts, HLC_MAX))
        return err_set(err, ERR_SNAPSHOT_TOO_OLD, "snapshot too old");
    if (txn_check_read(b->task, g, &read, 0, b->result, err) ||
        read_leases_revoke_written(b->task, g, &b->call->txn, err))
        return err->code;
    struct lock_txn *txn = find_txn(b);
    if (!txn) {
        txn_result_elsewhere(g, b->result);
        return 0;
    }
    if (b->result->status != TXN_OK || !b->item_count)
        return 0;
    hlc_time ts = txn_group_choose_ts(g);
    txn_command_set_ts(&b->command, ts);
    txn->one_group = true;
    lock_txn_publish(&g->locks, txn, ts, 0);
    int code = txn_group_propose(b->task, g, &b->command, &b->result->status, &answer, err);
    if (!code && b->result->status == TXN_OK && answer.verdict != TXN_COMMITTED)
        b->result->status = TXN_REFUSED;
    return code;
}

/* Sets the status unless the range can be latched now. The latch keeps its tablets in place. */
static int admit_range(struct txn_backfill *b, struct err *err)
{
    struct buf end = {0};
    buf_put(&end, b->last.key, b->last.key_len);
    buf_put_u8(&end, 0);
    struct kv_span span = {b->first.key, end.data, b->first.key_len, (uint32_t)end.len};

    int code = 0;
    if (!owned_ranges_cover(b->g, b->use.storage, b->use.shard, &span))
        code = txn_refuse_moved(b->task, b->g, b->use.storage, b->use.shard, &span, b->result, err);
    else if (owned_ranges_are_fenced(b->g, b->use.storage, b->use.shard, &span) ||
             overlaps_latch(b->g, b->use.storage, &b->first, &b->last))
        b->result->status = TXN_BUSY;
    buf_done(&end);
    return code;
}

static int serve_latched(struct txn_backfill *b, struct lsm *lsm, struct err *err)
{
    struct txn_backfill **link = &b->g->backfills;
    b->next = *link;
    *link = b;
    int code = build_command(b, lsm, err);
    if (!code)
        code = commit(b, err);
    while (*link != b)
        link = &(*link)->next;
    *link = b->next;
    wait_queue_wake_all(&b->g->claim_news);
    return code;
}

int txn_eval_backfill(struct task *task, struct txn_group *g, const struct txn_call *call,
                      struct txn_result *result, struct err *err)
{
    struct txn_backfill b = {.task = task, .g = g, .call = call, .result = result, .term = g->term};
    struct lsm *lsm = NULL;
    if (!decode_request(&b))
        return err_set(err, ERR_PROTOCOL_VIOLATION, "index backfill request is malformed");
    if (g->lull || lock_table_txn(&g->locks, &call->txn)) {
        result->status = TXN_BUSY;
        return 0;
    }
    struct lock_txn *txn = txn_find_or_add(g, call, result, err);
    if (!txn)
        return err->code;
    b.incarnation = txn->incarnation;
    b.command.task = task;
    int code = g->read_floor ? txn_wait_for_floor(task, g, err) : 0;
    if (!code)
        code = txn_check_schema(task, g, &b.use, &lsm, result, err);
    if (!code && result->status == TXN_OK)
        code = admit_range(&b, err);
    if (!code && result->status == TXN_OK)
        code = serve_latched(&b, lsm, err);
    /* A commit entry whose fate is unknown ends the transaction itself, or the leadership ends. */
    if (result->status != TXN_UNSURE && (txn = find_txn(&b))) {
        lock_txn_unpublish(&g->locks, txn);
        lock_txn_end(&g->locks, txn, ERR_SERIALIZATION_FAILURE);
    }
    buf_done(&b.command);
    buf_done(&b.stored_row);
    return code;
}
