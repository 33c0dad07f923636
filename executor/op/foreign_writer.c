/* foreign_writer.c: INSERT, UPDATE and DELETE on a foreign table.
 *
 * For each row the order is: new values, BEFORE ROW triggers, generated columns, policies, the
 * remote write, check options of views, and the events of AFTER triggers. The last two see the row
 * that the server returns. As in PostgreSQL, the table's own constraints are not checked.
 *
 * An UPDATE or DELETE reads all its input first, so that no remote scan meets its writes. The
 * server refuses to write a row that has changed since that scan, so there is no recheck.
 */
#include "executor/op/foreign_writer.h"

#include <string.h>

#include "base/runtime/compute.h"
#include "executor/batch_queue.h"
#include "executor/foreign_write.h"
#include "executor/rows/vector.h"
#include "executor/write/after_queue.h"
#include "executor/write/trigger.h"
#include "executor/write/writers.h"
#include "planner/plan/plan_foreign_write.h"
#include "types/change/change_names.h"

struct foreign_writer {
    struct op op;
    const struct plan_fire *plan;
    const struct plan_foreign_write *foreign;
    struct target target;
    struct program *set;
    uint32_t *types;
    struct type_env env;
    struct foreign_write request; /* The members that all requests share. */
    struct batch_queue in, out;
    struct batch *current; /* The input batch that is being written, up to `at`. */
    uint32_t at;
    bool is_filled, is_done;
    bool looks_at_rows; /* A BEFORE ROW trigger may look for the rows before its own. */
};

/* The rows that the server has returned for one request. */
struct answer {
    struct foreign_writer *w;
    uint32_t capacity;
    struct batch *rows; /* It has the columns of request.returned, or is NULL. */
    uint16_t *indexes;  /* The row of the request to which each belongs. */
};

static uint32_t position_at(const struct foreign_writer *w, struct plan_list list, uint32_t i)
{
    return plan_list_get(&w->op.x->plan->plan, list, i);
}

static struct batch *pick_rows(struct exec *x, const struct batch *rows, const uint16_t *indexes,
                               uint32_t count)
{
    struct batch view = *rows;
    view.sel = (uint16_t *)indexes;
    view.n_sel = count;
    return batch_slice(x, &view, 0, count);
}

/* Replaces the dense batch *rows, which may be NULL, by its live rows. */
static void keep_live(struct exec *x, struct batch **rows, const bool *live)
{
    struct batch *all = *rows;
    if (!all || !memchr(live, false, all->n_rows))
        return;
    uint16_t *indexes = arena_array(all->arena, uint16_t, all->n_rows + 1);
    uint32_t count = 0;
    for (uint32_t i = 0; i < all->n_rows; i++)
        if (live[i])
            indexes[count++] = (uint16_t)i;
    *rows = pick_rows(x, all, indexes, count);
    batch_destroy(all);
}

/* ---- answers ---- */

static int take_row(void *ctx, uint32_t index, const struct foreign_value *values, struct err *err)
{
    struct answer *a = ctx;
    struct foreign_writer *w = a->w;
    if (!a->rows) {
        a->rows = batch_create(w->request.returned_count, w->op.x->env.account);
        a->indexes = arena_array(a->rows->arena, uint16_t, a->capacity);
        for (uint32_t c = 0; c < a->rows->n_cols; c++)
            vec_alloc(&a->rows->cols[c],
                      (enum phys_kind)w->target.cols[position_at(w, w->foreign->returned, c)]->kind,
                      a->capacity, a->rows->arena);
    }
    uint32_t row = a->rows->n_rows;
    if (bug_if(row == a->capacity, err))
        return err->code;
    for (uint32_t c = 0; c < a->rows->n_cols; c++) {
        struct datum value;
        if (foreign_value_parse(&w->env, w->request.table, w->request.returned[c], values[c],
                                a->rows->arena, &value, err))
            return err->code;
        value = datum_copy(&value, a->rows->arena); /* It may point into the wrapper's row. */
        vec_put_value(&a->rows->cols[c], row, w->types[position_at(w, w->foreign->returned, c)],
                      &value, a->rows->arena);
    }
    task_tick(w->op.x->env.task, a->rows->n_cols + 1);
    a->indexes[a->rows->n_rows++] = (uint16_t)index;
    return mem_is_over(w->op.x->env.account) ? exec_no_memory(w->op.x, "RETURNING", err) : 0;
}

