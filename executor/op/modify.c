/* modify.c: UPDATE and DELETE.
 *
 * All input is read before the first write. Each row is locked; if it changed since the statement's
 * snapshot (READ COMMITTED), the statement's qualification runs again on the new version with the
 * other relations' columns as they were read.
 *
 * Many rows that nothing else in the statement minds are written with the request that locks them
 * (kv_write_unchanged); only those that have changed go the way above. A DELETE sends several
 * batches in one such request.
 */
#include <stdlib.h>
#include <string.h>

#include "base/compute.h"
#include "executor/exclusion.h"
#include "executor/relock.h"
#include "executor/removals.h"
#include "executor/trigger.h"
#include "executor/write_int.h"
#include "executor/writers.h"
#include "types/type/type.h"

enum { MANY_ROWS = 64 };

struct modify_op {
    struct op op;
    const struct plan_modify *plan;
    struct target target;
    struct foreign_keys foreign;
    struct program *set;
    struct program recheck;
    struct relock lock;
    struct batch_list in, old_rows, new_rows, out;
    struct removals removals;
    const uint8_t *deleted; /* kv_row_result of the next rows, which were sent ahead */
    struct row_table touched;
    struct arena arena;
    uint32_t at;
    bool update, filled, done, returns;
    bool may_repeat;  /* a row may come more than once */
    bool writes_each; /* a trigger may look for the rows before its own */
};

/* A target row joined more than once is changed once. */
static void drop_repeats(struct modify_op *m, struct batch *rows, bool *live)
{
    const struct vec *keys = &rows->cols[m->target.n_row];
    if (!m->may_repeat) {
        memset(live, 1, rows->n_rows);
        return;
    }
    uint64_t *hashes = arena_array(rows->arena, uint64_t, rows->n_rows + 1);
    keys_hash(keys, 1, rows->n_rows, hashes);
    for (uint32_t i = 0; i < rows->n_rows; i++) {
        bool added;
        row_table_find(&m->touched, keys, i, hashes[i], true, &added);
        live[i] = added;
    }
}

/* Nor is one that another part of the statement has changed. */
static void claim_rows(struct modify_op *m, struct batch *rows, bool *live, bool note)
{
    if (m->plan->role.shares)
        writers_claim(m->op.x, m->target.plan->table_oid, &rows->cols[m->target.n_row],
                      rows->n_rows, live, note);
}

static struct batch *keep_live(struct modify_op *m, struct batch *rows, const bool *live)
{
    uint16_t *sel = arena_array(rows->arena, uint16_t, rows->n_rows + 1);
    uint32_t n = 0;
    for (uint32_t i = 0; i < rows->n_rows; i++)
        if (live[i])
            sel[n++] = (uint16_t)i;
    struct batch view = *rows;
    view.sel = sel;
    view.n_sel = n;
    return batch_slice(m->op.x, &view, 0, n);
}

static int make_new_rows(struct modify_op *m, struct batch *rows, struct batch **out,
                         struct err *err)
{
    struct exec *x = m->op.x;
    struct target *t = &m->target;
    struct batch *new_rows = batch_slice(x, rows, 0, rows->n_rows);
    uint32_t n_ok;
    int rc =
        programs_eval(x, m->set, m->plan->set.n, m->lock.types, rows, new_rows->cols, &n_ok, err);
    for (uint32_t c = 0; rc == 0 && c < m->plan->set.n; c++)
        if (m->set[c].exec)
            vec_flatten(&new_rows->cols[c], NULL, 0, rows->arena);
    new_rows->n_cols = t->n_row;
    if (rc) {
        batch_destroy(new_rows);
        return rc;
    }
    *out = new_rows;
    return 0;
}

