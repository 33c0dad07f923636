/* temp_rows.c: reads, writes and rollbacks of the rows of a temporary table. */
#include "storage/txn/group/temp_rows.h"

#include <assert.h>

#include "base/config/optimization.h"
#include "base/mem_budget.h"
#include "base/runtime/core.h"
#include "storage/kv_row.h"
#include "storage/kv_schema.h"
#include "storage/lsm/lsm_temp.h"
#include "storage/lsm/transfer/lsm_history.h"
#include "storage/txn/entry/row_size.h"

enum { SEQ_SHIFT = 16, RECENT_TAIL = 12, TICK_ROW = 3 };

/* ---- schema versions ---- */

struct temp_form {
    struct arena arena;
    struct temp_form *older;
    /* The sequence number at which the open transaction created this schema version, or 0 if an
     * earlier transaction did. */
    uint32_t seq;
    const struct kv_schema *schema;
    struct lsm *lsm; /* The tablet, or NULL until the first row is written. */
};

static void add_form(struct temp_rows *r, const struct kv_schema *schema, uint32_t seq,
                     struct lsm *take_lsm)
{
    struct arena arena;
    arena_init(&arena, r->account);
    struct temp_form *form = arena_new(&arena, struct temp_form);
    form->schema = kv_schema_copy(schema, &arena);
    form->arena = arena;
    form->older = r->form;
    form->seq = seq;
    form->lsm = take_lsm;
    r->form = form;
}

static void drop_form(struct temp_form **at)
{
    struct temp_form *form = *at;
    struct arena arena = form->arena;
    *at = form->older;
    if (form->lsm)
        lsm_drop(form->lsm);
    arena_done(&arena);
}

void temp_rows_init(struct temp_rows *r, struct lsm_node *node, const struct kv_schema *schema,
                    struct mem_account *account)
{
    *r = (struct temp_rows){.node = node, .account = account};
    add_form(r, schema, 0, NULL);
}

void temp_rows_done(struct temp_rows *r)
{
    while (r->form)
        drop_form(&r->form);
    buf_done(&r->recent);
    buf_done(&r->last_key);
}

/* ---- reading ---- */

storage_id temp_rows_home(const struct temp_rows *r)
{
    return r->form->schema->home;
}

struct lsm *temp_rows_tablet(const struct temp_rows *r)
{
    return r->form->lsm;
}

static hlc_time first_ts_of(const struct temp_rows *r, uint64_t seq)
{
    return r->base + (seq << SEQ_SHIFT);
}

hlc_time temp_rows_read_ts(const struct temp_rows *r, uint32_t read_seq)
{
    hlc_time ts = r->void_from ? r->void_from - 1 : r->last_ts;
    return r->base && first_ts_of(r, read_seq) <= ts ? first_ts_of(r, read_seq) - 1 : ts;
}

static bool is_beyond_all(const struct temp_rows *r, const struct bytes_view *key)
{
    return !r->first_ts ||
           key_compare(view_data(key), key->len, r->last_key.data, r->last_key.len) > 0;
}

int temp_rows_has(struct task *task, const struct temp_rows *r, const struct bytes_view *key,
                  bool *has, struct err *err)
{
    struct lsm_version_info info = {0};
    int code = is_beyond_all(r, key) ? 0
                                     : lsm_get(task, r->form->lsm, view_data(key), key->len,
                                               temp_rows_read_ts(r, UINT32_MAX), &info, NULL, err);
    *has = info.found && !info.deleted;
    return code;
}

int temp_rows_is_rewritten(struct task *task, const struct temp_rows *r,
                           const struct bytes_view *key, struct kv_seq_range period,
                           const struct buf *rolled_back, bool *is_rewritten, struct err *err)
{
    const struct kv_seq_range *ranges = (const struct kv_seq_range *)rolled_back->data;
    uint32_t range_count = (uint32_t)(rolled_back->len / sizeof *ranges);
    hlc_time then_ts = temp_rows_read_ts(r, period.from);
    *is_rewritten = false;

    for (hlc_time ts = temp_rows_read_ts(r, period.to); ts > then_ts && !*is_rewritten;) {
        struct lsm_version_info info;
        if (task_check(task, err) ||
            lsm_get(task, r->form->lsm, view_data(key), key->len, ts, &info, NULL, err))
            return err->code;
        if (!info.found || info.ts <= then_ts)
            break;

        uint32_t seq = (uint32_t)((info.ts - r->base) >> SEQ_SHIFT);
        *is_rewritten = !kv_read_is_void(ranges, range_count, seq);
        ts = first_ts_of(r, seq) - 1;
        task_tick(task, TICK_ROW);
    }
    return 0;
}

/* ---- overwriting rolled-back versions ---- */

/* Writes a version of the key at `ts` that restores the value, or the absence, that it had at
 * `then`. */
