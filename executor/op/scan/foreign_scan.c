/* foreign_scan.c: reads a foreign table through its wrapper (executor/foreign_host.h).
 *
 * The scan is opened when the first row is needed or before a write to its server, and again after
 * each rewind. A batch ends where the wrapper would have to wait for the server, so that rows are
 * not held back.
 *
 * In a recursive term, the rows are stored and read again instead. A new remote query would see
 * what the statement has written, and the recursion might never end. */
#include "base/runtime/compute.h"
#include "executor/batch_store.h"
#include "executor/exec_int.h"
#include "planner/catalog/foreign.h"

enum { BATCH_BYTES_MAX = 1 << 20 };

struct foreign_op {
    struct op op;
    const struct plan_foreign_scan *plan;
    const int32_t *attnums;
    const struct cat_object *table;
    struct program *params;
    struct type_env env;
    struct foreign_scan *scan; /* It is NULL until the scan is opened. */
    bool has_begun;            /* A row has been asked for. */
    struct batch_store *store; /* The rows so far, or NULL if they are not stored. */
    struct batch_reader reader;
    uint64_t next_row;
};

static bool is_remote(int32_t attnum)
{
    return attnum && attnum != CATALOG_ROWID;
}

static int print_params(struct foreign_op *f, struct arena *arena, struct foreign_value *out,
                        struct err *err)
{
    struct exec *x = f->op.x;
    struct buf text = {0};
    int rc = 0;
    for (uint32_t i = 0; !rc && i < f->plan->params.n; i++) {
        uint32_t type = plan_list_get(&x->plan->plan, f->plan->param_types, i);
        struct datum value;
        out[i] = (struct foreign_value){0};
        rc = program_scalar(x, &f->params[i], arena, &value, err);
        if (rc || value.null)
            continue;
        buf_reset(&text);
        rc = type_out(&f->env, type, &value, &text, err);
        out[i] = (struct foreign_value){arena_strdup(arena, buf_text(&text)), (uint32_t)text.len};
    }
    buf_done(&text);
    return rc;
}

static int open_scan(struct foreign_op *f, struct err *err)
{
    const struct exec_env *env = &f->op.x->env;
    if (!env->open_foreign_scan)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "reading a foreign table in this command is not supported");
    f->table = catalog_view_object(env->view, f->plan->table_oid);
    if (bug_if(!f->table, err))
        return err->code;
    f->env = foreign_value_env(&env->host->env);
    struct arena arena;
    arena_init(&arena, env->account);
    struct foreign_value *params = arena_array(&arena, struct foreign_value, f->plan->params.n + 1);
    struct foreign_request request = {.view = env->view,
                                      .table = f->table,
                                      .role = f->plan->role,
                                      .query = plan_str(&f->op.x->plan->plan, f->plan->query),
                                      .params = params,
                                      .param_count = f->plan->params.n,
                                      .account = env->account,
                                      .is_early = !f->has_begun};
    for (uint32_t i = 0; i < f->plan->attnums.n; i++)
        request.column_count += is_remote(f->attnums[i]);
    int rc = print_params(f, &arena, params, err);
    if (!rc)
        rc = env->open_foreign_scan(env->task, env->foreign_ctx, &request, &f->scan, err);
    else if (request.is_early)
        rc = 0; /* The error is raised again if a row is ever needed. */
    arena_done(&arena);
    return rc;
}

static void close_foreign(struct op *op)
{
    struct foreign_op *f = (struct foreign_op *)op;
    if (f->scan)
        f->scan->close(f->scan);
    f->scan = NULL;
    batch_reader_done(&f->reader);
    batch_store_destroy(op->x->env.task, f->store);
    f->store = NULL;
}

/* A rollback that has closed an early scan on the server has also undone the writes after it. */
static void forget_undone_scan(struct foreign_op *f)
{
    if (f->scan && !f->has_begun && f->scan->is_undone(f->scan))
        close_foreign(&f->op);
}

