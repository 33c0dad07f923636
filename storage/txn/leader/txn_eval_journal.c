/* txn_eval_journal.c: serves the readers of a group's change journal (journal.md, J4 to J7). */
#include "base/cluster_version.h"
#include "base/encoding/row.h"
#include "storage/lsm/lsm_count.h"
#include "storage/txn/entry/txn_journal.h"
#include "storage/txn/entry/txn_ledger.h"
#include "storage/txn/group/txn_prepared_set.h"
#include "storage/txn/leader/txn_eval_ledger.h"
#include "storage/txn/leader/txn_leader.h"

enum { SCAN_ROWS = 256, ROW_WORK_UNITS = 2, PINS_PER_ENTRY = 1024 };

/* A walk over the change sets after a key, which either copies them or subtracts them. */
struct walk {
    struct txn_group *g;
    struct txn_journal journal; /* The state at the moment of closing. */
    hlc_time closed_ts;
    uint8_t after[1 + KV_JOURNAL_KEY_BYTES + 1]; /* The lowest row name above that key. */
    struct buf *page;                            /* It is NULL for a walk that subtracts. */
    uint32_t scope, page_bytes;
    uint64_t size, count;
    bool has_ledgers; /* Otherwise every change set counts for every scope. */
    bool is_done, is_cut;
};

/* J4. Later commits of this leader are above its clock, and those of its successors above the read
 * limit. */
hlc_time txn_eval_journal_passed_ts(const struct txn_group *g)
{
    hlc_time now = hlc_now(g->kv->hlc), limit = group_read_limit(g->group);
    return now < limit ? now : limit;
}

/* A transaction that is moving its spilled rows has filed its change set already. */
hlc_time txn_eval_journal_closed_ts(const struct txn_group *g)
{
    hlc_time ts = txn_eval_journal_passed_ts(g);
    for (size_t i = 0; g->locks.prepared_count && i < g->locks.txns.entry_count; i++) {
        const struct lock_txn *txn = g->locks.txns.entries[i].value;
        if (txn && txn->has_change_set && txn->phase != LOCK_ACTIVE && !txn->settling &&
            txn->prep_ts <= ts)
            ts = txn->prep_ts - 1;
    }
    return ts;
}

static int fail_trimmed(struct err *err)
{
    return err_set(err, ERR_SNAPSHOT_TOO_OLD,
                   "the requested changes have been removed from the change journal");
}

static int fail_malformed(struct err *err)
{
    return err_set(err, ERR_PROTOCOL_VIOLATION, "request for the change journal is malformed");
}

static void copy_change_set(struct walk *w, const struct bytes_view *name,
                            const struct bytes_view *set)
{
    const uint8_t *key = view_data(name) + 1;
    w->is_done = load_be64(key) > w->closed_ts;
    if (w->is_done)
        return;
    buf_put(w->page, key, KV_JOURNAL_KEY_BYTES);
    bool is_wanted = load_le32(view_data(set)) == w->scope;
    buf_put_sized(w->page, view_data(set), is_wanted ? set->len : TXN_CHANGE_SET_HEAD_BYTES + 1);
    if (!is_wanted)
        w->page->data[w->page->len - 1] = 0;
    w->is_done = w->is_cut = w->page->len >= w->page_bytes;
}

static bool is_in_totals(const struct walk *w, const struct batch *batch, uint32_t row)
{
    /* Others were filed meanwhile. */
    uint64_t ordinal = (uint64_t)vec_datum(&batch->cols[0], row).u.i64;
    if (ordinal > w->journal.count + w->journal.own_count)
        return false;
    if (!w->has_ledgers)
        return true;

    struct datum bytes = vec_datum(&batch->cols[2], row);
    struct txn_change_set set;
    return txn_change_set_decode(view_data(&bytes.u.bytes), bytes.u.bytes.len, &set) &&
           txn_change_set_counts_for(&set, w->scope);
}

static void visit_batch(struct walk *w, struct batch *batch)
{
    for (uint32_t c = 0; c < batch->n_cols; c++)
        vec_flatten(&batch->cols[c], batch->sel, batch->n_sel, batch->arena);
    for (uint32_t i = 0; i < batch_count(batch) && !w->is_done; i++) {
        struct datum first = vec_datum(&batch->cols[0], batch_row(batch, i));
        struct datum second = vec_datum(&batch->cols[1], batch_row(batch, i));
        if (w->page) {
            copy_change_set(w, &first.u.bytes, &second.u.bytes);
        } else if (is_in_totals(w, batch, batch_row(batch, i))) {
            w->size -= (uint64_t)second.u.i64;
            w->count--;
        }
    }
}

