/* exclusion.c: searches for rows that violate an exclusion constraint or a deferrable unique key.
 */
#include "executor/write/exclusion.h"

#include <stdio.h>
#include <string.h>

#include "base/config/optimization.h"
#include "base/runtime/compute.h"
#include "base/sort.h"
#include "executor/write/exclusion_batch.h"
#include "storage/kv_key_lock.h"
#include "types/index/index_class.h"
#include "types/type/module/range.h"

enum { CANDIDATES_AT_ONCE = 256, ROWS_AT_ONCE = 256 };

void exclusion_take_over(struct target *t, const struct target *before)
{
    for (uint32_t i = 0; i < t->n_indexes; i++)
        for (uint32_t k = 0; t->indexes[i].exclusion && k < before->n_indexes; k++) {
            const struct exclusion *e = before->indexes[k].exclusion;
            if (e && before->indexes[k].plan->oid == t->indexes[i].plan->oid)
                target_note_keys(t, i, e->written.items, e->written.n);
        }
}

/* ---- reading ---- */

/* The state of one check of a set of rows against one constraint. */
struct check {
    struct target *t;
    uint32_t index;
    struct exclusion *e;
    enum exclusion_phase phase;
    bool is_probe;       /* The checked row has no index entries yet (ON CONFLICT). */
    const uint32_t *ids; /* The IDs of all columns of the table. */
    struct kv_read read;
    struct arena arena;
    struct batch *rows;
    struct bytes_view *row_keys;
    struct index_input in;
    /* If a conflict was found, the checked row that conflicts with `other`. */
    uint32_t row;
    struct batch *other; /* The conflicting row followed by its key, or NULL if none was found. */
};

static int refresh_snapshot(struct check *c, struct err *err)
{
    struct exec *x = c->t->x;
    const struct kv_schema *schemas[] = {c->t->indexes[0].schema, c->t->indexes[c->index].schema};
    int rc = kv_read_latest(x->env.task, x->env.txn, schemas, 2, &c->read, err);
    c->read.isolation = KV_READ_COMMITTED;
    return rc;
}

static int read_all(struct check *c, const struct kv_scan_spec *spec, struct batch_list *out,
                    struct err *err)
{
    struct exec *x = c->t->x;
    struct kv_scan *scan;
    struct batch *b = NULL;
    int rc = kv_scan_open(x->env.task, x->env.kv, x->env.txn, &c->read, spec, &scan, err);
    if (rc)
        return rc;
    while (!rc && !(rc = kv_scan_next(x->env.task, scan, BATCH_ROWS, &b, err)) && b) {
        rc = batch_list_add(x, out, b, "a constraint's check", err);
        batch_destroy(b);
    }
    kv_scan_close(x->env.task, scan);
    return rc;
}

/* Reads the rows with the given table keys. Each result row has all columns, followed by its key.
 */
static int read_rows(struct check *c, const struct bytes_view *keys, uint32_t n,
                     struct arena *arena, struct batch_list *out, struct err *err)
{
    struct kv_span *spans = arena_array(arena, struct kv_span, n + 1);
    for (uint32_t i = 0; i < n; i++)
        spans[i] =
            (struct kv_span){.start = view_data(&keys[i]), .start_len = keys[i].len, .point = true};
    struct kv_scan_spec spec = {.schema = c->t->indexes[0].schema,
                                .spans = spans,
                                .n_spans = n,
                                .column_ids = c->ids,
                                .n_columns = (uint16_t)c->t->n_row,
                                .with_key = true};
    return n ? read_all(c, &spec, out, err) : 0;
}

/* ---- finding candidate rows that may conflict ---- */

/* Builds the key range (span) of an ordered index whose entries match the checked row in the
 * leading key columns that the constraint compares with =. */
