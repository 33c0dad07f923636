#include "storage/txn/leader/txn_scan.h"

#include <assert.h>
#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/encoding/row.h"
#include "base/mem.h"
#include "base/mem_budget.h"
#include "base/runtime/scan_memory.h"
#include "storage/lsm/lsm_scan_pause.h"
#include "storage/txn/entry/txn_spill.h"
#include "storage/txn/entry/txn_table_hold.h"
#include "storage/txn/group/txn_spill_tablet.h"
#include "storage/txn/leader/txn_copy_conflicts.h"
#include "storage/txn/leader/txn_follower_check.h"
#include "storage/txn/leader/txn_scan_int.h"
#include "storage/txn/leader/txn_serial.h"
#include "storage/txn/leader/txn_shared_read.h"
#include "storage/txn/leader/txn_spill_direct.h"
#include "storage/txn/route/kv_clock.h"

/* ---- opening -------------------------------------------------------------------------------- */

/* Returns whether the read asks for the validation of its snapshot (R34), and the writer can only
 * commit above it. The read does not wait for such writers, because new ones may keep coming. */
static bool is_above_validated(const struct kv_read *read, const struct lock_txn *writer)
{
    return read->uncertain_limit == HLC_MAX && writer->prep_ts > read->read_ts;
}

static bool is_open_writer(const struct kv_read *read, hlc_time limit, const struct lock_txn *txn)
{
    if (txn->phase == LOCK_ACTIVE || txn->settling || kv_txn_id_equal(&txn->id, &read->txn))
        return false;

    /* No client can know of a commit that is still being replicated. */
    if (is_above_validated(read, txn))
        return !lock_txn_is_replicating(txn);
    return txn->prep_ts <= limit;
}

/* The first writer whose open outcome the reading has to know, NULL when none. */
static struct lock_txn *find_open_writer(struct txn_group *g, const struct txn_scan_spec *spec,
                                         const struct kv_read *read, hlc_time limit)
{
    for (uint32_t i = 0; i < spec->n_spans; i++) {
        const struct kv_span *span = &spec->spans[i];
        struct lock_row *row =
            lock_table_seek(&g->locks, spec->schema->id, spec->shard, span->start, span->start_len);
        for (; row && is_row_in_span(row, span); row = lock_row_next(row))
            if (row->writer && is_open_writer(read, limit, row->writer))
                return row->writer;
    }
    return NULL;
}

/* A snapshot that is not final may lack acknowledged commits of other groups. Returns whether their
 * rows may have moved here since (ranges.md, N10). */
static bool may_miss_adopted(const struct txn_group *g, const struct kv_read *read)
{
    return read->n_pending && read->read_ts < g->ranges.adopted_ts;
}

/* Returns a span with keys that the group does not own, or NULL. */
static const struct kv_span *find_foreign_span(struct txn_group *g,
                                               const struct txn_scan_spec *spec)
{
    if (!owned_ranges_are_partial(g, spec->schema->id))
        return NULL;
    for (const struct kv_span *span = spec->spans; span < spec->spans + spec->n_spans; span++)
        if (!kv_span_is_empty(span) && !owned_ranges_cover(g, spec->schema->id, spec->shard, span))
            return span;
    return NULL;
}

/* Leaves the status at TXN_OK, without a wait, if the leader may read the spans now. Predicate
 * locks wait at a fence, so that the certifications on its keys come to an end (ranges.md, N5). */
static int admit_spans(struct task *task, struct txn_group *g, const struct txn_scan_spec *spec,
                       bool takes_locks, struct txn_result *result, struct err *err)
{
    const struct kv_span *foreign = find_foreign_span(g, spec);
    if (foreign)
        return txn_refuse_moved(task, g, spec->schema->id, spec->shard, foreign, result, err);

    for (uint32_t i = 0; takes_locks && i < spec->n_spans; i++) {
        if (owned_ranges_are_fenced(g, spec->schema->id, spec->shard, &spec->spans[i])) {
            owned_ranges_await(task, g);
            result->status = TXN_BUSY;
            break;
        }
    }
    return 0;
}

/* What was without an outcome here when the statement opened the group and has one since: rows up
 * to there may have been acknowledged before the statement. Whoever is still without one has no
 * rows in the spans, or they were waited for. */
static hlc_time raise_limit(const struct txn_group *g, const struct kv_read *read, hlc_time limit)
{
    if (g->kv->faults & TXN_FAULT_NO_RESTART)
        return limit;
    if (may_miss_adopted(g, read) && read->uncertain_limit > limit)
        limit = read->uncertain_limit;
    for (uint32_t i = 0; i < read->n_pending; i++) {
        const struct kv_pending *p = &read->pending[i];
        hlc_time ts;
        if (p->group != group_id(g->group))
            continue;
        const struct lock_txn *txn = lock_table_txn(&g->locks, &p->txn);
        if (txn && txn->phase != LOCK_ACTIVE && !lock_txn_is_visible(txn))
            continue;
        if (txn && lock_txn_is_visible(txn))
            ts = txn->outcome_ts;
        else if (!txn_group_outcome(g, &p->txn, &ts))
            ts = read->uncertain_limit; /* forgotten here: within the clocks' offset */
        limit = ts > limit ? ts : limit;
    }
    return limit;
}

/* Big transactions found to have no row in the spans: once published, they get none. */
struct cleared {
    uint32_t n;
    struct kv_txn_id ids[32];
};

static bool is_cleared(const struct cleared *cleared, const struct kv_txn_id *id)
{
    for (uint32_t i = 0; i < cleared->n; i++)
        if (kv_txn_id_equal(&cleared->ids[i], id))
            return true;
    return false;
}