static bool foreign_changed(struct modify_op *m, struct batch *old, struct batch *new_rows,
                            uint32_t row)
{
    const struct plan *bytes = &m->op.x->plan->plan;
    for (uint32_t i = 0; i < m->target.plan->foreign_keys.n; i++) {
        const struct plan_foreign_key *f = plan_at(
            bytes, plan_list_get(bytes, m->target.plan->foreign_keys, i), struct plan_foreign_key);
        for (uint32_t k = 0; k < f->columns.n; k++) {
            uint32_t c = plan_list_get(bytes, f->columns, k);
            struct datum a = vec_datum(&old->cols[c], row), b = vec_datum(&new_rows->cols[c], row);
            if (a.null != b.null ||
                (!a.null && type_compare(m->target.cols[c]->type_oid, &a, &b) != 0))
                return true;
        }
        if (f->action == 'c' && foreign_is_spelled_anew(&m->target, f, old, new_rows, row))
            return true;
    }
    return false;
}

static int note_foreign(struct modify_op *m, struct batch *old, struct batch *new_rows,
                        struct err *err)
{
    if (m->target.plan->foreign_keys.n == 0)
        return 0;
    uint16_t *sel = arena_array(old->arena, uint16_t, old->n_rows + 1);
    uint32_t n = 0;
    for (uint32_t i = 0; i < old->n_rows; i++)
        if (!new_rows || foreign_changed(m, old, new_rows, i))
            sel[n++] = (uint16_t)i;
    if (n == 0)
        return 0;
    struct batch gone = *old;
    gone.n_cols = m->target.n_row;
    gone.sel = sel;
    gone.n_sel = n;
    int rc = batch_list_add(m->op.x, &m->foreign.removed, &gone, "UPDATE", err);
    if (rc || !new_rows)
        return rc;
    struct batch come = *new_rows;
    come.sel = sel;
    come.n_sel = n;
    return batch_list_add(m->op.x, &m->foreign.added, &come, "UPDATE", err);
}

static const struct bytes_view *keys_of(const struct modify_op *m, const struct batch *rows)
{
    return rows->cols[m->target.n_row].data;
}

/* BEFORE ROW: both batches lose the rows that a trigger leaves out. */
static int run_triggers(struct modify_op *m, struct batch **old, struct batch **new_rows,
                        struct err *err)
{
    uint32_t n = (*old)->n_rows;
    bool *live = memset(arena_alloc((*old)->arena, n), 1, n);
    int rc = triggers_before(&m->target, *old, keys_of(m, *old), *new_rows, live, err);
    if (rc || !memchr(live, 0, n))
        return rc;
    struct batch **both[] = {new_rows, old};
    for (int i = *new_rows ? 0 : 1; i < 2; i++) {
        struct batch *all = *both[i];
        *both[i] = keep_live(m, all, live);
        batch_destroy(all);
    }
    return 0;
}

/* Output: the row as it is now (UPDATE) or was (DELETE), then the carried columns. */
static int add_output(struct modify_op *m, struct batch *old, struct batch *new_rows,
                      struct err *err)
{
    uint32_t n_row = m->target.n_row, n = n_row + m->plan->n_carried;
    struct batch view = *old;
    struct vec *cols = arena_array(old->arena, struct vec, n + 1);
    memcpy(cols, (new_rows ? new_rows : old)->cols, n_row * sizeof *cols);
    memcpy(cols + n_row, old->cols + n_row + 1, m->plan->n_carried * sizeof *cols);
    view.cols = cols;
    view.n_cols = n;
    return batch_list_add(m->op.x, &m->out, &view, "RETURNING", err);
}

static bool may_write_at_once(const struct modify_op *m, const struct batch *rows)
{
    const struct exec *x = m->op.x;
    return rows->n_rows >= MANY_ROWS && !m->target.triggers && !m->writes_each &&
           !m->plan->role.shares && !m->plan->role.leaves && !m->plan->key_changes &&
           !(m->update && m->target.plan->generated.n) && !rows->cols[m->target.n_row].valid &&
           kv_may_write_unchanged(x->env.txn, &x->read);
}