/* Makes `rows`, which has as many rows as the answer, refer to the answer's columns. */
static void apply_answer(const struct answer *a, struct batch *rows)
{
    for (uint32_t c = 0; c < a->rows->n_cols; c++) {
        a->rows->cols[c].n = a->rows->n_rows;
        rows->cols[position_at(a->w, a->w->foreign->returned, c)] = a->rows->cols[c];
    }
}

/* Queues the full rows in `rows` for RETURNING, followed by the carried columns of `old`. */
static int queue_output(struct foreign_writer *w, const struct batch *rows, const struct batch *old,
                        struct err *err)
{
    uint32_t width = w->target.n_row;
    struct batch view = *rows;
    view.n_cols = w->op.plan->n_cols;
    view.cols = arena_array(rows->arena, struct vec, view.n_cols + 1);
    for (uint32_t c = 0; c < view.n_cols; c++)
        view.cols[c] = c < width || !old ? rows->cols[c] : old->cols[c + 1];
    return batch_queue_push(w->op.x, &w->out, &view, "RETURNING", err);
}

static int report_rows(const struct answer *a, const struct batch *all_old, const struct batch *all,
                       struct err *err)
{
    struct foreign_writer *w = a->w;
    uint32_t count = a->rows->n_rows;
    bool has_new = w->plan->command != PLAN_DELETE;
    struct batch *old = all_old ? pick_rows(w->op.x, all_old, a->indexes, count) : NULL;
    struct batch *rows = pick_rows(w->op.x, all, a->indexes, count);
    apply_answer(a, rows);
    int rc = has_new ? target_check_views(&w->target, rows, err) : 0;
    if (!rc && w->plan->role.returns)
        rc = queue_output(w, rows, old, err);
    if (!rc)
        rc = after_queue_add_rows(&w->target, old, has_new ? rows : NULL, err);
    batch_destroy(rows);
    batch_destroy(old);
    return rc;
}

/* ---- requests ---- */

static int send_request(struct foreign_writer *w, struct foreign_write *request, struct err *err)
{
    struct exec *x = w->op.x;
    bool computes = compute_hold(x->env.task);
    int rc = x->env.write_foreign(x->env.task, x->env.foreign_ctx, request, err);
    compute_close(x->env.task, computes);
    if (!rc && w->plan->role.counts)
        x->affected += request->written_count;
    return rc;
}

/* The server has another search path, so the name in a value such as a regclass is qualified. */
static int put_text(const struct type_env *env, uint32_t type, const struct datum *value,
                    struct buf *out, struct err *err)
{
    if (!change_names_are_needed(type))
        return type_out(env, type, value, out, err);
    struct buf names = {0};
    struct change_column column = {.type = type};
    struct datum copy = *value;
    int rc = change_names_add(env, type, value, &names, err);
    struct change_row row = {
        .values = &copy, .names = names.data, .names_len = (uint32_t)names.len};
    rc = rc ? rc : change_put_value(env, &row, &column, false, out, err);
    buf_done(&names);
    return rc;
}

static int print_value(const struct foreign_writer *w, uint32_t type, const struct datum *value,
                       struct arena *arena, struct foreign_value *out, struct err *err)
{
    *out = (struct foreign_value){0};
    if (value->null)
        return 0;
    struct buf text = {0};
    int rc = put_text(&w->env, type, value, &text, err);
    if (!rc)
        *out = (struct foreign_value){arena_strndup(arena, buf_text(&text), text.len),
                                      (uint32_t)text.len};
    buf_done(&text);
    if (!rc && mem_is_over(w->op.x->env.account))
        return exec_no_memory(w->op.x, "A write to a foreign table", err);
    return rc;
}