/* Returns whether the writer may have been acknowledged before the snapshot although it commits
 * above it. If this group was asked for the snapshot, it has listed all such writers (R4). */
static bool may_miss_acknowledged(const struct txn_group *g, const struct kv_read *read,
                                  const struct lock_txn *writer)
{
    if (g->kv->faults & TXN_FAULT_NO_RESTART)
        return false;
    for (uint32_t i = 0; i < read->n_pending; i++)
        if (read->pending[i].group == group_id(g->group) &&
            kv_txn_id_equal(&read->pending[i].txn, &writer->id))
            return true;
    return !kv_read_is_opened(read, group_id(g->group));
}

/* Whether the reading would have to know more of the outcome: it is open at or below the limit; or
 * it came out above the timestamp although it may have been acknowledged before. */
static bool matters(const struct txn_group *g, const struct kv_read *read, hlc_time limit,
                    const struct lock_txn *txn)
{
    if (txn->phase == LOCK_ACTIVE || kv_txn_id_equal(&txn->id, &read->txn))
        return false;
    if (!txn->settling)
        return txn->prep_ts <= limit;
    return txn->outcome_ts > read->read_ts && may_miss_acknowledged(g, read, txn) &&
           (txn->prep_ts <= read->read_ts || txn->outcome_ts <= raise_limit(g, read, limit));
}

/* wanted: lsm_scan_spec.row_columns */
static int open_side(struct task *task, struct side *side, const struct txn_scan_spec *spec,
                     const bool *wanted, struct err *err)
{
    struct lsm_snapshot *snapshot = side->snapshot;
    struct lsm_scan_spec rows = {.schema = spec->schema,
                                 .spans = spec->spans,
                                 .n_spans = spec->n_spans,
                                 .row_columns = wanted,
                                 .reverse = spec->reverse};
    side->snapshot = NULL;
    if (!side->storage)
        return txn_spill_annex_open(task, snapshot, spec->schema->id, spec->shard, &rows,
                                    &side->read, &side->scan, err);
    return txn_spill_scan_open(task, snapshot, side->storage, spec->schema->id, spec->shard,
                               spec->spans, spec->n_spans, spec->reverse, &side->read, &side->scan,
                               err);
}

static void close_side(struct side *side)
{
    lsm_snapshot_release(side->snapshot);
    if (side->scan)
        txn_spill_scan_close(side->scan);
}

/* The transaction's side tablet and its annex for the spec's tablet: how many of the two it has. */
static uint32_t pin_spilled(struct txn_group *g, const struct lock_txn *txn,
                            const struct txn_scan_spec *spec, struct txn_spill_read read,
                            struct side *out)
{
    struct lsm *lsm = group_tablet(g->group, txn->spill, 0);
    struct lsm *annex = txn_find_ingest_tablet(g, txn, spec->schema->id, spec->shard);
    uint32_t n = 0;
    if (lsm)
        out[n++] = (struct side){txn->spill, lsm_snapshot_take(lsm), read, NULL};
    if (annex)
        out[n++] = (struct side){0, lsm_snapshot_take(annex), read, NULL};
    return n;
}

/* Looks into one side tablet, which may wait. *writer: its transaction, if rows lie in the spans;
 * else it is added to `cleared`. */
static int look_at_spilled(struct task *task, struct txn_group *g, const struct kv_read *read,
                           const struct txn_scan_spec *spec, hlc_time limit,
                           struct cleared *cleared, struct lock_txn **writer, struct err *err)
{
    uint64_t bit = lock_spill_bit(spec->schema->id, spec->shard);
    const struct txn_spill_found *row = NULL;
    const struct txn_spill_read all = {.read_seq = UINT32_MAX};
    struct side sides[2];
    struct lock_txn *found = NULL;
    list_each(struct lock_txn, t, &g->locks.spilled,
              spill_link) if (!found && t->spill_mask & bit && !is_cleared(cleared, &t->id) &&
                              matters(g, read, limit, t)) found = t;
    struct lsm *lsm = found ? group_tablet(g->group, found->spill, 0) : NULL;
    *writer = found;
    if (!lsm || cleared->n == sizeof cleared->ids / sizeof *cleared->ids)
        return 0;
    struct kv_txn_id id = found->id;
    uint32_t n = pin_spilled(g, found, spec, all, sides);
    int code = 0;
    for (uint32_t i = 0; i < n && !code && !row; i++) {
        code = open_side(task, &sides[i], spec, NULL, err);
        if (!code)
            code = txn_spill_scan_at(task, sides[i].scan, &row, err);
    }
    *writer = row ? lock_table_txn(&g->locks, &id) : NULL;
    if (!row)
        cleared->ids[cleared->n++] = id;
    for (uint32_t i = 0; i < n; i++)
        close_side(&sides[i]);
    return code;
}

/* Returns the transaction that creates the index or makes it valid, if its commit has begun and is
 * not applied here yet. The catalog may have the index already, but its age (S18) is recorded only
 * with the outcome. No table lock makes a reader wait for that. */
static struct lock_txn *find_index_builder(struct txn_group *g, const struct kv_schema *schema)
{
    if (schema->home == schema->id)
        return NULL;
    const struct lock_row *row = lock_table_find(&g->locks, schema->id, LOCK_SHARD_CHANGES, "", 0);
    return row && row->writer && row->writer->phase != LOCK_ACTIVE ? row->writer : NULL;
}