/* All else that goes with rows which the table has taken. */
static int follow_table(struct modify_op *m, struct batch *old, struct batch *new_rows,
                        struct err *err)
{
    struct target *t = &m->target;
    int rc = note_foreign(m, old, new_rows, err);
    t->first_index = 1;
    if (rc == 0)
        rc = new_rows ? target_replace(t, old, new_rows, err)
                      : removals_add(&m->removals, t, old, err);
    t->first_index = 0;
    if (m->plan->role.counts)
        m->op.x->affected += old->n_rows;
    return rc || !m->returns ? rc : add_output(m, old, new_rows, err);
}

/* Of the live rows those that have changed since they were read stay live. As in PostgreSQL, their
 * new values were computed and checked once in vain. */
static int write_at_once(struct modify_op *m, struct batch *rows, bool *live, struct err *err)
{
    struct batch *old = memchr(live, 0, rows->n_rows) ? keep_live(m, rows, live) : rows;
    struct batch *new_rows = NULL, *old_done = NULL, *new_done = NULL;
    uint8_t *results = arena_array(rows->arena, uint8_t, rows->n_rows + 1);
    bool *done = arena_array(rows->arena, bool, rows->n_rows + 1);
    int rc = m->update && old->n_rows ? make_new_rows(m, old, &new_rows, err) : 0;
    if (rc == 0 && new_rows)
        rc = target_complete(&m->target, new_rows, err);
    if (m->deleted) {
        memcpy(results, m->deleted, old->n_rows);
        m->deleted += old->n_rows;
    } else if (rc == 0) {
        rc = target_write_unchanged(&m->target, keys_of(m, old), old->n_rows, new_rows, results,
                                    err);
    }
    for (uint32_t i = 0, k = 0; rc == 0 && i < rows->n_rows; i++) {
        if (!live[i])
            continue;
        done[k] = results[k] == KV_ROW_OK;
        live[i] = !done[k++];
    }
    if (rc == 0 && memchr(done, 0, old->n_rows)) {
        old_done = keep_live(m, old, done);
        new_done = new_rows ? keep_live(m, new_rows, done) : NULL;
    }
    if (rc == 0 && memchr(done, 1, old->n_rows))
        rc = follow_table(m, old_done ? old_done : old, new_done ? new_done : new_rows, err);
    batch_destroy(new_done);
    batch_destroy(old_done);
    batch_destroy(new_rows);
    if (old != rows)
        batch_destroy(old);
    return rc;
}

/* Locks, re-checks and computes one batch; what to write is kept until all batches are through. */
static int prepare_batch(struct modify_op *m, struct batch *in, struct err *err)
{
    struct exec *x = m->op.x;
    struct batch *rows = in, *kept, *new_rows = NULL;
    bool *live = arena_array(rows->arena, bool, rows->n_rows + 1),
         *changed = arena_array(rows->arena, bool, rows->n_rows + 1);
    drop_repeats(m, rows, live);
    claim_rows(m, rows, live, false);
    int rc = m->deleted || may_write_at_once(m, rows) ? write_at_once(m, rows, live, err) : 0;
    if (rc || !memchr(live, 1, rows->n_rows))
        return rc;
    rc = relock_rows(&m->lock, rows, live, changed, err);
    if (rc == 0)
        rc = relock_recheck(x, &m->recheck, rows, live, changed, err);
    if (rc)
        return rc;
    claim_rows(m, rows, live, true);
    kept = keep_live(m, rows, live);
    if (kept->n_rows == 0) {
        batch_destroy(kept);
        return 0;
    }
    if (m->update)
        rc = make_new_rows(m, kept, &new_rows, err);
    if (rc == 0 && m->target.triggers)
        rc = run_triggers(m, &kept, &new_rows, err);
    if (rc == 0 && m->update)
        rc = target_complete(&m->target, new_rows, err);
    if (rc == 0)
        rc = note_foreign(m, kept, new_rows, err);
    if (rc == 0 && kept->n_rows)
        rc = batch_list_add(x, &m->old_rows, kept, "UPDATE", err);
    if (rc == 0 && kept->n_rows && m->update)
        rc = batch_list_add(x, &m->new_rows, new_rows, "UPDATE", err);
    batch_destroy(new_rows);
    batch_destroy(kept);
    return rc;
}