static int encode_row(struct foreign_writer *w, const struct batch *old,
                      const struct batch *new_rows, uint32_t row, struct foreign_value *out,
                      struct err *err)
{
    for (uint32_t i = 0; new_rows && i < w->foreign->assigned.n; i++) {
        uint32_t c = position_at(w, w->foreign->assigned, i);
        struct datum value = vec_datum(&new_rows->cols[c], row);
        if (print_value(w, w->types[c], &value, new_rows->arena, out++, err))
            return err->code;
    }
    if (old) {
        const struct bytes_view *keys = old->cols[w->target.n_row].data;
        *out = (struct foreign_value){(const char *)view_data(&keys[row]), keys[row].len};
    }
    return compute_check(1, err);
}

/* Both batches are dense. `old` is NULL for an INSERT, and is `rows` for a DELETE. */
static int send_rows(struct foreign_writer *w, const struct batch *old, const struct batch *rows,
                     struct err *err)
{
    const struct batch *new_rows = w->plan->command == PLAN_DELETE ? NULL : rows;
    struct answer answer = {w, rows->n_rows};
    struct foreign_write request = w->request;
    request.row_count = rows->n_rows;
    request.row_width = request.assigned_count + (old != NULL);
    struct foreign_value *values =
        arena_array(rows->arena, struct foreign_value, rows->n_rows * request.row_width + 1);
    for (uint32_t row = 0; row < rows->n_rows; row++)
        if (encode_row(w, old, new_rows, row, values + (size_t)row * request.row_width, err))
            return err->code;
    request.rows = values;
    request.on_row = w->plan->role.returns || request.returned_count ? take_row : NULL;
    request.ctx = &answer;
    int rc = send_request(w, &request, err);
    if (!rc && answer.rows)
        rc = report_rows(&answer, old, rows, err);
    batch_destroy(answer.rows);
    return rc;
}

static int make_new_rows(struct foreign_writer *w, struct batch *old, struct batch **out,
                         struct err *err)
{
    struct batch *rows = *out = batch_slice(w->op.x, old, 0, old->n_rows);
    uint32_t n_ok;
    if (programs_eval(w->op.x, w->set, w->plan->set.n, w->types, old, rows->cols, &n_ok, err))
        return err->code;
    for (uint32_t c = 0; c < w->plan->set.n; c++)
        vec_flatten(&rows->cols[c], NULL, 0, old->arena);
    rows->n_cols = w->target.n_row;
    return 0;
}

/* Writes the rows of the dense batches, which it may replace. */
static int fire_and_send(struct foreign_writer *w, struct batch **old, struct batch **new_rows,
                         struct err *err)
{
    struct target *t = &w->target;
    bool live[BATCH_ROWS];
    memset(live, true, sizeof live);
    if (t->triggers && triggers_before(t, *old, NULL, *new_rows, live, err))
        return err->code;
    keep_live(w->op.x, new_rows, live);
    keep_live(w->op.x, old, live);
    const struct batch *rows = *new_rows ? *new_rows : *old;
    if (!rows || !rows->n_rows)
        return 0;
    if (*new_rows && target_prepare_foreign(t, *new_rows, *old != NULL, w->plan->role.leaves, err))
        return err->code;
    return send_rows(w, *old, rows, err);
}

static int write_rows(struct foreign_writer *w, struct batch *take_rows, struct err *err)
{
    struct batch *old = NULL, *new_rows = NULL;
    int rc = 0;
    if (w->plan->command == PLAN_INSERT) {
        new_rows = target_full_rows(&w->target, take_rows);
        batch_destroy(take_rows);
    } else {
        bool live[BATCH_ROWS];
        memset(live, true, sizeof live);
        old = take_rows;
        rc = writers_claim(w->op.x, w->target.plan->table_oid, &old->cols[w->target.n_row],
                           old->n_rows, live, true, err);
        keep_live(w->op.x, &old, live);
        if (!rc && w->plan->command == PLAN_UPDATE && old->n_rows)
            rc = make_new_rows(w, old, &new_rows, err);
    }
    /* The new rows may refer to the memory of the old ones, so they get their own. */
    if (!rc && old && new_rows) {
        struct batch *computed = new_rows;
        new_rows = batch_slice(w->op.x, computed, 0, computed->n_rows);
        batch_destroy(computed);
    }
    if (!rc)
        rc = fire_and_send(w, &old, &new_rows, err);
    batch_destroy(new_rows);
    batch_destroy(old);
    return rc;
}