/* Waits until nothing open at or below the limit is left in the spans. */
static int wait_out_writers(struct task *task, struct txn_group *g, const struct kv_read *read,
                            const struct txn_scan_spec *spec, hlc_time limit,
                            struct txn_result *result, struct err *err)
{
    struct cleared cleared = {0};
    while (g->locks.prepared_count) {
        struct lock_txn *builder = find_index_builder(g, spec->schema);
        struct lock_txn *writer = builder ? builder : find_open_writer(g, spec, read, limit);
        bool ended;
        hlc_time outcome_ts;
        if (!writer) {
            uint32_t looked = cleared.n;
            int code = look_at_spilled(task, g, read, spec, limit, &cleared, &writer, err);
            if (code || (!writer && looked == cleared.n))
                return code;
            if (!writer || !matters(g, read, limit, writer))
                continue;
            if (writer->settling)
                return txn_fail_restart(result, err);
        }
        if (is_above_validated(read, writer))
            return txn_fail_restart(result, err);

        bool may_miss =
            !builder && writer->prep_ts <= read->read_ts && may_miss_acknowledged(g, read, writer);
        int code = txn_wait_end(task, g, writer, read->deadline_ns, &ended, &outcome_ts, err);
        if (code)
            return code;
        if (!ended) {
            txn_result_elsewhere(g, result);
            return 0;
        }
        if (may_miss && outcome_ts > read->read_ts)
            return txn_fail_restart(result, err);
    }
    return 0;
}

static void init_columns(struct txn_scan *scan)
{
    const struct txn_scan_spec *spec = &scan->spec;
    scan->columns = arena_array(&scan->arena, int, spec->n_columns + 1u);
    scan->values = arena_array(&scan->arena, struct datum, spec->schema->n_columns);
    for (uint32_t c = 0; c < spec->n_columns; c++)
        scan->columns[c] = kv_schema_column(spec->schema, spec->column_ids[c]);
    scan->key_columns = arena_array(&scan->arena, uint32_t, spec->n_columns + 1u);
    scan->decoded.items = arena_array(&scan->arena, struct row_column, spec->n_columns + 1u);
}

static struct txn_scan *create_scan(const struct txn_scan_spec *spec)
{
    struct txn_scan *scan = mem_budget_zalloc(BUDGET_STATEMENTS, 1, sizeof *scan);
    arena_init(&scan->arena, mem_budget_for_arena(BUDGET_STATEMENTS));
    arena_init(&scan->row_arena, mem_budget_for_arena(BUDGET_STATEMENTS));
    scan->spec = *spec;
    scan->all_points = true;
    scan->lsm_rows =
        spec->rows_wanted && spec->rows_wanted < BATCH_ROWS ? spec->rows_wanted : BATCH_ROWS;
    for (uint32_t i = 0; i < spec->n_spans; i++)
        scan->all_points &= spec->spans[i].point;
    return scan;
}

static int fail_too_old(struct err *err)
{
    return err_set(err, ERR_SNAPSHOT_TOO_OLD, "snapshot too old");
}

bool txn_lacks_versions(const struct txn_group *g, storage_id table, hlc_time first, hlc_time last)
{
    return first < g->gap_end && !(g->kv->faults & TXN_FAULT_GAPS_UNCHECKED) &&
           txn_table_has_gap(g->group, table, first, last);
}

static bool is_too_old(const struct txn_group *g, const struct kv_read *read, storage_id table)
{
    if (txn_lacks_versions(g, table, read->read_ts, read->read_ts))
        return true;
    return read->read_ts < group_gc_threshold(g->group) &&
           read->read_ts < txn_table_gc_threshold(g->group, table);
}

int txn_check_read(struct task *task, struct txn_group *g, const struct kv_read *read,
                   storage_id table, struct txn_result *result, struct err *err)
{
    for (;;) {
        int code = txn_merge_clock(task, g, read->txn.gateway, read->read_ts, err);
        if (code)
            return code;
        if (!txn_is_serving(g, result))
            return 0;
        if (is_too_old(g, read, table))
            return fail_too_old(err);
        if (read->read_ts <= group_read_limit(g->group) ||
            (g->kv->faults & TXN_FAULT_STALE_LEASE_READ))
            return 0;
        uint64_t now = env_mono_ns(g->kv->env);
        if (read->deadline_ns && now >= read->deadline_ns)
            return err_set(err, ERR_QUERY_CANCELED, "canceling statement due to statement timeout");
        code = task_sleep(task, 2 * TXN_MS, err); /* until the next heartbeats are answered */
        if (code)
            return code;
    }
}

/* Own rows that are gone must not look as if they had never been written. */
static bool has_locks(const struct txn_group *g, const struct kv_read *read,
                      const struct kv_hold *hold)
{
    return txn_has_locks(g, &read->txn, hold->lock_epoch, hold->incarnation);
}

hlc_time txn_table_read_ts(const struct txn_group *g, hlc_time read_ts, storage_id storage)
{
    uint8_t made = 0;
    hlc_time young = read_ts < g->young ? txn_state_young(g->group, storage, &made) : 0;
    return made == TXN_MADE_FROZEN && young > read_ts ? young : read_ts;
}

/* Was the storage there when the snapshot was taken (transactions.md, S18)? Its first rows may
 * lie below every reading. *lsm NULL: to the snapshot, there are none. */
static int check_age(const struct txn_group *g, const struct kv_read *read,
                     const struct kv_schema *schema, hlc_time limit, struct lsm **lsm,
                     struct txn_result *result, struct err *err)
{
    uint8_t made = 0;
    if (read->read_ts >= g->young)
        return 0;
    hlc_time young = txn_state_young(g->group, schema->id, &made);
    if (young <= read->read_ts)
        return 0;
    if (young <= limit)
        return txn_fail_restart(result, err);
    if (schema->home != schema->id) {
        result->retry = KV_RETRY_SCHEMA;
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "index %llu is newer than the snapshot", (unsigned long long)schema->id);
    }
    if (made == TXN_MADE_REWRITTEN) {
        result->retry = read->isolation == KV_READ_COMMITTED ? KV_RETRY_STATEMENT : KV_RETRY_TXN;
        return err_set(err, ERR_SERIALIZATION_FAILURE,
                       "could not serialize access due to a concurrent change of the table");
    }
    *lsm = NULL;
    return 0;
}