static int make_span(struct check *c, uint32_t row, struct kv_span *out, struct err *err)
{
    const struct target_index *x = &c->t->indexes[c->index];
    struct buf key = {0};
    int rc = 0;
    for (uint32_t k = 0; !rc && k < c->e->plan->keys.n; k++) {
        struct datum value = vec_datum(&c->in.exprs[k], row);
        if (c->e->keys[k]->kind != PLAN_EXCLUDE_EQUAL)
            break;
        rc = key_put(&key, x->parts[k], &value, err);
    }
    *out = (struct kv_span){
        .start = arena_memdup(&c->arena, key.len ? key.data : (uint8_t *)"", key.len),
        .start_len = (uint32_t)key.len};
    if (key.len && key_prefix_end(&key)) {
        out->end = arena_memdup(&c->arena, key.data, key.len);
        out->end_len = (uint32_t)key.len;
    }
    buf_done(&key);
    return rc;
}

static int compare_spans(const void *a, const void *b, void *ctx)
{
    const struct kv_span *x = a, *y = b;
    return key_compare(x->start, x->start_len, y->start, y->start_len);
}

/* Reads, with one request, the index key range in which each checked row could have conflicts.
 * Keeps only the rows whose range has more than one entry, because a row that is alone in its range
 * cannot conflict. */
static int drop_rows_alone_in_span(struct check *c, struct err *err)
{
    struct kv_span *own = arena_array(&c->arena, struct kv_span, c->in.n + 1);
    struct batch_list found = {0};
    uint32_t n = 0, kept = 0;
    int rc = 0;
    for (uint32_t i = 0; i < c->in.n && !rc; i++)
        rc = make_span(c, c->in.rows[i], &own[i], err);
    struct kv_span *spans = arena_memdup(&c->arena, own, (c->in.n + 1) * sizeof *own);
    sort_stable(spans, c->in.n, sizeof *spans, compare_spans, NULL, NULL);
    for (uint32_t i = 0; i < c->in.n; i++)
        if (n == 0 || compare_spans(&spans[n - 1], &spans[i], NULL) != 0)
            spans[n++] = spans[i];
    uint32_t *counts = arena_array(&c->arena, uint32_t, n + 1);
    struct kv_scan_spec spec = {
        .schema = c->t->indexes[c->index].schema, .spans = spans, .n_spans = n, .with_span = true};
    if (!rc && n)
        rc = read_all(c, &spec, &found, err);
    for (uint32_t b = 0; b < found.n; b++)
        for (uint32_t i = 0; i < found.batches[b]->n_rows; i++)
            counts[vec_datum(&found.batches[b]->cols[0], i).u.i32]++;
    batch_list_clear(&found);
    uint16_t *rows = arena_array(&c->arena, uint16_t, c->in.n + 1);
    for (uint32_t i = 0; i < c->in.n && !rc; i++)
        if (counts[sort_lower_bound(spans, n, sizeof *spans, &own[i], compare_spans, NULL)] > 1)
            rows[kept++] = c->in.rows[i];
    c->in.rows = rows;
    c->in.n = kept;
    return rc;
}

static int list_ordered(struct check *c, uint32_t row, struct item_list *out, struct err *err)
{
    const struct target_index *table = &c->t->indexes[0];
    uint32_t n = table->plan->key.n, *ids = arena_array(out->arena, uint32_t, n);
    struct batch_list found = {0};
    struct buf key = {0};
    struct kv_span span;
    for (uint32_t k = 0; k < n; k++)
        ids[k] = c->ids[table->parts[k]->column];
    struct kv_scan_spec spec = {.schema = c->t->indexes[c->index].schema,
                                .spans = &span,
                                .n_spans = 1,
                                .column_ids = ids,
                                .n_columns = (uint16_t)n};
    int rc = make_span(c, row, &span, err);
    if (!rc)
        rc = read_all(c, &spec, &found, err);
    for (uint32_t b = 0; b < found.n; b++)
        for (uint32_t i = 0; !rc && i < found.batches[b]->n_rows; i++) {
            buf_reset(&key);
            for (uint32_t k = 0; !rc && k < n; k++) {
                struct datum value = vec_datum(&found.batches[b]->cols[k], i);
                rc = key_put(&key, table->parts[k], &value, err);
            }
            item_list_push(out, view_copy(out->arena, key.data, (uint32_t)key.len));
            compute_tick(1);
        }
    buf_done(&key);
    batch_list_clear(&found);
    return rc;
}