static int restore_version(struct task *task, struct temp_rows *r, const uint8_t *key,
                           uint32_t key_len, hlc_time then, hlc_time ts, struct err *err)
{
    struct lsm_version_info info;
    struct buf row = {.task = task};
    int code = lsm_get(task, r->form->lsm, key, key_len, then, &info, &row, err);
    if (!code) {
        struct lsm_write w = {.op = LSM_DELETE, .key = key, .key_len = key_len, .ts = ts};
        if (info.found && !info.deleted)
            w = (struct lsm_write){LSM_PUT, key, key_len, ts, row.data, (uint32_t)row.len};
        else
            r->deleted_ts = ts;
        lsm_temp_write(task, r->form->lsm, &w);
    }
    buf_done(&row);
    return code;
}

static int cover(struct task *task, struct temp_rows *r, const uint8_t *key, uint32_t key_len,
                 struct err *err)
{
    task_tick(task, 2 * TICK_ROW);
    if (task_check(task, err) || lsm_temp_wait_for_room(task, r->form->lsm, err))
        return err->code;
    return restore_version(task, r, key, key_len, r->void_from - 1, r->cover_ts, err);
}

static int cover_recent(struct task *task, struct temp_rows *r, struct err *err)
{
    while (r->recent.len) {
        const uint8_t *tail = r->recent.data + r->recent.len - RECENT_TAIL;
        uint32_t key_len = load_le32(tail);
        if (load_le64(tail + 4) < r->void_from)
            break;
        if (cover(task, r, tail - key_len, key_len, err))
            return err->code;
        r->recent.len -= RECENT_TAIL + key_len;
    }
    return 0;
}

static int cover_all(struct task *task, struct temp_rows *r, struct err *err)
{
    struct history_range range = {
        .known = r->void_from - 1, .floor = r->void_from - 1, .ts = r->cover_ts - 1};
    struct lsm_snapshot *snapshot = lsm_snapshot_take(r->form->lsm);
    struct buf page = {0}, after = {0};
    int code = 0;
    for (bool last = false; !code && !last;) {
        range.after = after.len ? after.data : (const uint8_t *)"";
        range.after_len = after.len;
        buf_reset(&page);
        code = lsm_history_read(task, snapshot, &range, HISTORY_PAGE_BYTES, &page, &last, err);
        struct buf_reader in = buf_reader_of(page.data, page.len);
        for (struct history_version v; !code && history_take(&in, &v);) {
            if (after.len && key_compare(v.key, v.key_len, after.data, after.len) == 0)
                continue;
            buf_reset(&after);
            buf_put(&after, v.key, v.key_len);
            code = cover(task, r, v.key, (uint32_t)v.key_len, err);
        }
    }
    lsm_snapshot_release(snapshot);
    buf_done(&page);
    buf_done(&after);
    if (!code) {
        buf_reset(&r->recent);
        r->recent_from = r->void_from;
    }
    return code;
}

/* Prepares for a change to the table by overwriting any rolled-back versions with their previous
 * values. If this fails, the next call writes the same versions again. */
static int begin_writing(struct task *task, struct temp_rows *r, struct err *err)
{
    if (r->void_from && (r->void_from < r->recent_from ? cover_all : cover_recent)(task, r, err))
        return err->code;
    r->void_from = 0;
    if (!r->base) {
        r->base = r->recent_from = r->last_ts + 1;
        buf_reset(&r->recent);
    }
    return 0;
}

/* ---- writing ---- */

/* Assigns and returns the timestamp for a new version of `key`, and records the key in the list of
 * recent writes. */
static hlc_time assign_timestamp(struct temp_rows *r, const struct bytes_view *key, uint32_t *seq)
{
    hlc_time ts = first_ts_of(r, *seq) > r->last_ts ? first_ts_of(r, *seq) : r->last_ts + 1;
    if (ts + 1 >= first_ts_of(r, *seq + UINT64_C(1))) /* A cover may follow (invariant 3). */
        ++*seq;
    if (is_beyond_all(r, key)) {
        buf_reset(&r->last_key);
        buf_put(&r->last_key, view_data(key), key->len);
    }
    r->first_ts = r->first_ts ? r->first_ts : ts;
    r->last_ts = ts;
    if (r->recent.len + key->len > (size_t)OPTIMIZATION(temporary_recent_key_bytes)) {
        buf_reset(&r->recent);
        r->recent_from = ts + 1;
        return ts;
    }
    uint8_t *entry = buf_extend(&r->recent, key->len + RECENT_TAIL);
    memcpy(entry, view_data(key), key->len);
    store_le32(entry + key->len, key->len);
    store_le64(entry + key->len + 4, ts);
    return ts;
}

struct write_context {
    struct task *task;
    struct temp_rows *rows;
    const struct kv_write *write;
    bool only_live;
    uint32_t *seq;
    struct row_columns values;
    struct buf row;
};

static int undo_row(struct write_context *w, const struct bytes_view *key, struct err *err)
{
    struct temp_rows *r = w->rows;
    struct lsm_version_info info;
    if (lsm_newest(w->task, r->form->lsm, view_data(key), key->len, &info, err))
        return err->code;
    if (bug_if(!info.found || info.ts < r->base, err))
        return err->code;
    return restore_version(w->task, r, view_data(key), key->len, info.ts - 1,
                           assign_timestamp(r, key, w->seq), err);
}