/* The reading's own side tablet, and those of transactions committed at or below its timestamp. */
static void pin_sides(struct txn_scan *scan, struct txn_group *g, const struct kv_read *read)
{
    uint64_t bit = lock_spill_bit(scan->spec.schema->id, scan->spec.shard);
    uint32_t n = 0;
    list_each(struct lock_txn, t, &g->locks.spilled, spill_link) n++;
    scan->sides = arena_array(&scan->arena, struct side, 2 * n);
    list_each(struct lock_txn, t, &g->locks.spilled, spill_link)
    {
        bool seen = t->settling ? t->outcome_ts <= read->read_ts && !read->omits_committed
                                : read->has_writes && kv_txn_id_equal(&t->id, &read->txn);
        struct txn_spill_read what = {.read_seq = UINT32_MAX};
        struct txn_held held;
        if (!(t->spill_mask & bit) || !seen)
            continue;
        assert(!t->settling || t->outcome_ts); /* committed, or it would be read by nobody */
        if (!t->settling) {
            what = (struct txn_spill_read){read->read_seq, read->n_void, NULL};
            if (read->n_void)
                what.voided =
                    arena_memdup(&scan->arena, read->voided, read->n_void * sizeof *read->voided);
        } else if (txn_state_held(g->group, &t->id, &held)) {
            what.n_void = held.n_void;
            what.voided = txn_held_voided(&held, &scan->arena);
        }
        scan->n_sides += pin_spilled(g, t, &scan->spec, what, scan->sides + scan->n_sides);
    }
}

/* Returns the timestamp at which a transaction reads a tablet that it has loaded in bulk, or 0 for
 * any other tablet. The timestamps of bulk rows are derived from sequence numbers (see struct
 * txn_bulk), so this timestamp hides the loads that began after the read did. */
static hlc_time find_bulk_ts(const struct txn_group *g, const struct kv_read *read,
                             uint64_t storage)
{
    struct txn_bulk bulk;
    if (!txn_state_bulk(g->group, storage, &bulk) || !kv_txn_id_equal(&bulk.txn, &read->txn) ||
        bulk.has_versions)
        return 0;
    return 2 * (hlc_time)read->read_seq - 1;
}

/* No yield from here on: what was looked at is what is pinned. */
static void pin_rows(struct txn_scan *scan, struct txn_group *g, const struct kv_read *read,
                     struct lsm *lsm)
{
    if (read->has_writes)
        txn_scan_copy_own(scan, g, read);
    if (!list_is_empty(&g->locks.spilled))
        pin_sides(scan, g, read);
    if (scan->n_own || scan->n_sides)
        txn_inherit_reader_init(&scan->inherited, g, scan->spec.schema, scan->spec.shard);
    if (lsm && read->has_writes)
        scan->bulk_ts = find_bulk_ts(g, read, scan->spec.schema->id);
    if (lsm && read->has_writes && scan->spec.schema->unread_columns)
        scan->must_read_values = !txn_inherit_is_allowed(g, lsm);
    if (lsm && !read->omits_committed)
        scan->snapshot = lsm_snapshot_take(lsm);
}

/* Of the schema's columns, those that are handed out or tested. */
static const bool *list_wanted(struct txn_scan *scan)
{
    const struct txn_scan_spec *spec = &scan->spec;
    bool *wanted = arena_array(&scan->arena, bool, spec->schema->n_columns);
    for (uint32_t i = 0; i < (uint32_t)spec->n_columns + spec->n_tests; i++) {
        int at = i < spec->n_columns
                     ? scan->columns[i]
                     : kv_schema_column(spec->schema, spec->tests[i - spec->n_columns].column_id);
        if (at >= 0)
            wanted[at] = true;
    }
    return wanted;
}

int txn_scan_open_tablet(struct task *task, struct txn_scan *scan, struct err *err)
{
    int code = lsm_scan_open(task, scan->snapshot, &scan->lsm_spec, &scan->lsm, err);
    lsm_snapshot_release(scan->snapshot);
    scan->snapshot = NULL;
    txn_inherit_reader_follow(&scan->inherited, scan->lsm);
    return code;
}

static int open_lsm(struct task *task, struct txn_scan *scan, const struct kv_read *read,
                    hlc_time limit, struct err *err)
{
    const struct txn_scan_spec *spec = &scan->spec;
    bool has_own = scan->n_own > 0 || scan->n_sides > 0;
    scan->is_overlaid = has_own && txn_scan_may_overlay(scan);
    bool merged = has_own && !scan->is_overlaid;
    if (merged || scan->n_sides)
        init_columns(scan);
    const bool *wanted = scan->inherited.wanted =
        merged || scan->n_sides ? list_wanted(scan) : NULL;
    for (uint32_t i = 0; i < scan->n_sides; i++) {
        int code = open_side(task, &scan->sides[i], spec, wanted, err);
        if (code)
            return code;
    }
    scan->lsm_spec = (struct lsm_scan_spec){
        .schema = spec->schema,
        .column_ids = spec->column_ids,
        .n_columns = spec->n_columns,
        .n_tests = spec->n_tests,
        .tests = spec->tests,
        .spans = spec->spans,
        .n_spans = spec->n_spans,
        .with_key = spec->with_key || merged,
        .with_span = spec->with_span || merged,
        .reverse = spec->reverse,
        .may_cut = !has_own,
        .ts = scan->bulk_ts ? scan->bulk_ts : read->read_ts,
        .uncertain_limit = limit > read->read_ts && !scan->bulk_ts ? limit : 0,
        .unread_columns = scan->must_read_values ? 0 : spec->schema->unread_columns,
        .may_pause = true,
        .keeps_snapshot = has_own,
        .waits_for_memory = spec->schema->id >= PLACE_SYSTEM_STORAGES, /* DROP must work. */
        .peer_count = spec->peer_count,
        .granted_bytes = spec->granted_bytes,
    };
    if (!scan->snapshot)
        return 0;
    if (scan->is_overlaid)
        return txn_scan_open_overlay(task, scan, err);
    return txn_scan_open_tablet(task, scan, err);
}