static int search_items(struct check *c, uint32_t row, struct key_streams *all,
                        struct key_stream **out, struct err *err)
{
    const struct target_index *x = &c->t->indexes[c->index];
    const struct plan *bytes = &c->t->x->plan->plan;
    struct key_stream **parts = arena_array(&all->arena, struct key_stream *, c->e->plan->keys.n);
    uint32_t n = 0;
    int rc = 0;
    for (uint32_t k = 0; !rc && k < c->e->plan->keys.n; k++) {
        const struct item_support *way = item_support_of(c->e->keys[k]->class_oid);
        struct item_search *search = NULL;
        struct item_condition condition = {.oper = plan_str(bytes, c->e->keys[k]->oper),
                                           .type = c->e->keys[k]->type_oid,
                                           .operand = vec_datum(&c->in.exprs[k], row),
                                           .arena = &all->arena};
        if (item_support_has_operator(way, condition.oper) &&
            !(rc = way->search(&condition, &search, err)))
            rc = key_stream_of_items(all, x->schema, (uint8_t)k, search, &parts[n++], err);
        if (!rc && n && key_stream_has_few(parts[n - 1]))
            break; /* The periods of all other rows may overlap this one. */
        if (!rc && n)
            key_streams_limit_sets(all, parts[n - 1]);
    }
    return rc ? rc : key_stream_intersect(all, parts, n, out, err);
}

static int list_inverted(struct check *c, uint32_t row, struct item_list *out, struct err *err)
{
    struct key_streams all;
    struct key_stream *keys = NULL;
    const struct bytes_view *key = NULL;
    struct plan_actual ignored = {0};
    key_streams_init(&all, c->t->x, &c->read, &ignored);
    int rc = search_items(c, row, &all, &keys, err);
    if (!rc && !keys)
        rc = exec_no_memory(c->t->x, "a constraint's check", err);
    while (!rc && !(rc = key_stream_next(keys, &key, err)) && key)
        item_list_push(out, view_copy(out->arena, view_data(key), key->len));
    key_streams_done(&all);
    return rc ? rc : compute_check(0, err);
}

/* ---- testing candidates for a conflict ---- */

static int compare_with(struct check *c, uint32_t row, struct batch *others, struct err *err)
{
    uint32_t n_keys = c->e->plan->keys.n, n_seen;
    struct index_input in;
    int rc = target_compute(c->t, c->index, others, NULL, &in, others->arena, err);
    if (rc || in.n == 0)
        return rc;
    struct batch pairs = {.n_rows = others->n_rows,
                          .n_cols = 2 * n_keys,
                          .sel = in.rows,
                          .n_sel = in.n,
                          .cols = arena_array(others->arena, struct vec, 2 * n_keys),
                          .arena = others->arena};
    for (uint32_t k = 0; k < n_keys; k++) {
        struct datum value = vec_datum(&c->in.exprs[k], row);
        pairs.cols[k] = in.exprs[k];
        vec_const(&pairs.cols[n_keys + k], &value, pairs.n_rows, pairs.arena);
    }
    rc = program_filter(c->t->x, &c->e->conflict, &pairs, 1, &n_seen, err);
    if (!rc && pairs.n_sel) {
        c->row = row;
        c->other = batch_slice(c->t->x, others, pairs.sel[0], 1);
    }
    return rc;
}