static int walk_segment(struct task *task, struct walk *w, struct lsm *lsm, struct err *err)
{
    static const uint32_t copied[] = {SEGMENT_NAME, SEGMENT_DATA};
    static const uint32_t subtracted[] = {SEGMENT_ORDINAL, SEGMENT_SIZE, SEGMENT_DATA};
    struct buf start = {0}, end = {0};
    struct arena arena;
    arena_init(&arena, NULL);
    txn_segment_key(&start, w->after, sizeof w->after);
    txn_segment_key(&end, "T", 1);
    struct kv_span span = {start.data, end.data, (uint32_t)start.len, (uint32_t)end.len};
    struct lsm_scan_spec spec = {.schema = kv_schema_copy(lsm_schema(lsm), &arena),
                                 .column_ids = w->page ? copied : subtracted,
                                 .n_columns = w->has_ledgers ? 3 : 2,
                                 .spans = &span,
                                 .n_spans = 1,
                                 .ts = HLC_MAX};
    struct lsm_snapshot *snapshot = lsm_snapshot_take(lsm);
    struct lsm_scan *scan = NULL;
    int code = lsm_scan_open(task, snapshot, &spec, &scan, err);
    while (!code && !w->is_done) {
        struct batch *batch = NULL;
        code = lsm_scan_next(task, scan, SCAN_ROWS, NULL, &batch, err);
        if (code || !batch)
            break;
        visit_batch(w, batch);
        task_tick(task, batch->n_rows * ROW_WORK_UNITS);
        batch_destroy(batch);
    }
    if (scan)
        lsm_scan_close(scan);
    lsm_snapshot_release(snapshot);
    arena_done(&arena);
    buf_done(&start);
    buf_done(&end);
    return code;
}

static int walk_segments(struct task *task, struct walk *w, struct err *err)
{
    const struct group *group = w->g->group;
    hlc_time from = load_be64(w->after + 1);
    if (from > w->journal.newest_ts)
        return 0;
    struct txn_segment segment = txn_segment_at(group, from);
    segment.number -= segment.number > 0;
    while (!w->is_done && txn_segment_next(group, &segment)) {
        struct lsm *lsm = group_tablet(group, txn_segment_storage(group, segment.number), 0);
        if (bug_if(!lsm && w->g->leading, err) || (lsm && walk_segment(task, w, lsm, err)))
            return err->code;
    }
    return from < txn_journal_get(group).floor ? fail_trimmed(err) : 0;
}

static int read_page(struct task *task, struct walk *w, struct buf_reader in, struct buf *out,
                     struct err *err)
{
    const uint8_t *key = buf_take(&in, KV_JOURNAL_KEY_BYTES);
    buf_take_le32(&in); /* The walk has the scope already. */
    w->page_bytes = buf_take_le32(&in);
    w->page = out;
    if (in.bad || !key)
        return fail_malformed(err);
    memcpy(w->after + 1, key, KV_JOURNAL_KEY_BYTES);
    size_t flag_at = out->len;
    buf_put_u8(out, 0);
    int code = walk_segments(task, w, err);
    out->data[flag_at] = w->is_cut;
    return code;
}

static int read_total(struct task *task, struct walk *w, struct buf_reader in, struct buf *out,
                      struct err *err)
{
    hlc_time ts = buf_take_le64(&in);
    if (w->closed_ts < ts)
        return 0;

    struct txn_ledger ledger = txn_ledger_get_own(w->g->group, w->scope);
    txn_journal_key_after(w->after + 1, ts);
    w->has_ledgers = txn_ledger_has_own(w->g->group);
    w->size = w->journal.size + ledger.size;
    w->count = w->journal.count + ledger.count;
    int code = walk_segments(task, w, err);
    buf_put_le64(out, w->size);
    buf_put_le64(out, w->count);
    return code;
}

/* J6. A commit in several groups is acknowledged before this leader learns its timestamp. */
static hlc_time find_last_commit(const struct txn_group *g)
{
    for (size_t i = 0; g->locks.prepared_count && i < g->locks.txns.entry_count; i++) {
        const struct lock_txn *txn = g->locks.txns.entries[i].value;
        if (txn && txn->phase != LOCK_ACTIVE && !txn->one_group && !txn->is_released)
            return HLC_MAX;
    }
    return g->newest_ts > g->start_clock ? g->newest_ts : g->start_clock;
}