/* R2, V2 */
static int note_reading(struct txn_group *g, const struct kv_read *read,
                        const struct txn_scan_spec *spec, struct txn_result *result,
                        struct err *err)
{
    if (spec->n_spans)
        txn_group_note_read(g, read->read_ts);
    if (read->isolation != KV_SERIALIZABLE)
        return 0;
    struct txn_touch touch = {&read->txn, read->read_ts, spec->schema->id, spec->spans,
                              spec->n_spans};
    return txn_take_predicate_locks(g, &touch, result, err);
}

/* Raises the limit above the row versions that a snapshot must not pass over although it needs no
 * ordinary read restarts (R12, V11). */
static hlc_time include_hidden(const struct txn_group *g, const struct kv_read *read,
                               hlc_time limit)
{
    hlc_time untracked = txn_serial_untracked_limit(g, read);
    if (g->future_ts > limit && kv_read_is_opened(read, KV_EVERY_GROUP))
        limit = g->future_ts;
    return untracked > limit ? untracked : limit;
}

/* R30. Returns whether a version that would restart the read may have been dropped. The snapshot of
 * a whole transaction is final (R16), even in a group that is newer than it. */
static bool may_miss_restart(const struct txn_group *g, const struct kv_read *read,
                             storage_id table, hlc_time limit)
{
    if (read->isolation != KV_READ_COMMITTED)
        limit = include_hidden(g, read, read->read_ts);
    return txn_lacks_versions(g, table, read->read_ts, limit);
}

/* Opens a scan of committed rows alone. */
static int open_snapshot(struct task *task, const struct kv_read *read,
                         const struct txn_scan_spec *spec, struct lsm_snapshot *take_snapshot,
                         hlc_time limit, struct txn_scan **out, struct err *err)
{
    struct txn_scan *scan = create_scan(spec);
    scan->snapshot = take_snapshot;
    int code = open_lsm(task, scan, read, limit, err);
    if (code)
        txn_scan_close(scan);
    else
        *out = scan;
    return code;
}

static int open_on_own_core(struct task *task, struct txn_group *g, const struct kv_read *read,
                            const struct txn_scan_spec *spec, hlc_time limit, struct txn_scan **out,
                            struct txn_result *result, struct err *err)
{
    struct lsm *lsm = NULL;
    const struct kv_hold *hold = kv_read_hold(read, group_id(g->group));
    raft_term term = g->term;
    if (read->has_writes && !(g->kv->faults & TXN_FAULT_TRAIL_UNREAD))
        (void)txn_claim_await(task, g, &read->txn, read->read_seq);
    int code = txn_check_read(task, g, read, spec->schema->id, result, err);
    if (!code && g->grace != GRACE_OVER && (hold || read->isolation == KV_SERIALIZABLE))
        result->status = TXN_BUSY;
    if (!code && result->status == TXN_OK && hold && !has_locks(g, read, hold))
        return txn_fail_locks_lost(result, err);
    struct txn_use use = {.txn = &read->txn,
                          .deadline_ns = read->deadline_ns,
                          .storage = spec->schema->id,
                          .version = spec->schema->version,
                          .shard = spec->shard,
                          .mode = KV_ACCESS_SHARE};
    if (!code && result->status == TXN_OK)
        code = txn_check_schema(task, g, &use, &lsm, result, err);
    if (!code && result->status == TXN_OK && read->isolation == KV_SERIALIZABLE)
        code = admit_spans(task, g, spec, true, result, err);
    if (code || result->status != TXN_OK)
        return code;
    code = note_reading(g, read, spec, result, err);
    if (!code)
        code = txn_copy_add_conflicts(task, g, read, spec->schema->id, result, err);
    if (!code)
        code = wait_out_writers(task, g, read, spec, include_hidden(g, read, limit), result, err);
    if (!code && result->status == TXN_OK)
        code = admit_spans(task, g, spec, false, result, err);
    if (code || result->status != TXN_OK)
        return code;
    if (lsm && !(lsm = group_tablet(g->group, spec->schema->id, spec->shard)))
        return txn_fail_schema(spec->schema->id, result, err); /* dropped while it waited */
    if (hold && !has_locks(g, read, hold))
        return txn_fail_locks_lost(result, err);
    if (is_too_old(g, read, spec->schema->id))
        return fail_too_old(err); /* it moved on while somebody was waited for */
    if (txn_serial_misses_spilled(g, read, spec->schema->id, spec->shard))
        return txn_fail_restart(result, err);
    limit = include_hidden(g, read, raise_limit(g, read, limit));
    if (may_miss_restart(g, read, spec->schema->id, limit))
        return txn_fail_restart(result, err);