static int write_row(struct write_context *w, uint32_t i, uint8_t *result, struct err *err)
{
    struct temp_rows *r = w->rows;
    const struct bytes_view *key = &w->write->keys[i];
    uint8_t op = w->write->op;
    bool has = op != KV_INSERT;
    *result = KV_ROW_OK;
    if (op == KV_UNDO)
        return undo_row(w, key, err);
    if ((op == KV_INSERT || w->only_live) && temp_rows_has(w->task, r, key, &has, err))
        return err->code;
    if (has == (op == KV_INSERT)) {
        *result = has ? KV_ROW_EXISTS : KV_ROW_CHANGED;
        return 0;
    }
    struct lsm_write version = {.op = LSM_DELETE, .key = view_data(key), .key_len = key->len};
    if (op != KV_DELETE) {
        buf_reset(&w->row);
        row_encode(&w->values, i, &w->row);
        if (w->row.len > BUF_LONG && kv_check_row_size(w->row.len + key->len, err))
            return err->code;
        version.op = LSM_PUT;
        version.row = w->row.data;
        version.row_len = (uint32_t)w->row.len;
    }
    version.ts = assign_timestamp(r, key, w->seq);
    if (op == KV_DELETE)
        r->deleted_ts = version.ts;
    lsm_temp_write(w->task, r->form->lsm, &version);
    return 0;
}

static void ensure_tablet(struct task *task, struct temp_rows *r)
{
    struct temp_form *form = r->form;
    if (!form->lsm)
        form->lsm = lsm_create(r->node, task_core(task), (struct tablet_id){form->schema->id, 0}, 0,
                               form->schema);
}

int temp_rows_write(struct task *task, struct temp_rows *r, const struct kv_write *write,
                    bool only_live, uint32_t *seq, uint8_t *results, struct err *err)
{
    enum { CHECK_INTERVAL_BYTES = 1 << 20 };
    struct arena arena;
    if (begin_writing(task, r, err))
        return err->code;
    ensure_tablet(task, r);
    arena_init(&arena, mem_budget_for_arena(BUDGET_STATEMENTS));
    bool has_values = write->op == KV_INSERT || write->op == KV_PUT;
    /* A row that the statement has read can be missing only if this transaction has deleted a row,
     * so an update otherwise skips the existence check. */
    struct write_context w = {task, r, write,
                              only_live && (r->deleted_ts >= r->base || !has_values)};
    w.seq = seq;
    w.values = kv_row_columns(write->schema, has_values ? write->columns : NULL, &arena);
    w.row.task = task;
    int code = 0;
    size_t bytes = CHECK_INTERVAL_BYTES;
    for (uint32_t i = 0; i < write->n_rows && !code; i++) {
        if (bytes >= CHECK_INTERVAL_BYTES) {
            bytes = 0;
            if ((code = task_check(task, err)) ||
                (code = lsm_temp_wait_for_room(task, r->form->lsm, err)))
                break;
        }
        code = write_row(&w, i, &results[i], err);
        bytes += w.row.len + write->keys[i].len;
        task_tick(task, TICK_ROW + TASK_BYTES(w.row.len));
    }
    buf_done(&w.row);
    arena_done(&arena);
    return code;
}

int temp_rows_alter(struct task *task, struct temp_rows *r, const struct kv_schema *schema,
                    uint32_t seq, struct err *err)
{
    struct lsm *fork = NULL;
    if (kv_version_form(schema->version) == kv_version_form(r->form->schema->version))
        return 0;
    if (begin_writing(task, r, err) ||
        (r->form->lsm && lsm_temp_fork(task, r->form->lsm, schema, &fork, err)))
        return err->code;
    add_form(r, schema, seq, fork);
    return 0;
}

/* ---- commit, rollback and truncation ---- */

void temp_rows_empty(struct temp_rows *r)
{
    if (r->form->lsm)
        lsm_drop(r->form->lsm);
    r->form->lsm = NULL;
    r->first_ts = r->void_from = 0;
    buf_reset(&r->recent);
    r->recent_from = r->base;
}

void temp_rows_roll_back(struct temp_rows *r, uint32_t savepoint)
{
    while (r->form->older && r->form->seq >= savepoint)
        drop_form(&r->form);
    hlc_time from = first_ts_of(r, savepoint);
    if (!r->base || !r->first_ts || r->last_ts < from)
        return;
    if (r->first_ts >= from) {
        temp_rows_empty(r);
        return;
    }
    r->void_from = r->void_from && r->void_from < from ? r->void_from : from;
    r->cover_ts = ++r->last_ts;
}

void temp_rows_forget_since(struct temp_rows *r, uint32_t savepoint)
{
    struct temp_form *form = r->form;
    while (form->older && form->older->seq && form->older->seq >= savepoint)
        drop_form(&form->older);
}

void temp_rows_end(struct temp_rows *r)
{
    while (r->form->older)
        drop_form(&r->form->older);
    r->form->seq = 0;
    r->base = 0;
    if (!r->void_from)
        buf_done(&r->recent);
    if (r->form->lsm)
        lsm_horizon_set(r->form->lsm, temp_rows_read_ts(r, UINT32_MAX));
}