static bool has_unfiled_change_set(const struct txn_group *g)
{
    for (size_t i = 0; g->locks.prepared_count && i < g->locks.txns.entry_count; i++) {
        const struct lock_txn *txn = g->locks.txns.entries[i].value;
        if (txn && txn->has_change_set && txn->phase != LOCK_ACTIVE)
            return true;
    }
    return false;
}

static int read_chunk(struct task *task, const struct group *group, struct buf_reader in,
                      struct buf *out, struct err *err)
{
    struct lsm *lsm = group_tablet(group, txn_segment_storage(group, buf_take_le32(&in)), 0);
    struct lsm_version_info info;
    struct buf key = {0}, row = {0};
    struct datum data;
    if (!lsm)
        return fail_trimmed(err);
    txn_segment_key(&key, in.at, buf_reader_left(&in));
    int code = lsm_get(task, lsm, key.data, (uint32_t)key.len, HLC_MAX, &info, &row, err);
    if (!code && info.found && row_find(row.data, row.len, SEGMENT_DATA, &data) == 1)
        buf_put(out, view_data(&data.u.bytes), data.u.bytes.len);
    else if (!code)
        code = fail_trimmed(err);
    buf_done(&key);
    buf_done(&row);
    return code;
}

/* A transaction that has lost its locks here can never commit here (J2). */
static void list_abandoned_pins(const struct txn_group *g, struct buf *command)
{
    struct group_state_iter it;
    struct group_state_item pin;
    struct kv_txn_id id;
    group_state_seek(g->group, &it, "W", 1, NULL, 0);
    for (uint32_t count = 0; count < PINS_PER_ENTRY && group_state_next(&it, &pin);) {
        if (!txn_key_read(pin.key, TXN_KEY_MAX, &id) || lock_table_txn(&g->locks, &id) ||
            txn_is_kept(g, &id))
            continue;
        txn_item_put(command, &(struct txn_item){.key = pin.key, .key_len = (uint32_t)pin.key_len});
        count++;
    }
}

static int trim(struct task *task, struct txn_group *g, hlc_time floor, struct txn_result *result,
                struct err *err)
{
    struct txn_command head = {.kind = TXN_TRIM, .flags = TXN_FREES, .ts = floor};
    struct buf command = {0};
    struct txn_answer answer;
    uint64_t bytes = 0;
    txn_command_begin(&command, &head, NULL);
    list_abandoned_pins(g, &command);
    bool is_due = command.len > TXN_COMMAND_HEADER;
    for (struct txn_segment segment = {0}; !is_due && txn_segment_next(g->group, &segment);)
        is_due = !txn_segment_is_needed(g->group, &segment, floor);
    int code = is_due ? txn_group_propose(task, g, &command, &result->status, &answer, err) : 0;
    buf_done(&command);
    if (result->status == TXN_UNSURE)
        result->status = TXN_BUSY; /* The request can be repeated. */
    for (struct txn_segment segment = {0}; txn_segment_next(g->group, &segment);)
        bytes += segment.bytes;
    buf_put_le64(&result->body, bytes);
    return code;
}

/* J13. The timestamp is chosen like that of a commit, so it also covers earlier leaders. */
static int enlist(struct task *task, struct txn_group *g, uint64_t id, struct txn_result *result,
                  struct err *err)
{
    if (group_id(g->group) != PLACE_SYSTEM_GROUP || !id || id > TXN_GROUP_ID_MAX)
        return fail_malformed(err);

    int code = 0;
    if (!txn_journal_is_enlisted(txn_journal_get_list(g->group), (uint32_t)id)) {
        struct txn_command head = {.kind = TXN_ENLIST,
                                   .flags = TXN_FREES,
                                   .session = store_group_count(g->kv->store),
                                   .epoch = (uint32_t)id};
        struct buf command = {0};
        struct txn_answer answer;
        txn_command_begin(&command, &head, NULL);
        code = txn_group_propose(task, g, &command, &result->status, &answer, err);
        buf_done(&command);
    }

    if (result->status == TXN_UNSURE)
        result->status = TXN_BUSY; /* The request can be repeated. */
    if (!code && result->status == TXN_OK && g->leading)
        buf_put_le64(&result->body, txn_group_choose_ts(g));
    return code;
}

