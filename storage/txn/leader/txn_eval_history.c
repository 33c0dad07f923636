/* txn_eval_history.c: serves a page of a tablet's row versions at the leader. See
 * storage/kv_history.h. */
#include "base/config/optimization.h"
#include "storage/lsm/transfer/lsm_history.h"
#include "storage/tablet/group_retired.h"
#include "storage/txn/entry/txn_hold.h"
#include "storage/txn/entry/txn_table_hold.h"
#include "storage/txn/leader/txn_leader.h"
#include "storage/txn/route/txn_route.h"

#define RECHECK_NS (300 * TXN_MS)
#define LOAD_MEMORY_NS (3000 * TXN_MS)

/* The transactions that a request does not wait for, because they cannot be resolved. */
struct doubts {
    struct buf_reader unavailable; /* The groups that the backup leaves out, as a u32 each. */
    struct buf txns;               /* An array of struct kv_txn_id. */
};

static bool is_unavailable(const struct doubts *doubts, uint32_t group)
{
    for (struct buf_reader in = doubts->unavailable; buf_reader_left(&in) >= 4;)
        if (buf_take_le32(&in) == group)
            return true;
    return false;
}

static bool is_passed_over(const struct doubts *doubts, const struct kv_txn_id *id)
{
    for (size_t at = 0; at < doubts->txns.len; at += sizeof *id)
        if (kv_txn_id_equal((const struct kv_txn_id *)(doubts->txns.data + at), id))
            return true;
    return false;
}

/* Returns whether the transaction is prepared, and an unavailable group is needed to decide it. */
static bool is_in_doubt(struct task *task, struct txn_group *g, const struct doubts *doubts,
                        const struct kv_txn_id *id)
{
    struct txn_command prepared;
    if (!txn_state_prepared(g->group, id, &prepared))
        return false;
    if (is_unavailable(doubts, prepared.anchor_group))
        return true;
    struct txn_call look = {.op = TXN_OP_LOOK, .group = prepared.anchor_group, .txn = *id};
    struct txn_result result = {0};
    struct txn_answer record;
    struct err ignored; /* The caller waits for the transaction, and then asks again. */
    bool is_staging = !txn_send(task, g->kv, &look, true, &result, &ignored) &&
                      result.status == TXN_OK &&
                      txn_answer_decode(result.body.data, result.body.len, &record) &&
                      record.verdict == TXN_STAGING;
    buf_done(&result.body);
    for (uint32_t i = 0; is_staging && i < record.n_groups; i++)
        if (!(record.groups[i] & TXN_GROUP_EARLY) && is_unavailable(doubts, record.groups[i]))
            return true;
    return false;
}

/* Passes over the transaction if it is in doubt, and otherwise waits for it for a short time. */
static int wait_unless_in_doubt(struct task *task, struct txn_group *g, struct doubts *doubts,
                                struct kv_txn_id id, struct err *err)
{
    bool ended;
    hlc_time outcome_ts;
    struct err timeout;
    if (is_in_doubt(task, g, doubts, &id)) {
        buf_put(&doubts->txns, &id, sizeof id);
        return 0;
    }
    struct lock_txn *txn = lock_table_txn(&g->locks, &id);
    uint64_t until = env_mono_ns(g->kv->env) + RECHECK_NS;
    if (txn)
        (void)!txn_wait_end(task, g, txn, until, &ended, &outcome_ts, &timeout);
    return task_check(task, err);
}

/* Returns a transaction that may still change a tablet at or below `ts`, or NULL if there is none.
 * Such a transaction may add committed rows, move its spilled rows into the tablet
 * (transactions.md, B4), or create the tablet. */
static struct lock_txn *find_unfinished(const struct txn_group *g, hlc_time ts,
                                        const struct doubts *doubts)
{
    for (size_t i = 0; g->locks.prepared_count && i < g->locks.txns.entry_count; i++) {
        struct lock_txn *txn = g->locks.txns.entries[i].value;
        if (txn && txn->phase != LOCK_ACTIVE &&
            (txn->settling ? txn->outcome_ts : txn->prep_ts) <= ts &&
            !is_passed_over(doubts, &txn->id))
            return txn;
    }
    return NULL;
}

/* Closes the timestamp `ts` for the tablet. If result->status is TXN_OK afterwards, the tablet
 * contains every version at or below `ts` that it will ever have, apart from those of the
 * transactions in doubts->txns. */