/* Returns how many rows, starting at `first`, go into one request. A request is copied several
 * times, so its size is limited. Encoded vectors are not counted, because storage bounds them. */
static uint32_t count_request_rows(const struct batch *rows, uint32_t first)
{
    enum { REQUEST_BYTES_MAX = 1 << 20 };
    uint32_t end = first;
    for (size_t bytes = 0; end < batch_count(rows) && bytes < REQUEST_BYTES_MAX; end++) {
        for (const struct vec *v = rows->cols; v < rows->cols + rows->n_cols; v++) {
            if (v->kind != PHYS_BYTES || v->form == VEC_ENCODED)
                continue;
            struct datum value = vec_datum(v, batch_row(rows, end));
            bytes += value.null ? 0 : value.u.bytes.len;
        }
    }
    return end - first;
}

/* Writes some more rows, or sets w->is_done. */
static int write_next_rows(struct foreign_writer *w, struct err *err)
{
    struct op *child = w->op.child[0];
    bool is_single = w->op.by_row || w->looks_at_rows || w->op.x->sees_writes;
    if (w->plan->command != PLAN_INSERT && !w->is_filled) {
        w->is_filled = true;
        if (batch_queue_fill(&w->in, child, "A write to a foreign table", err))
            return err->code;
    }
    if (!w->current || w->at == batch_count(w->current)) {
        batch_destroy(w->current);
        w->current = NULL;
        w->at = 0;
        if (w->is_filled ? batch_queue_pop(w->op.x, &w->in, &w->current, err)
                         : op_next(child, is_single ? 1 : BATCH_ROWS, &w->current, err))
            return err->code;
    }
    w->is_done = !w->current;
    if (!w->current || w->at == batch_count(w->current))
        return 0;
    uint32_t first = w->at;
    w->at += is_single ? 1 : count_request_rows(w->current, first);
    return write_rows(w, batch_slice(w->op.x, w->current, first, w->at - first), err);
}

/* ---- a whole statement ---- */

static int flush_answer(struct answer *a, struct err *err)
{
    struct foreign_writer *w = a->w;
    struct batch rows = *a->rows;
    rows.n_cols = w->target.n_row;
    rows.cols = arena_array(rows.arena, struct vec, rows.n_cols + 1);
    for (uint32_t c = 0; c < rows.n_cols; c++) {
        struct datum null = datum_null((enum phys_kind)w->target.cols[c]->kind);
        null.dec_scale = w->target.cols[c]->dec_scale;
        vec_const(&rows.cols[c], &null, rows.n_rows, rows.arena);
    }
    apply_answer(a, &rows);
    int rc = queue_output(w, &rows, NULL, err);
    batch_destroy(a->rows);
    a->rows = NULL;
    return rc;
}

static int take_statement_row(void *ctx, uint32_t index, const struct foreign_value *values,
                              struct err *err)
{
    enum { BATCH_BYTES_MAX = 4 << 20 };
    struct answer *a = ctx;
    if (take_row(a, index, values, err))
        return err->code;
    bool is_full = a->rows->n_rows == BATCH_ROWS || a->rows->arena->total_bytes > BATCH_BYTES_MAX;
    return is_full ? flush_answer(a, err) : 0;
}

static int send_statement(struct foreign_writer *w, const struct batch *params, struct err *err)
{
    const struct plan *bytes = &w->op.x->plan->plan;
    const struct plan_op *child = w->op.child[0]->plan;
    struct answer answer = {w, BATCH_ROWS};
    struct foreign_write request = w->request;
    struct foreign_value *values =
        arena_array(params->arena, struct foreign_value, child->n_cols + 1);
    for (uint32_t c = 0; c < child->n_cols; c++) {
        struct datum value = vec_datum(&params->cols[c], batch_row(params, 0));
        if (print_value(w, plan_at(bytes, child->cols, struct plan_col)[c].type_oid, &value,
                        params->arena, &values[c], err))
            return err->code;
    }
    request.statement = plan_str(bytes, w->foreign->statement);
    request.rows = values;
    request.row_count = 1;
    request.row_width = child->n_cols;
    request.on_row = w->plan->role.returns ? take_statement_row : NULL;
    request.ctx = &answer;
    int rc = send_request(w, &request, err);
    if (!rc && answer.rows)
        rc = flush_answer(&answer, err);
    batch_destroy(answer.rows);
    return rc;
}