static int find_other(struct check *c, uint32_t row, struct err *err)
{
    struct arena arena;
    arena_init(&arena, c->t->x->env.account);
    struct item_list keys = {.arena = &arena};
    uint32_t n = 0;
    int rc = c->t->indexes[c->index].plan->items.n ? list_inverted(c, row, &keys, err)
                                                   : list_ordered(c, row, &keys, err);
    for (uint32_t i = 0; i < keys.n; i++)
        if (!view_equal(&keys.items[i], &c->row_keys[row]))
            keys.items[n++] = keys.items[i];
    for (uint32_t at = 0; !rc && !c->other && at < n; at += CANDIDATES_AT_ONCE) {
        struct batch_list others = {0};
        rc =
            read_rows(c, keys.items + at, n - at < CANDIDATES_AT_ONCE ? n - at : CANDIDATES_AT_ONCE,
                      &arena, &others, err);
        for (uint32_t b = 0; !rc && !c->other && b < others.n; b++)
            rc = compare_with(c, row, others.batches[b], err);
        batch_list_clear(&others);
    }
    arena_done(&arena);
    return rc;
}

static int compare_batch(struct check *c, const struct exclusion_batch *batch,
                         struct key_stream *candidates, struct err *err)
{
    const struct bytes_view *key = NULL;
    struct arena arena;
    int rc = 0;
    arena_init(&arena, c->t->x->env.account);
    do {
        struct item_list keys = {.arena = &arena};
        struct batch_list others = {0};
        while (keys.n < CANDIDATES_AT_ONCE && !(rc = key_stream_next(candidates, &key, err)) && key)
            item_list_push(&keys, view_copy(&arena, view_data(key), key->len));
        if (!rc)
            rc = read_rows(c, keys.items, keys.n, &arena, &others, err);
        for (uint32_t b = 0; !rc && b < others.n; b++)
            rc = exclusion_batch_compare(batch, others.batches[b], err);
        batch_list_clear(&others);
        arena_reset(&arena);
    } while (!rc && key);
    arena_done(&arena);
    return rc;
}

/* Appends those of `rows` to `kept` that one search of an inverted index does not clear. */
static int keep_suspects(struct check *c, const struct index_input *rows, uint16_t *kept,
                         uint32_t *kept_count, struct err *err)
{
    struct key_streams all;
    struct key_stream *candidates = NULL;
    struct plan_actual ignored = {0};
    key_streams_init(&all, c->t->x, &c->read, &ignored);
    struct exclusion_batch batch = {c->t, c->index, rows, c->row_keys,
                                    arena_array(&all.arena, bool, c->rows->n_rows)};
    int rc = exclusion_batch_search(&batch, &all, &candidates, err);
    if (!rc && candidates)
        rc = compare_batch(c, &batch, candidates, err);
    for (uint32_t i = 0; !rc && i < rows->n; i++)
        if (!candidates || batch.has_conflict[rows->rows[i]])
            kept[(*kept_count)++] = rows->rows[i];
    key_streams_done(&all);
    return rc ? rc : compute_check(0, err);
}

static int drop_rows_without_conflict(struct check *c, struct err *err)
{
    uint16_t *kept = arena_array(&c->arena, uint16_t, c->in.n);
    uint32_t count = 0;
    int rc = 0;
    for (uint32_t at = 0; !rc && at < c->in.n; at += ROWS_AT_ONCE) {
        struct index_input some = c->in;
        some.rows += at;
        some.n = c->in.n - at < ROWS_AT_ONCE ? c->in.n - at : ROWS_AT_ONCE;
        rc = keep_suspects(c, &some, kept, &count, err);
    }
    c->in.rows = kept;
    c->in.n = count;
    return rc;
}

/* Locks a row and releases it again. */
static int touch_row(struct check *c, const struct bytes_view *key, enum kv_wait wait,
                     uint8_t *result, struct err *err)
{
    struct exec *x = c->t->x;
    struct kv_lock_request request = {.schema = c->t->indexes[0].schema,
                                      .read = &c->read,
                                      .mode = KV_LOCK_SHARE,
                                      .wait = (uint8_t)wait,
                                      .n_rows = 1,
                                      .keys = key};
    struct batch *changed = NULL;
    uint32_t since = kv_savepoint(x->env.txn);
    int rc = kv_lock(x->env.task, x->env.txn, &request, result, &changed, err);
    if (!rc)
        kv_unlock_since(x->env.task, x->env.txn, since);
    batch_destroy(changed);
    return rc;
}