static int close_timestamp(struct task *task, struct txn_group *g, const struct txn_call *call,
                           struct tablet_id id, hlc_time ts, struct doubts *doubts,
                           struct txn_result *result, struct err *err)
{
    struct kv_read read = {.txn = call->txn, .read_ts = ts, .deadline_ns = call->deadline_ns};
    for (;;) {
        bool ended;
        hlc_time outcome_ts;
        int code = txn_check_read(task, g, &read, id.storage, result, err);
        if (code || result->status != TXN_OK)
            return code;
        txn_group_note_read(g, ts);
        struct lock_txn *other = find_unfinished(g, ts, doubts);
        if (!other || g->kv->faults & TXN_FAULT_HISTORY_UNWAITED)
            return 0;
        code = buf_reader_left(&doubts->unavailable)
                   ? wait_unless_in_doubt(task, g, doubts, other->id, err)
                   : txn_wait_end(task, g, other, call->deadline_ns, &ended, &outcome_ts, err);
        if (code)
            return code;
    }
}

static bool has_columns(const struct kv_schema *schema, struct buf_reader ids)
{
    while (buf_reader_left(&ids) >= 4)
        if (kv_schema_column(schema, buf_take_le32(&ids)) < 0)
            return false;
    return true;
}

/* Appends the oldest snapshot that the versions above `floor` serve. If the table itself is younger
 * than that, its copy inherits its age (resharding.md, T8). */
static void put_age(const struct txn_group *g, uint64_t storage, hlc_time floor, struct buf *out)
{
    uint8_t made = TXN_MADE_REWRITTEN;
    hlc_time young = txn_state_young(g->group, storage, &made);
    buf_put_le64(out, young > floor ? young : floor);
    buf_put_u8(out, young >= floor ? made : TXN_MADE_REWRITTEN);
}

/* R32. Appends the gaps in the range if there are any, and returns the flag that says so. */
static uint8_t put_gaps(const struct txn_group *g, uint64_t storage,
                        const struct history_range *range, struct buf *out)
{
    struct time_ranges gaps;
    txn_table_gaps(g->group, storage, &gaps);
    time_ranges_clip(&gaps, range->floor, range->ts);
    if (!gaps.count)
        return 0;
    time_ranges_put(out, &gaps);
    return HISTORY_HAS_GAPS;
}

/* A copy takes over the gaps, so it needs only the deletions of the rows that it already has. */
static bool is_collected(const struct txn_group *g, uint64_t storage,
                         const struct history_range *range, bool is_copy)
{
    if (range->floor < txn_table_gc_threshold(g->group, storage))
        return true;
    if (is_copy)
        return range->known && txn_lacks_versions(g, storage, range->known, range->known);
    return txn_lacks_versions(g, storage, range->floor, range->ts);
}

static int read_versions(struct task *task, struct lsm *lsm, const struct history_range *range,
                         struct buf *out, uint8_t *flags, struct err *err)
{
    struct lsm_snapshot *snapshot = lsm_snapshot_take(lsm);
    bool last = false;
    int code = lsm_history_read(task, snapshot, range, HISTORY_PAGE_BYTES, out, &last, err);
    *flags |= last ? HISTORY_LAST : 0;
    lsm_snapshot_release(snapshot);
    return code;
}

static hlc_time take_mark(struct buf_reader *in)
{
    size_t len = 0;
    const uint8_t *mark = buf_take_sized(in, &len);
    return mark && len == sizeof(hlc_time) ? load_le64(mark) : 0;
}

struct request {
    uint8_t op;
    bool must_compare;
    struct buf_reader unavailable, column_ids;
    hlc_time mark;
    struct tablet_id id;
    struct history_range range;
};

static bool decode_request(const struct txn_call *call, struct request *out)
{
    struct buf_reader in = buf_reader_of(call->body, call->body_len);
    *out = (struct request){.op = call->op};
    if (call->op == TXN_OP_HISTORY_PART) {
        out->op = buf_take_u8(&in);
        out->must_compare = buf_take_u8(&in);
        const uint8_t *end = buf_take_sized(&in, &out->range.end_len);
        out->range.end = out->range.end_len ? end : NULL;
    }

    size_t len = 0;
    const uint8_t *groups = out->op == TXN_OP_HISTORY_WITHOUT ? buf_take_sized(&in, &len) : NULL;
    out->unavailable = buf_reader_of(groups, groups ? len : 0);
    out->mark = out->op == TXN_OP_HISTORY_MARKED ? take_mark(&in) : 0;
    out->id.storage = buf_take_le64(&in);
    out->id.shard = buf_take_le16(&in);
    bool is_valid = history_range_take(&in, &out->range);
    out->column_ids = in;
    return is_valid;
}