static int write_whole(struct foreign_writer *w, struct err *err)
{
    struct batch *params;
    if (op_next(w->op.child[0], 1, &params, err))
        return err->code;
    w->is_done = true;
    int rc = params ? send_statement(w, params, err) : 0;
    batch_destroy(params);
    return rc;
}

/* ---- the operator ---- */

static int next_written(struct op *op, uint32_t rows_max, struct batch **out, struct err *err)
{
    struct foreign_writer *w = (struct foreign_writer *)op;
    if (w->target.triggers && triggers_begin(&w->target, &w->looks_at_rows, err))
        return err->code;
    while (!w->is_done && (!op->by_row || batch_queue_is_empty(&w->out))) {
        if (w->foreign->statement ? write_whole(w, err) : write_next_rows(w, err))
            return err->code;
        if (w->is_done && writers_finish_target(&w->target, w->plan->role, err))
            return err->code;
    }
    return batch_queue_pop(op->x, &w->out, out, err);
}

/* Prepares for a partition's next rows. */
static void rewind_written(struct op *op)
{
    struct foreign_writer *w = (struct foreign_writer *)op;
    batch_queue_clear(&w->in);
    batch_queue_clear(&w->out);
    batch_destroy(w->current);
    w->current = NULL;
    w->is_filled = w->is_done = false;
}

static const struct cat_column *const *find_columns(struct foreign_writer *w, struct plan_list list)
{
    const struct cat_column **columns =
        op_alloc(w->op.x, sizeof(struct cat_column *) * (list.n + 1));
    for (uint32_t i = 0; i < list.n; i++) {
        const char *name = target_column(&w->target, position_at(w, list, i));
        if (!(columns[i] = cat_column_named(w->request.table->relation, name)))
            return NULL;
    }
    return columns;
}

static int open_request(struct foreign_writer *w, struct err *err)
{
    struct exec *x = w->op.x;
    struct foreign_write *r = &w->request;
    *r =
        (struct foreign_write){.view = x->env.view,
                               .table = catalog_view_object(x->env.view, w->target.plan->table_oid),
                               .account = x->env.account,
                               .role = w->foreign->role,
                               .command = w->plan->command,
                               .ignores_conflicts = w->foreign->ignores_conflicts,
                               .assigned_count = w->foreign->assigned.n,
                               .returned_count = w->foreign->returned.n};
    if (bug_if(!r->table, err))
        return err->code;
    r->assigned = find_columns(w, w->foreign->assigned);
    r->returned = find_columns(w, w->foreign->returned);
    if (bug_if(!r->assigned || !r->returned, err))
        return err->code;
    return x->env.write_foreign(x->env.task, x->env.foreign_ctx, r, err);
}

int foreign_writer_open(struct exec *x, const struct plan_fire *plan, struct op **out,
                        struct err *err)
{
    static const struct op_vtable vtable = {next_written, rewind_written, rewind_written};
    if (bug_if(!x->env.write_foreign, err) ||
        op_new(x, &plan->op, sizeof(struct foreign_writer), &vtable, out, err))
        return err->code;
    struct foreign_writer *w = (struct foreign_writer *)*out;
    struct target *t = &w->target;
    w->plan = plan;
    w->foreign = plan_at(&x->plan->plan, plan->foreign, struct plan_foreign_write);
    w->op.pure = false;
    w->env = foreign_value_env(target_env(x));
    if (target_open(x, plan->target, t, err) || triggers_open(t, err))
        return err->code;
    w->op.by_row = writers_interleave(t, plan->role);
    w->types = op_alloc(x, sizeof *w->types * (t->n_row + 1));
    for (uint32_t i = 0; i < t->n_row; i++)
        w->types[i] = t->cols[i]->type_oid;
    w->set = op_alloc(x, sizeof *w->set * (plan->set.n + 1));
    for (uint32_t i = 0; i < plan->set.n; i++) {
        if (program_open(x, position_at(w, plan->set, i), &w->set[i], err))
            return err->code;
        op_runs(&w->op, &w->set[i]);
    }
    return open_request(w, err);
}