static int write_all(struct modify_op *m, struct err *err)
{
    struct target *t = &m->target;
    int rc = 0;
    for (uint32_t b = 0; rc == 0 && b < m->old_rows.n; b++)
        rc = target_check_untouched(t, m->old_rows.batches[b], keys_of(m, m->old_rows.batches[b]),
                                    m->update ? "updated" : "deleted", err);
    /* A statement in one batch frees and takes keys in any order; larger ones move keys batch by
     * batch after all deletes. */
    if (rc == 0 && m->update && m->old_rows.n > 1 && m->plan->key_changes)
        return target_replace_all(t, &m->old_rows, &m->new_rows, err);
    for (uint32_t b = 0; rc == 0 && b < m->old_rows.n; b++) {
        struct batch *old = m->old_rows.batches[b];
        rc = m->update ? target_replace(t, old, m->new_rows.batches[b], err)
                       : target_remove(t, old, m->plan->role.leaves ? keys_of(m, old) : NULL, err);
    }
    return rc;
}

/* Writes what was prepared. */
static int write_prepared(struct modify_op *m, struct err *err)
{
    int rc = write_all(m, err);
    for (uint32_t b = 0; rc == 0 && b < m->old_rows.n; b++) {
        struct batch *old = m->old_rows.batches[b];
        struct batch *new_rows = m->update ? m->new_rows.batches[b] : NULL;
        if (m->plan->role.counts)
            m->op.x->affected += old->n_rows;
        if (m->returns && !m->op.by_row)
            rc = add_output(m, old, new_rows, err);
        if (rc == 0 && m->target.triggers)
            rc = triggers_note(&m->target, old, new_rows, err);
    }
    batch_list_clear(&m->old_rows);
    batch_list_clear(&m->new_rows);
    return rc;
}

static int finish_modify(struct modify_op *m, struct err *err)
{
    batch_list_clear(&m->in);
    int rc = removals_write(&m->removals, &m->target, err);
    if (rc == 0)
        rc = write_prepared(m, err);
    return rc ? rc : writers_settle(&m->foreign, m->plan->role.shares, err);
}

/* Columns of the row that a DELETE has no use for; NULL: none. A row that has changed is read anew.
 */
static bool *find_unused(struct modify_op *m)
{
    const struct target *t = &m->target;
    if (m->update || m->returns || t->triggers || t->plan->foreign_keys.n || m->plan->role.shares ||
        m->plan->role.leaves)
        return NULL;
    bool *unused = memset(arena_alloc(&m->arena, t->n_row), 1, t->n_row);
    for (const struct target_index *x = t->indexes; x < t->indexes + t->n_indexes; x++) {
        if (x->plan->items.n || x->exclusion)
            return NULL;
        for (uint32_t k = 0; k < x->plan->key.n; k++)
            if (x->parts[k]->column < PLAN_EXPR_PART)
                unused[x->parts[k]->column] = false;
        for (uint32_t i = 0; i < x->plan->inputs.n; i++)
            unused[plan_list_get(&t->x->plan->plan, x->plan->inputs, i)] = false;
    }
    return unused;
}

/* What is unused is neither decoded nor kept. */
static int keep_used(struct modify_op *m, const bool *unused, struct err *err)
{
    struct batch *in;
    int rc = 0;
    while (!rc && !(rc = op_next(m->op.child[0], BATCH_ROWS, &in, err)) && in) {
        struct batch used = *in;
        used.cols = arena_memdup(in->arena, in->cols, in->n_cols * sizeof *in->cols);
        for (uint32_t c = 0; c < m->target.n_row; c++) {
            struct datum null = datum_null((enum phys_kind)in->cols[c].kind);
            null.dec_scale = in->cols[c].dec_scale;
            if (unused[c])
                vec_const(&used.cols[c], &null, in->n_rows, in->arena);
        }
        rc = batch_list_add(m->op.x, &m->in, &used, "DELETE", err);
        batch_destroy(in);
    }
    return rc;
}