/* Computes output column `c`. If the server sends a value for it, that is `text`. */
static int read_value(const struct foreign_op *f, uint32_t c, const struct foreign_value *text,
                      struct arena *arena, struct datum *out, struct err *err)
{
    const struct plan_col *col =
        &plan_at(&f->op.x->plan->plan, f->op.plan->cols, struct plan_col)[c];
    int32_t attnum = f->attnums[c];
    if (attnum == PLAN_FOREIGN_COMPUTED) {
        const struct cat_column result = {
            .name = "?column?", .type_oid = col->type_oid, .typmod = col->typmod};
        return foreign_value_parse(&f->env, f->table, &result, *text, arena, out, err);
    }
    if (attnum > 0 && attnum != CATALOG_ROWID)
        return foreign_value_parse(&f->env, f->table, cat_column_at(f->table->relation, attnum),
                                   *text, arena, out, err);

    *out = datum_null((enum phys_kind)col->kind);
    if (attnum < 0 && text->data) /* The identity of the row is kept as its text. */
        *out = datum_bytes(text->data, text->len);
    if (attnum == CATALOG_ROWID) /* It only tells a row from the nulls of an outer join. */
        *out = datum_i64(0);
    return 0;
}

/* Appends a row to `b`, and adds the size of its text to *bytes. */
static int add_row(struct foreign_op *f, const struct foreign_value *text, struct batch *b,
                   size_t *bytes, struct err *err)
{
    const struct plan_col *cols = plan_at(&f->op.x->plan->plan, f->op.plan->cols, struct plan_col);
    for (uint32_t c = 0; c < f->plan->attnums.n; c++) {
        struct datum value;
        if (read_value(f, c, text, b->arena, &value, err))
            return err->code;
        if (is_remote(f->attnums[c]))
            *bytes += text++->len;
        value = datum_copy(&value, b->arena); /* It may point into the wrapper's row. */
        vec_put_value(&b->cols[c], b->n_rows, cols[c].type_oid, &value, b->arena);
    }
    b->n_rows++;
    return 0;
}

static int fetch_batch(struct foreign_op *f, uint32_t rows_max, struct batch **out, struct err *err)
{
    struct op *op = &f->op;
    struct task *task = op->x->env.task;
    const struct foreign_value *row;
    if ((!f->scan && open_scan(f, err)) || f->scan->next(task, f->scan, &row, err))
        return err->code;
    if (!row)
        return 0;
    uint32_t n_cols = op->plan->n_cols, capacity = op_want(op, rows_max);
    const struct plan_col *cols = plan_at(&op->x->plan->plan, op->plan->cols, struct plan_col);
    struct batch *b = *out = batch_for(op->x, n_cols);
    for (uint32_t c = 0; c < n_cols; c++)
        vec_alloc(&b->cols[c], (enum phys_kind)cols[c].kind, capacity, b->arena);
    size_t bytes = 0;
    int rc = 0;
    while (!rc && row) {
        rc = add_row(f, row, b, &bytes, err);
        rc = rc ? rc : compute_check(n_cols, err);
        if (rc || b->n_rows == capacity || bytes >= BATCH_BYTES_MAX || !f->scan->is_ready(f->scan))
            break;
        rc = f->scan->next(task, f->scan, &row, err);
    }
    uint32_t count = b->n_rows;
    b->n_rows = capacity;
    batch_cut(b, count);
    op->actual.scanned += count;
    if (rc)
        op_fail_later(op, err);
    return 0;
}

static bool has_fixed_params(const struct foreign_op *f)
{
    for (uint32_t i = 0; i < f->plan->params.n; i++)
        if (f->params[i].traits & (EXPR_HAS_OUTER | EXPR_HAS_SUBPLAN | EXPR_HAS_HOST))
            return false;
    return true;
}