static uint32_t find_scope(uint8_t request, struct buf_reader in)
{
    if (request != JOURNAL_READ && request != JOURNAL_TOTAL)
        return 0;
    buf_take(&in, request == JOURNAL_READ ? KV_JOURNAL_KEY_BYTES : sizeof(hlc_time));
    return buf_reader_left(&in) ? buf_take_le32(&in) : 0;
}

/* The lists are as new as the closed timestamp (J13). Every node that can be in a cluster with
 * ledgers reads them, even if it has not learned of the cluster version yet. */
static void put_head(const struct walk *w, uint8_t request, bool with_list, struct buf *out)
{
    const struct group *group = w->g->group;
    struct buf ledgers = {0};
    if (request <= JOURNAL_LAST_COMMIT)
        txn_ledger_collect(group, LEDGER_LISTED,
                           request == JOURNAL_LAST_COMMIT ? NULL : &(uint32_t){0}, &ledgers);
    if (w->scope)
        txn_ledger_collect(group, LEDGER_LISTED, &w->scope, &ledgers);

    buf_put_le64(out, w->closed_ts);
    buf_put_le64(out, request == JOURNAL_READ ? w->journal.newest_ts : w->journal.shared_ts);
    buf_put_le32(out, store_group_count(w->g->kv->store) | (ledgers.len ? JOURNAL_HAS_LEDGERS : 0));
    if (with_list) {
        struct buf_reader list = txn_journal_get_list(group);
        buf_put_sized(out, list.at, buf_reader_left(&list));
    }
    if (ledgers.len)
        buf_put_sized(out, ledgers.data, ledgers.len);
    buf_done(&ledgers);
}

static void put_last_commit(const struct txn_group *g, storage_id storage, struct buf *out)
{
    buf_put_le64(out, find_last_commit(g));
    bool has_ledgers = txn_ledger_has_own(g->group);

    /* A change set of a database's ledger is no reason for all readers to need the group. */
    const struct lsm *table = group_tablet(g->group, storage, 0);
    buf_put_u8(out, !has_ledgers && has_unfiled_change_set(g));
    buf_put_le64(out, table ? lsm_count_newest_ts(table) : 0);
    txn_ledger_collect(g->group, LEDGER_OWN, NULL, out);
}

int txn_eval_journal(struct task *task, struct txn_group *g, const struct txn_call *call,
                     struct txn_result *result, struct err *err)
{
    struct buf_reader in = buf_reader_of(call->body, call->body_len);
    struct walk w = {g, txn_journal_get(g->group), txn_eval_journal_closed_ts(g), {'S'}};
    raft_term term = g->term;
    uint8_t first_byte = buf_take_u8(&in), request = first_byte % JOURNAL_WITH_LIST;
    int code = 0;
    if (!txn_is_serving(g, result)) /* The leader may have been paused before it closed (R5). */
        return 0;
    w.scope = find_scope(request, in);
    put_head(&w, request, first_byte & JOURNAL_WITH_LIST, &result->body);

    if (request == JOURNAL_READ && node_id_is_valid(call->txn.gateway)) {
        node_set_add(&g->journal_readers, call->txn.gateway);
        code = read_page(task, &w, in, &result->body, err);
    } else if (request == JOURNAL_CHUNK) {
        code = read_chunk(task, g->group, in, &result->body, err);
    } else if (request == JOURNAL_TOTAL) {
        code = read_total(task, &w, in, &result->body, err);
    } else if (request == JOURNAL_TRIM) {
        code = trim(task, g, buf_take_le64(&in), result, err);
    } else if (request == JOURNAL_LAST_COMMIT) {
        put_last_commit(g, buf_take_le64(&in), &result->body);
    } else if (request == JOURNAL_ENLIST) {
        code = enlist(task, g, buf_take_le64(&in), result, err);
    } else if (request == JOURNAL_PASS) {
        hlc_time ts = buf_take_le64(&in);
        if (txn_eval_journal_passed_ts(g) >= ts)
            buf_put_le64(&result->body, ts);
    } else if (request >= JOURNAL_OPEN && request <= JOURNAL_RETIRE) {
        code = txn_eval_ledger(task, g, request, in, result, err);
    } else {
        code = fail_malformed(err);
    }
    if (!code && !txn_group_is_leading(g, term)) /* Its tablets may have been replaced. */
        txn_result_elsewhere(g, result);
    return code;
}