static int read_input(struct modify_op *m, struct err *err)
{
    target_watch(&m->target);
    int rc = m->target.triggers ? triggers_begin(&m->target, &m->writes_each, err) : 0;
    m->writes_each |= m->op.x->sees_writes;
    if (rc)
        return rc;
    const bool *unused = find_unused(m);
    return unused ? keep_used(m, unused, err)
                  : batch_list_fill(&m->in, m->op.child[0], "UPDATE", err);
}

static int write_each(struct modify_op *m, const struct batch *rows, struct err *err)
{
    int rc = 0;
    for (uint32_t i = 0; rc == 0 && i < batch_count(rows); i++) {
        struct batch *row = batch_slice(m->op.x, rows, i, 1);
        rc = prepare_batch(m, row, err);
        batch_destroy(row);
        if (rc == 0)
            rc = write_prepared(m, err);
    }
    return rc;
}

/* Batches from `first` on that are deleted by one request. */
static uint32_t count_together(const struct modify_op *m, uint32_t first, uint32_t *rows)
{
    uint32_t b = first;
    *rows = 0;
    while (!m->update && !m->may_repeat && b < m->in.n && may_write_at_once(m, m->in.batches[b]) &&
           *rows + m->in.batches[b]->n_rows <= REMOVALS_REQUEST_ROWS)
        *rows += m->in.batches[b++]->n_rows;
    return b - first;
}

static int delete_together(struct modify_op *m, struct batch **batches, uint32_t n, uint32_t rows,
                           struct err *err)
{
    struct arena arena;
    arena_init(&arena, m->op.x->env.account);
    struct bytes_view *keys = arena_alloc(&arena, rows * sizeof *keys);
    uint8_t *results = arena_alloc(&arena, rows);
    for (uint32_t b = 0, at = 0; b < n; at += batches[b++]->n_rows)
        memcpy(keys + at, keys_of(m, batches[b]), batches[b]->n_rows * sizeof *keys);
    int rc = target_write_unchanged(&m->target, keys, rows, NULL, results, err);
    m->deleted = results;
    for (uint32_t b = 0; rc == 0 && b < n; b++)
        rc = prepare_batch(m, batches[b], err);
    m->deleted = NULL;
    arena_done(&arena);
    return rc;
}

static int run_modify(struct modify_op *m, struct err *err)
{
    int rc = read_input(m, err);
    for (uint32_t b = 0, n, rows; rc == 0 && b < m->in.n; b += n ? n : 1) {
        n = count_together(m, b, &rows);
        if (n > 1)
            rc = delete_together(m, m->in.batches + b, n, rows, err);
        else
            rc = m->writes_each ? write_each(m, m->in.batches[b], err)
                                : prepare_batch(m, m->in.batches[b], err);
    }
    return rc ? rc : finish_modify(m, err);
}

/* The next row as it will be, before the one after it is computed; all are written at the end. */
static int next_by_row(struct modify_op *m, struct batch **out, struct err *err)
{
    struct exec *x = m->op.x;
    uint32_t at = m->at / BATCH_ROWS;
    int rc = m->filled ? 0 : read_input(m, err);
    m->filled = true;
    for (; rc == 0 && !*out && at < m->in.n; at = m->at / BATCH_ROWS) {
        struct batch *rows = m->in.batches[at], *row;
        uint32_t i = m->at % BATCH_ROWS, before = m->old_rows.n;
        m->at = i + 1 < batch_count(rows) ? m->at + 1 : (at + 1) * BATCH_ROWS;
        row = batch_slice(x, rows, i, 1);
        rc = prepare_batch(m, row, err);
        batch_destroy(row);
        if (rc == 0 && m->old_rows.n > before)
            rc = add_output(m, m->old_rows.batches[before],
                            m->update ? m->new_rows.batches[before] : NULL, err);
        if (rc == 0 && m->writes_each)
            rc = write_prepared(m, err);
        if (rc == 0 && m->out.n) {
            *out = m->out.batches[0];
            m->out.n = 0;
        }
    }
    if (rc || *out || m->done)
        return rc;
    m->done = true;
    return finish_modify(m, err);
}