    struct kv_read effective = *read;
    effective.read_ts = txn_table_read_ts(g, read->read_ts, spec->schema->id);
    limit = limit > effective.read_ts ? limit : effective.read_ts;
    code = check_age(g, &effective, spec->schema, limit, &lsm, result, err);
    if (code)
        return code;
    assert(limit >= read->read_ts && !is_too_old(g, read, spec->schema->id)); /* R4, R5 */
    struct txn_scan *scan = create_scan(spec);
    pin_rows(scan, g, &effective, lsm);
    if (!txn_group_is_leading(g, term) || !txn_is_serving(g, result)) {
        if (result->status == TXN_OK)
            txn_result_elsewhere(g, result);
        txn_scan_close(scan);
        return 0;
    }
    code = open_lsm(task, scan, &effective, limit, err);
    if (code)
        txn_scan_close(scan);
    else
        *out = scan;
    return code;
}

static void sample_reads(struct txn_group *g, const struct txn_scan_spec *spec)
{
    for (const struct kv_span *span = spec->spans; span < spec->spans + spec->n_spans; span++)
        key_load_note(&g->load, (struct key_use){spec->schema->id, spec->shard, false,
                                                 span->start_len, span->start});
}

/* Acts as txn_shared_pin if the group owns the spans all the while. */
static struct lsm_snapshot *pin_owned(struct task *task, struct txn_group *g,
                                      const struct kv_read *read, const struct txn_scan_spec *spec)
{
    hlc_time adopted_ts = g->ranges.adopted_ts;
    if (find_foreign_span(g, spec) || may_miss_adopted(g, read))
        return NULL;

    struct lsm_snapshot *snapshot = txn_shared_pin(task, g, read, spec);
    if (!find_foreign_span(g, spec) && g->ranges.adopted_ts == adopted_ts)
        return snapshot;
    lsm_snapshot_release(snapshot);
    return NULL;
}

int txn_scan_open(struct task *task, struct txn_group *g, const struct kv_read *read,
                  const struct txn_scan_spec *spec, struct txn_scan **out,
                  struct txn_result *result, struct err *err)
{
    bool certain = kv_read_is_opened(read, group_id(g->group)), is_here = txn_group_is_here(g);
    hlc_time limit =
        certain || read->uncertain_limit < read->read_ts ? read->read_ts : read->uncertain_limit;
    struct lsm_snapshot *shared = is_here ? NULL : pin_owned(task, g, read, spec);
    result->status = is_here || shared ? TXN_OK : TXN_BUSY;
    result->retry = KV_RETRY_NONE;
    int code = is_here  ? open_on_own_core(task, g, read, spec, limit, out, result, err)
               : shared ? open_snapshot(task, read, spec, shared, limit, out, err)
                        : 0;
    if (key_load_is_wanted(&g->load) && result->status == TXN_OK)
        sample_reads(g, spec);
    if (!code && result->status == TXN_OK)
        kv_clock_cover_read(task, g, read->read_ts);
    return code;
}

int txn_scan_open_closed(struct task *task, struct txn_group *g, const struct kv_read *read,
                         const struct txn_scan_spec *spec, struct txn_scan **out, struct err *err)
{
    hlc_time limit;
    if (!txn_follower_can_read(g, read, spec->schema, spec->shard, &limit))
        return 0;
    struct lsm *lsm = group_tablet(g->group, spec->schema->id, spec->shard);
    /* Files that are ahead of the state store may lack keys that it still shows as owned. */
    if (lsm_flushed(lsm) > group_applied(g->group) || find_foreign_span(g, spec) ||
        may_miss_adopted(g, read))
        return 0;
    return open_snapshot(task, read, spec, lsm_snapshot_take(lsm), limit, out, err);
}

bool txn_scan_may_split(const struct txn_scan *scan)
{
    return scan->lsm && (!scan->n_own || scan->is_overlaid) && !scan->is_partial &&
           !scan->n_sides && !scan->all_points;
}

int txn_scan_open_part(struct task *task, const struct txn_scan *whole,
                       const struct txn_scan_spec *spec, struct txn_scan **out, struct err *err)
{
    struct txn_scan *scan = create_scan(spec);
    scan->lsm_spec = whole->lsm_spec;
    scan->lsm_spec.spans = spec->spans;
    scan->lsm_spec.n_spans = spec->n_spans;
    scan->lsm_spec.tests = spec->tests;
    scan->lsm_spec.n_tests = spec->n_tests;
    scan->snapshot = lsm_scan_snapshot(whole->lsm);
    int code = txn_scan_open_tablet(task, scan, err);
    if (code)
        txn_scan_close(scan);
    else
        *out = scan;
    return code;
}

struct lsm_scan *txn_scan_tablet(const struct txn_scan *scan)
{
    return scan ? scan->lsm : NULL;
}

void txn_scan_close(struct txn_scan *scan)
{
    if (scan->lsm)
        lsm_scan_close(scan->lsm);
    for (uint32_t i = 0; i < scan->n_sides; i++)
        close_side(&scan->sides[i]);
    lsm_snapshot_release(scan->snapshot);
    txn_inherit_reader_done(&scan->inherited);
    batch_destroy(scan->pending);
    buf_done(&scan->window_start);
    buf_done(&scan->window_end);
    arena_done(&scan->row_arena);
    arena_done(&scan->arena);
    mem_budget_free(BUDGET_STATEMENTS, scan);
}

bool txn_scan_is_partial(const struct txn_scan *scan)
{
    return scan->is_partial;
}

void txn_scan_stats_add(const struct txn_scan *scan, struct kv_scan_stats *to)
{
    if (scan->lsm)
        lsm_scan_stats_add(scan->lsm, to);
    if (scan->earlier_stats)
        txn_scan_add_earlier_stats(scan, to);
    to->rows_out += scan->own_rows_out;
    to->tablets++;
}

/* ---- rows ----------------------------------------------------------------------------------- */