/* Searches again, because the row may have been updated just before it was locked. */
static int confirm_other(struct check *c, bool *stays, struct err *err)
{
    struct batch *former = c->other;
    c->other = NULL;
    int rc = refresh_snapshot(c, err) ? (int)err->code : find_other(c, c->row, err);

    *stays = false;
    if (!rc && c->other) {
        struct bytes_view before = vec_datum(&former->cols[c->t->n_row], 0).u.bytes;
        struct bytes_view after = vec_datum(&c->other->cols[c->t->n_row], 0).u.bytes;
        *stays = view_equal(&before, &after);
    }
    batch_destroy(former);
    return rc;
}

/* Waits for a transaction that is deleting or updating the conflicting row, but not for one that
 * has only locked it. Sets *stays if the conflict is final. */
static int wait_for_other(struct check *c, bool *stays, struct err *err)
{
    const struct exec_env *env = &c->t->x->env;
    struct bytes_view key = vec_datum(&c->other->cols[c->t->n_row], 0).u.bytes;
    uint8_t result = KV_ROW_OK;
    if (touch_row(c, &key, KV_SKIP_LOCKED, &result, err))
        return err->code;

    if (result == KV_ROW_SKIPPED) {
        struct kv_key_list list = {
            .schema = c->t->indexes[0].schema, .n_keys = 1, .keys = &key, .results = &result};
        if (kv_find_writers(env->task, env->txn, &list, &c->arena, err))
            return err->code;
        if (result == KV_ROW_OK)
            return confirm_other(c, stays, err);
        if (touch_row(c, &key, KV_WAIT, &result, err))
            return err->code;
    }
    *stays = result == KV_ROW_OK;
    return 0;
}

static int check_row(struct check *c, uint32_t row, struct err *err)
{
    for (;;) {
        bool stays = true;
        int rc = find_other(c, row, err);
        if (!rc && c->other && c->phase != EXCLUSION_BUILD && !c->is_probe)
            rc = wait_for_other(c, &stays, err);
        if (rc || stays)
            return rc;
        batch_destroy(c->other);
        c->other = NULL;
        if ((rc = refresh_snapshot(c, err)))
            return rc;
    }
}

/* Drops the rows that have a null key column, unless the index is NULLS NOT DISTINCT. The
 * constraint's operators are strict, so such rows cannot conflict. */
static void drop_null_keys(struct check *c)
{
    uint16_t *rows = arena_array(&c->arena, uint16_t, c->in.n + 1);
    uint32_t n = 0;
    for (uint32_t i = 0; i < c->in.n; i++) {
        bool null = false;
        for (uint32_t k = 0; k < c->e->plan->keys.n; k++)
            null |= vec_datum(&c->in.exprs[k], c->in.rows[i]).null;
        if (!null || c->t->indexes[c->index].plan->nulls_not_distinct)
            rows[n++] = c->in.rows[i];
    }
    c->in.rows = rows;
    c->in.n = n;
}

/* An empty period overlaps nothing, so it would let a temporal key have duplicates. */
static int refuse_empty_periods(const struct check *c, struct err *err)
{
    const struct plan *bytes = &c->t->x->plan->plan;
    uint32_t last = c->e->plan->keys.n - 1;
    for (uint32_t i = 0; i < c->in.n; i++) {
        struct datum period = vec_datum(&c->in.exprs[last], c->in.rows[i]);
        if (period.null)
            continue;
        struct range_reader reader = range_open(&period.u.bytes);
        struct range first;
        if (!range_next(&reader, &first))
            return err_set(err, ERR_CHECK_VIOLATION,
                           "empty WITHOUT OVERLAPS value found in column \"%s\" in relation \"%s\"",
                           target_column(c->t, c->e->keys[last]->column),
                           plan_str(bytes, c->t->plan->table_name));
    }
    return 0;
}