static bool is_in_recursive_term(const struct exec *x)
{
    for (uint32_t i = 0; i < x->n_spools; i++)
        if (x->spools[i] && x->spools[i]->working)
            return true;
    return false;
}

static int next_foreign(struct op *op, uint32_t rows_max, struct batch **out, struct err *err)
{
    struct foreign_op *f = (struct foreign_op *)op;
    const struct exec_env *env = &op->x->env;
    forget_undone_scan(f);
    if (!f->has_begun && is_in_recursive_term(op->x) && has_fixed_params(f))
        f->store = batch_store_create(env->account, env->spill);
    f->has_begun = true;

    struct batch *b = NULL;
    bool is_stored = f->next_row < batch_store_rows(f->store);
    int rc = is_stored
                 ? batch_store_read(env->task, f->store, &f->reader, f->next_row, rows_max, &b, err)
                 : fetch_batch(f, rows_max, &b, err);
    if (rc || !b)
        return rc;
    if (!is_stored && f->store && batch_store_add(env->task, f->store, b, err)) {
        batch_destroy(b);
        return err->code;
    }

    f->next_row += batch_count(b);
    *out = b;
    return 0;
}

static void rewind_foreign(struct op *op)
{
    struct foreign_op *f = (struct foreign_op *)op;
    f->next_row = 0;
    if (f->has_begun && !f->store)
        close_foreign(op);
}

static const struct op_vtable foreign_vtable = {
    .next = next_foreign, .rewind = rewind_foreign, .close = close_foreign};

int op_plan_foreign_scan(struct exec *x, const struct plan_foreign_scan *plan, struct op **out,
                         struct err *err)
{
    if (op_new(x, &plan->op, sizeof(struct foreign_op), &foreign_vtable, out, err))
        return err->code;
    struct foreign_op *f = (struct foreign_op *)*out;
    f->plan = plan;
    f->attnums = plan_at(&x->plan->plan, plan->attnums.at, int32_t);
    f->op.pure = false;
    f->op.stays = true;
    f->params = op_alloc(x, sizeof *f->params * (plan->params.n + 1));
    for (uint32_t i = 0; i < plan->params.n; i++) {
        if (program_open(x, plan_list_get(&x->plan->plan, plan->params, i), &f->params[i], err))
            return err->code;
        op_runs(&f->op, &f->params[i]);
    }
    return 0;
}

/* ---- opening before a write ---- */

static bool may_open_early(const struct foreign_op *f, uint32_t mapping_oid)
{
    if (!has_fixed_params(f))
        return false;

    const struct catalog_view *view = f->op.x->env.view;
    const struct cat_object *table = catalog_view_object(view, f->plan->table_oid), *mapping = NULL;
    uint32_t role = f->plan->role ? f->plan->role : view->role_oid;
    struct err missing;
    return table &&
           !foreign_mapping_find(view, foreign_server_of(view, table), role, &mapping, &missing) &&
           mapping->oid == mapping_oid;
}

int exec_open_foreign_scans(struct exec *x, uint32_t mapping_oid, struct err *err)
{
    if (x->is_stopped)
        return 0;
    for (uint32_t i = 0; i < x->plan->head->subplans.n; i++) {
        struct exec_subplan *sub = &x->subplans[i];
        bool is_alternative =
            sub->plan->kind == PLAN_SUB_MANY || sub->plan->kind == PLAN_SUB_GROUPED;
        if (!sub->root && !is_alternative && op_create(x, sub->plan->root, &sub->root, err))
            return err->code;
    }

    for (uint32_t id = 0; id < x->n_ops; id++) {
        if (!x->ops[id] || x->ops[id]->vt != &foreign_vtable)
            continue;
        struct foreign_op *f = (struct foreign_op *)x->ops[id];
        forget_undone_scan(f);
        if (!f->has_begun && !f->scan && may_open_early(f, mapping_oid) && open_scan(f, err))
            return err->code;
    }
    return 0;
}