static int next_modify(struct op *op, uint32_t rows_max, struct batch **out, struct err *err)
{
    struct modify_op *m = (struct modify_op *)op;
    if (op->by_row)
        return next_by_row(m, out, err);
    if (!m->done) {
        int rc = run_modify(m, err);
        if (rc)
            return rc;
        m->done = true;
    }
    if (m->at == m->out.n)
        return 0;
    *out = m->out.batches[m->at];
    m->out.batches[m->at++] = NULL;
    return 0;
}

static void close_modify(struct op *op)
{
    struct modify_op *m = (struct modify_op *)op;
    struct batch_list *all[] = {&m->in,  &m->old_rows,      &m->new_rows,
                           &m->out, &m->foreign.added, &m->foreign.removed};
    for (size_t i = 0; i < sizeof all / sizeof *all; i++)
        batch_list_clear(all[i]);
    removals_done(&m->removals);
    triggers_close(&m->target);
    row_table_done(&m->touched);
    arena_done(&m->arena);
}

/* For a partition's next rows, of the same statement. */
static void rewind_modify(struct op *op)
{
    struct modify_op *m = (struct modify_op *)op;
    batch_list_clear(&m->out);
    m->at = 0;
    m->done = m->filled = false;
}

static bool is_one_scan(const struct op *op)
{
    while (op && (op->plan->kind == PLAN_OP_FILTER || op->plan->kind == PLAN_OP_PROJECT))
        op = op->child[0];
    return op && op->plan->kind == PLAN_OP_SCAN;
}

static const struct op_vtable modify_vtable = {next_modify, rewind_modify, close_modify};

int op_plan_modify(struct exec *x, const struct plan_modify *plan, struct op **out, struct err *err)
{
    if (!x->env.txn)
        return err_set(err, ERR_INTERNAL_ERROR, "a fragment may not write");
    int rc = op_new(x, &plan->op, sizeof(struct modify_op), &modify_vtable, out, err);
    if (rc)
        return rc;
    struct modify_op *m = (struct modify_op *)*out;
    m->plan = plan;
    m->op.pure = false;
    m->update = plan->command == PLAN_UPDATE;
    m->returns = plan->role.returns;
    m->may_repeat = !is_one_scan(m->op.child[0]);
    m->foreign.t = &m->target;
    m->foreign.moved = m->update ? &m->foreign.added : NULL;
    arena_init(&m->arena, x->env.account);
    row_table_init(&m->touched, 1, &m->arena);
    rc = target_open(x, plan->target, &m->target, err);
    m->target.check_rows = exclusion_end_statement;
    if (rc == 0)
        rc = triggers_open(&m->target, err);
    if (rc)
        return rc;
    uint32_t n = m->target.n_row, *columns = op_alloc(x, sizeof *columns * (n + 1)),
             *types = op_alloc(x, sizeof *types * (n + 1));
    for (uint32_t i = 0; i < n; i++) {
        columns[i] = i;
        types[i] = m->target.cols[i]->type_oid;
    }
    m->lock = (struct relock){.x = x,
                              .schema = m->target.indexes[0].schema,
                              .columns = columns,
                              .ids = target_ids(&m->target),
                              .n_columns = n,
                              .key = n,
                              .types = types,
                              .wait = KV_WAIT,
                              .mode = m->update && !plan->key_changes ? KV_LOCK_NO_KEY_UPDATE
                                                                      : KV_LOCK_UPDATE};
    m->set = op_alloc(x, sizeof *m->set * (plan->set.n + 1));
    for (uint32_t i = 0; rc == 0 && i < plan->set.n; i++)
        rc = program_open(x, plan_list_get(&x->plan->plan, plan->set, i), &m->set[i], err);
    for (uint32_t i = 0; rc == 0 && i < plan->set.n; i++)
        op_runs(&m->op, &m->set[i]);
    return rc ? rc : program_open(x, plan->recheck, &m->recheck, err);
}