static int next_lsm_batch(struct task *task, struct txn_scan *scan, uint32_t rows_max,
                          struct batch **out, enum kv_retry *retry, struct err *err)
{
    *out = NULL;
    if (!scan->lsm)
        return 0;
    int code = lsm_scan_next(task, scan->lsm, rows_max, NULL, out, err);
    if (!code && scan->lsm_spec.uncertain_limit && lsm_scan_uncertain(scan->lsm)) {
        batch_destroy(*out);
        *out = NULL;
        struct txn_result result;
        code = txn_fail_restart(&result, err);
        *retry = result.retry;
    }
    return code;
}

struct merging {
    struct task *task;
    struct txn_scan *scan;
    struct batch *out;
    uint32_t n;
};

/* Columns of the tablet's batches: the spec's, then the key, then the span. */
static void end_row(struct merging *m, const uint8_t *key, uint32_t key_len, uint32_t span)
{
    const struct txn_scan_spec *spec = &m->scan->spec;
    struct vec *extra = &m->out->cols[spec->n_columns];
    assert(m->n < BATCH_ROWS);
    if (spec->with_key)
        ((struct bytes_view *)extra++->data)[m->n] = view_copy(m->out->arena, key, key_len);
    if (spec->with_span)
        ((uint32_t *)extra->data)[m->n] = span;
    m->n++;
}

/* Which of them row_decode fills. */
static void aim_decoding(struct txn_scan *scan, struct batch *out)
{
    const struct kv_schema *schema = scan->spec.schema;
    scan->decoded.n = scan->n_key_columns = 0;
    for (uint32_t c = 0; c < scan->spec.n_columns; c++) {
        const struct kv_column *column = &schema->columns[scan->columns[c]];
        if (kv_schema_is_key(schema, (uint32_t)scan->columns[c]))
            scan->key_columns[scan->n_key_columns++] = c;
        else
            scan->decoded.items[scan->decoded.n++] = (struct row_column){
                .id = column->id, .to = &out->cols[c], .absent = &column->absent};
    }
    row_columns_sort(&scan->decoded);
}

static bool decode_own_row(struct merging *m, const struct own_row *own)
{
    struct txn_scan *scan = m->scan;
    const struct kv_schema *schema = scan->spec.schema;
    struct arena *arena = m->out->arena;
    const uint8_t *key = own->key;
    for (uint32_t i = 0; scan->n_key_columns && i < schema->n_key; i++) {
        struct key_part part = kv_schema_key_part(schema, i);
        if (!key_decode(&key, own->key + own->key_len, &part, &scan->values[schema->key[i].column],
                        &scan->row_arena))
            return false;
    }
    for (uint32_t i = 0; i < scan->n_key_columns; i++) {
        uint32_t c = scan->key_columns[i];
        vec_put(&m->out->cols[c], m->n, &scan->values[scan->columns[c]], arena);
    }
    if (scan->decoded.n && !row_decode(&scan->decoded, m->n, own->data, own->len, arena))
        return false;
    for (uint32_t i = 0; i < scan->decoded.n; i++) {
        const struct vec *v = scan->decoded.items[i].to;
        struct bytes_view *views = v->data;
        if (v->kind == PHYS_BYTES && views[m->n].len > VIEW_INLINE)
            views[m->n] = view_copy_slowly(m->task, arena, views[m->n].ptr, views[m->n].len);
    }
    task_tick(m->task, scan->decoded.n ? schema->n_columns / 8u : 0);
    return true;
}

static int put_own_row(struct merging *m, struct own_row *own, struct err *err)
{
    struct txn_scan *scan = m->scan;
    const struct txn_scan_spec *spec = &scan->spec;
    if (own->deleted)
        return 0;
    if (row_inherits(own->data, own->len) &&
        txn_inherit_expand(m->task, &scan->inherited, own->key, own->key_len, &own->data, &own->len,
                           err))
        return err->code;
    if (scan->row_arena.total_bytes)
        arena_reset(&scan->row_arena);
    bool ok = !spec->n_tests ||
              kv_schema_row_decode(spec->schema, own->key, own->key_len, own->data, own->len,
                                   scan->values, &scan->row_arena);
    if (ok && spec->n_tests &&
        !kv_schema_tests_pass(spec->schema, spec->tests, spec->n_tests, scan->values))
        return 0;
    if (!ok || !decode_own_row(m, own))
        return err_set(err, ERR_INTERNAL_ERROR,
                       "provisional row of physical table %llu is malformed",
                       (unsigned long long)spec->schema->id);
    end_row(m, own->key, own->key_len, own->span);
    scan->own_rows_out++;
    return 0;
}

/* Its columns are decoded when the first row of a batch is not hidden. */
static void put_lsm_row(struct merging *m, uint32_t row)
{
    uint32_t n = m->scan->spec.n_columns;
    struct batch *from = m->scan->pending;
    for (uint32_t c = 0; c < n; c++) {
        vec_flatten(&from->cols[c], from->sel, from->n_sel, from->arena);
        struct datum value = vec_datum(&from->cols[c], row);
        vec_put_slowly(m->task, &m->out->cols[c], m->n, &value, m->out->arena);
    }
    const struct bytes_view *key = (const struct bytes_view *)from->cols[n].data + row;
    end_row(m, view_data(key), key->len, ((const uint32_t *)from->cols[n + 1].data)[row]);
}

static struct batch *make_output(const struct txn_scan *scan, uint32_t rows)
{
    const struct txn_scan_spec *spec = &scan->spec;
    struct batch *out =
        batch_create((uint32_t)spec->n_columns + spec->with_key + spec->with_span, NULL);
    uint32_t c = 0;
    for (; c < spec->n_columns; c++) {
        const struct kv_column *column = &spec->schema->columns[scan->columns[c]];
        vec_alloc(&out->cols[c], column->kind, rows, out->arena);
        out->cols[c].dec_scale = column->dec_scale;
    }
    if (spec->with_key)
        vec_alloc(&out->cols[c++], PHYS_BYTES, rows, out->arena);
    if (spec->with_span)
        vec_alloc(&out->cols[c++], PHYS_INT32, rows, out->arena);
    return out;
}