/* Checks `rows` until the first conflict, which is left in c->row and c->other. */
static int check_rows(struct check *c, struct batch *rows, struct err *err)
{
    struct target *t = c->t;
    c->rows = rows;
    c->row_keys = arena_array(&c->arena, struct bytes_view, rows->n_rows + 1);
    int rc = target_keys(t, 0, rows, NULL, c->row_keys, &c->arena, err);
    if (!rc)
        rc = target_compute(t, c->index, rows, NULL, &c->in, &c->arena, err);
    if (!rc && c->e->plan->without_overlaps)
        rc = refuse_empty_periods(c, err);
    if (rc)
        return rc;
    drop_null_keys(c);
    if (c->in.n && c->phase != EXCLUSION_BUILD &&
        !(rc = exclusion_lock(t, c->index, &c->in, &c->arena, err)))
        rc = refresh_snapshot(c, err);
    if (!rc && !c->is_probe && !t->indexes[c->index].plan->items.n)
        rc = drop_rows_alone_in_span(c, err);
    else if (!rc && !c->is_probe && c->in.n >= OPTIMIZATION(exclusion_batch_rows))
        rc = drop_rows_without_conflict(c, err);
    /* Except in an index build, check the last row first. If two new rows conflict, the error then
     * reports the earlier one as the existing row. */
    for (uint32_t i = 0; !rc && !c->other && i < c->in.n; i++)
        rc = check_row(c, c->in.rows[c->phase == EXCLUSION_BUILD ? i : c->in.n - 1 - i], err);
    return rc;
}

static int report(struct check *c, struct err *err)
{
    struct target *t = c->t;
    const char *name = plan_str(&t->x->plan->plan, t->indexes[c->index].plan->name);
    struct buf own = {0}, other = {0};
    bool builds = c->phase == EXCLUSION_BUILD;
    if (c->e->plan->is_key)
        return builds ? target_duplicated(t, c->index, c->rows, c->row, err)
                      : target_duplicate(t, c->index, c->rows, c->row, err);
    target_key_text(t, c->index, c->rows, c->row, &own);
    target_key_text(t, c->index, c->other, 0, &other);
    err_set(err, ERR_EXCLUSION_VIOLATION, "%s exclusion constraint \"%s\"",
            builds ? "could not create" : "conflicting key value violates", name);
    err_detail(err, "Key %s conflicts with %skey %s.", buf_text(&own), builds ? "" : "existing ",
               buf_text(&other));
    buf_done(&own);
    buf_done(&other);
    target_name(t, err);
    snprintf(err->constraint_name, sizeof err->constraint_name, "%s", name);
    return err->code;
}

static void begin_check(struct check *c, struct target *t, uint32_t index,
                        enum exclusion_phase phase)
{
    *c = (struct check){.t = t, .index = index, .e = t->indexes[index].exclusion, .phase = phase};
    if (!t->ids)
        t->ids = target_ids(t);
    c->ids = t->ids;
    arena_init(&c->arena, t->x->env.account);
}

static void end_check(struct check *c)
{
    batch_destroy(c->other);
    arena_done(&c->arena);
}

int exclusion_probe(struct target *t, uint32_t index, struct batch *row, bool *conflicts,
                    struct err *err)
{
    const struct exec_env *env = &t->x->env;
    *conflicts = false;
    for (;;) {
        struct check c;
        uint32_t since = kv_savepoint(env->txn);
        begin_check(&c, t, index, EXCLUSION_STATEMENT);
        c.is_probe = true;
        int rc = check_rows(&c, row, err);
        bool has_other = !rc && c.other;
        if (has_other) {
            /* The writer of the other row may need the same locks, so the wait holds none. */
            kv_unlock_since(env->task, env->txn, since);
            rc = wait_for_other(&c, conflicts, err);
        }
        end_check(&c);
        if (rc || !has_other || *conflicts || (rc = task_check(env->task, err)))
            return rc;
    }
}