static int refuse_keys(struct task *task, struct txn_group *g, struct tablet_id id,
                       const struct kv_span *span, struct txn_result *result, struct err *err)
{
    int code = txn_refuse_moved(task, g, id.storage, id.shard, span, result, err);
    if (!code || result->retry != KV_RETRY_SCHEMA)
        return code;

    /* Another group has already freed its tablets of the dropped table. */
    err_clear(err);
    result->status = TXN_OK;
    result->retry = KV_RETRY_NONE;
    buf_put_u8(&result->body, HISTORY_DROPPED | HISTORY_LAST);
    return 0;
}

static bool is_loading(const struct txn_group *g)
{
    return g->loaded_ns && env_mono_ns(g->kv->env) - g->loaded_ns < LOAD_MEMORY_NS &&
           OPTIMIZATION(archive_load_rounds);
}

/* It pins the tree before it yields, so the group still owns the keys that the caller checked. */
static int put_page(struct task *task, struct txn_group *g, const struct request *r, uint8_t flags,
                    struct buf *page, struct err *err)
{
    struct tablet_id id = r->id;
    struct history_range range = r->range;
    bool is_held = r->op == TXN_OP_HISTORY_HELD || r->op == TXN_OP_HISTORY_MARKED;
    bool is_marked = is_held && txn_hold_has_mark(g->group, r->mark ? r->mark : range.known);
    struct lsm *lsm = is_held ? group_tablet_or_retired(g->group, id.storage, id.shard)
                              : group_tablet(g->group, id.storage, id.shard);
    if (!lsm) {
        buf_put_u8(page, HISTORY_DROPPED | HISTORY_LAST);
        return 0;
    }
    flags |= has_columns(lsm_schema(lsm), r->column_ids) ? 0 : HISTORY_NARROWED;
    flags |= is_held && is_loading(g) ? HISTORY_LOADING : 0;

    /* No snapshot is older than the group's threshold, so a first round needs no older versions. */
    bool is_copy = r->op == TXN_OP_COPY_READ;
    hlc_time oldest = group_gc_threshold(g->group);
    if (is_copy && !range.known)
        range.floor = oldest < range.ts ? oldest : range.ts;
    if (is_collected(g, id.storage, &range, is_copy) || (is_held && range.known && !is_marked)) {
        range.floor = range.ts;
        flags |= HISTORY_COLLECTED;
    }

    buf_put_u8(page, 0);
    if (is_copy) {
        put_age(g, id.storage, range.known ? 0 : range.floor, page);
        flags |= put_gaps(g, id.storage, &range, page);
    }

    bool may_omit_rows = is_marked && range.floor != range.known && !r->must_compare;
    page->task = task;
    int code = may_omit_rows && OPTIMIZATION(backup_changes_only)
                   ? lsm_history_read_changes(task, lsm, &range, page, &flags, err)
                   : read_versions(task, lsm, &range, page, &flags, err);
    page->task = NULL;
    page->data[0] = flags;
    return code;
}

int txn_eval_history(struct task *task, struct txn_group *g, const struct txn_call *call,
                     struct txn_result *result, struct err *err)
{
    struct request r;
    if (!decode_request(call, &r))
        return err_set(err, ERR_PROTOCOL_VIOLATION, "request for row versions is malformed");

    /* A former owner must not judge whether the timestamp is too old. */
    struct kv_span span = {r.range.after, r.range.end, (uint32_t)r.range.after_len,
                           (uint32_t)r.range.end_len};
    if (!owned_ranges_cover(g, r.id.storage, r.id.shard, &span))
        return refuse_keys(task, g, r.id, &span, result, err);

    struct doubts doubts = {.unavailable = r.unavailable};
    int code = close_timestamp(task, g, call, r.id, r.range.ts, &doubts, result, err);
    uint8_t flags = doubts.txns.len ? HISTORY_IN_DOUBT : 0;
    buf_done(&doubts.txns);
    if (code || result->status != TXN_OK)
        return code;

    if (!owned_ranges_cover(g, r.id.storage, r.id.shard, &span))
        return refuse_keys(task, g, r.id, &span, result, err);
    return put_page(task, g, &r, flags, &result->body, err);
}