/* Where the own row stands against the tablet's: <0 before, 0 the same key, >0 behind. */
static int compare_rows(const struct txn_scan *scan, const struct own_row *own, uint32_t row)
{
    const struct vec *extras = scan->pending->cols + scan->spec.n_columns;
    const struct bytes_view *key = (const struct bytes_view *)extras[0].data + row;
    uint32_t span = ((const uint32_t *)extras[1].data)[row];
    if (own->span != span)
        return (own->span < span) != (scan->spec.reverse && !scan->all_points) ? -1 : 1;
    int cmp = key_compare(own->key, own->key_len, view_data(key), key->len);
    return scan->spec.reverse ? -cmp : cmp;
}

/* The order of the rows handed out. */
static int compare_own(const struct txn_scan *scan, const struct own_row *a,
                       const struct own_row *b)
{
    bool backward = scan->spec.reverse;
    if (a->span != b->span)
        return (a->span < b->span) != (backward && !scan->all_points) ? -1 : 1;
    int cmp = key_compare(a->key, a->key_len, b->key, b->key_len);
    return backward ? -cmp : cmp;
}

int txn_scan_peek_own(struct task *task, struct txn_scan *scan, struct own_row *best, int *from,
                      struct err *err)
{
    *from = FROM_NOWHERE;
    if (scan->at_own < scan->n_own) {
        *best = scan->own[scan->at_own];
        *from = FROM_LOCKS;
    }
    for (uint32_t i = 0; i < scan->n_sides; i++) {
        const struct txn_spill_found *found;
        int code, cmp = 0;
        while (!(code = txn_spill_scan_at(task, scan->sides[i].scan, &found, err)) && found) {
            struct own_row row = {.key = found->key,
                                  .key_len = found->key_len,
                                  .data = found->data,
                                  .len = found->data_len,
                                  .span = found->span,
                                  .deleted = found->op == LOCK_OP_DELETE};
            cmp = *from == FROM_NOWHERE ? -1 : compare_own(scan, &row, best);
            if (cmp < 0) {
                *best = row;
                *from = (int)i;
            }
            if (cmp)
                break;
            txn_spill_scan_next(scan->sides[i].scan);
        }
        if (code)
            return code;
    }
    return 0;
}

static int fill_merged(struct task *task, struct merging *m, uint32_t rows, enum kv_retry *retry,
                       struct err *err)
{
    struct txn_scan *scan = m->scan;
    uint64_t bytes_max = m->out->arena->total_bytes + scan_memory_allowance(scan->spec.peer_count);
    while (m->n < rows && m->out->arena->total_bytes < bytes_max) {
        if (!scan->pending) {
            int code = next_lsm_batch(task, scan, scan->lsm_rows, &scan->pending, retry, err);
            if (code)
                return code;
            scan->lsm_rows = scan->lsm_rows < BATCH_ROWS / 4 ? 4 * scan->lsm_rows : BATCH_ROWS;
            scan->pending_at = 0;
            for (uint32_t c = scan->spec.n_columns; scan->pending && c < scan->pending->n_cols; c++)
                vec_flatten(&scan->pending->cols[c], scan->pending->sel, scan->pending->n_sel,
                            scan->pending->arena);
        }
        struct own_row own = {0};
        task_tick(task, 8); /* rows that fail the tests fill no batch */
        int from, code = txn_scan_peek_own(task, scan, &own, &from, err);
        if (code || (from == FROM_NOWHERE && !scan->pending))
            return code;
        uint32_t row = scan->pending ? batch_row(scan->pending, scan->pending_at) : 0;
        int cmp = from == FROM_NOWHERE ? 1 : !scan->pending ? -1 : compare_rows(scan, &own, row);
        if (cmp > 0)
            put_lsm_row(m, row);
        if (cmp >= 0 && ++scan->pending_at == batch_count(scan->pending)) {
            batch_destroy(scan->pending);
            scan->pending = NULL;
        }
        if (cmp <= 0 && (code = put_own_row(m, &own, err)))
            return code;
        if (cmp <= 0)
            txn_scan_pass_own(scan, from);
    }
    return 0;
}

int txn_scan_next(struct task *task, struct txn_scan *scan, uint32_t rows_max, struct batch **out,
                  enum kv_retry *retry, struct err *err)
{
    *retry = KV_RETRY_NONE;
    while (scan->has_next_window) {
        int code = next_lsm_batch(task, scan, rows_max, out, retry, err);
        if (code || *out || (code = txn_scan_open_overlay(task, scan, err)))
            return code;
    }
    if (scan->is_overlaid || (!scan->n_own && !scan->n_sides))
        return next_lsm_batch(task, scan, rows_max, out, retry, err);
    uint32_t rows = rows_max < BATCH_ROWS ? rows_max : BATCH_ROWS;
    if (scan->all_points && scan->spec.n_spans && scan->spec.n_spans < rows)
        rows = scan->spec.n_spans; /* the output is cleared for so many */
    struct merging m = {.task = task, .scan = scan, .out = make_output(scan, rows)};
    aim_decoding(scan, m.out);
    int code = fill_merged(task, &m, rows, retry, err);
    if (code || !m.n) {
        batch_destroy(m.out);
        *out = NULL;
        return code;
    }
    m.out->n_rows = m.n;
    for (uint32_t c = 0; c < m.out->n_cols; c++)
        m.out->cols[c].n = m.n;
    scan_memory_charge_batch(m.out);
    *out = m.out;
    return 0;
}