/* Checks the current versions of the rows with the given keys. A version that has since been
 * updated or deleted is not checked. */
static int check_written(struct target *t, uint32_t index, enum exclusion_phase phase,
                         const struct bytes_view *keys, uint32_t n, struct err *err)
{
    struct check c;
    struct batch_list rows = {0};
    begin_check(&c, t, index, phase);
    int rc = refresh_snapshot(&c, err);
    if (!rc)
        rc = read_rows(&c, keys, n, &c.arena, &rows, err);
    for (uint32_t b = 0; !rc && b < rows.n; b++)
        if (!(rc = check_rows(&c, rows.batches[b], err)) && c.other)
            rc = report(&c, err);
    batch_list_clear(&rows);
    end_check(&c);
    return rc;
}

/* Hands the keys of the written rows to the session if the constraint is deferred. Each key is
 * stored with the ID of the physical table, because the key is meaningless in a different one. */
static int defer(struct target *t, struct exclusion *e, bool *deferred, struct err *err)
{
    static const uint32_t types[] = {TYPE_INT8, TYPE_BYTEA};
    const struct exec_env *env = &t->x->env;
    struct datum key[] = {datum_i64((int64_t)t->indexes[0].schema->id), datum_bytes("", 0)};
    struct exec_foreign event = {.constraint_oid = e->plan->deferrable,
                                 .child_oid = t->plan->table_oid,
                                 .n = 2,
                                 .types = types,
                                 .key = key};
    int rc = 0;
    *deferred = env->foreign != NULL;
    for (uint32_t i = 0; !rc && *deferred && i < e->written.n; i++) {
        key[1].u.bytes = e->written.items[i];
        if (!(rc = env->foreign(env->foreign_ctx, env->task, &event, deferred, err)))
            rc = compute_check(2, err);
    }
    return rc;
}

static int check_or_defer(struct target *t, uint32_t index, enum exclusion_phase phase,
                          struct err *err)
{
    struct exclusion *e = t->indexes[index].exclusion;
    bool deferred = false;
    int rc = phase == EXCLUSION_STATEMENT && e->plan->deferrable ? defer(t, e, &deferred, err) : 0;
    for (uint32_t at = 0, n = e->written.n; !rc && !deferred && at < n; at += BATCH_ROWS)
        rc = check_written(t, index, phase, e->written.items + at,
                           n - at < BATCH_ROWS ? n - at : BATCH_ROWS, err);
    return rc;
}

int exclusion_check_index(struct target *t, uint32_t index, enum exclusion_phase phase,
                          struct err *err)
{
    int rc = check_or_defer(t, index, phase, err);
    t->indexes[index].exclusion->written.n = 0;
    return rc;
}

int exclusion_check_written(struct target *t, enum exclusion_phase phase, struct err *err)
{
    int rc = 0;
    for (uint32_t index = 1; index < t->n_indexes && !rc; index++) {
        struct exclusion *e = t->indexes[index].exclusion;
        if (!e)
            continue;
        rc = exclusion_check_index(t, index, phase, err);
        e->written = (struct item_list){.arena = e->written.arena};
    }
    return rc;
}

int exclusion_end_statement(struct target *t, struct err *err)
{
    /* A partition of a COPY is checked with each batch, and a retry undoes both together. */
    bool ends_copy = t->x->env.source && t->x->root->plan->kind == PLAN_OP_INSERT;
    if (!ends_copy)
        return exclusion_check_written(t, EXCLUSION_STATEMENT, err);

    /* A retry undoes these checks but not the rows, so exclusion_take_over still needs the keys. */
    for (uint32_t index = 1; index < t->n_indexes; index++)
        if (t->indexes[index].exclusion && check_or_defer(t, index, EXCLUSION_STATEMENT, err))
            return err->code;
    return 0;
}
