/* source.c: operators without input from storage: VALUES, rows pushed from outside, system tables.
 */
#include <stdlib.h>

#include <string.h>

#include "base/runtime/compute.h"
#include "executor/exec_int.h"
#include "executor/write/after_queue.h"
#include "types/expr/leaf.h"
#include "types/type/array.h"

/* ---- VALUES ---- */

struct values_op {
    struct op op;
    const struct plan_values *plan;
    struct program **programs; /* NULL for a cell that is a constant or parameter (leaf.h). */
    uint32_t at;
    bool keeps; /* plan->once, and no $outer value is read */
    struct batch_list kept;
};

/* A function in FROM that is volatile gives one answer to every row that asks. */
static int give_kept(struct values_op *v, struct batch **out, struct err *err)
{
    struct op *op = &v->op;
    if (v->at == v->plan->n_rows)
        return 0;
    if (!v->kept.n) {
        struct batch *b;
        v->keeps = false;
        int rc = op->vt->next(op, BATCH_ROWS, &b, err);
        v->keeps = true;
        if (rc == 0 && op->failed)
            rc = (*err = *op->stop).code;
        if (rc == 0)
            rc = batch_list_add(op->x, &v->kept, b, "a function", err);
        batch_destroy(b);
        if (rc)
            return rc;
    }
    v->at = v->plan->n_rows;
    *out = batch_slice(op->x, v->kept.batches[0], 0, batch_count(v->kept.batches[0]));
    return 0;
}

static int evaluate_cell(struct values_op *v, uint32_t cell, struct arena *arena, struct datum *out,
                         struct err *err)
{
    struct exec *x = v->op.x;
    if (v->programs[cell])
        return program_scalar(x, v->programs[cell], arena, out, err);
    const struct plan *plan = &x->plan->plan;
    const void *leaf = plan->data + plan_list_get(plan, v->plan->cells, cell) - PLAN_CELL_IS_LEAF;
    *out = expr_leaf_value(leaf, x->env.params, x->env.n_params, arena);
    return compute_check(1, err);
}

static int next_values(struct op *op, uint32_t rows_max, struct batch **out, struct err *err)
{
    struct values_op *v = (struct values_op *)op;
    if (v->keeps)
        return give_kept(v, out, err);
    uint32_t n_cols = op->plan->n_cols, left = v->plan->n_rows - v->at,
             n = left < op_want(op, rows_max) ? left : op_want(op, rows_max);
    if (n == 0)
        return 0;
    struct batch *b = batch_for(op->x, n_cols);
    const struct plan_col *cols = plan_at(&op->x->plan->plan, op->plan->cols, struct plan_col);
    for (uint32_t c = 0; c < n_cols; c++)
        vec_alloc(&b->cols[c], (enum phys_kind)cols[c].kind, n, b->arena);
    b->n_rows = n;
    *out = b;
    for (uint32_t r = 0; r < n; r++) {
        for (uint32_t c = 0; c < n_cols; c++) {
            struct datum d;
            int rc = evaluate_cell(v, (v->at + r) * n_cols + c, b->arena, &d, err);
            if (rc) {
                /* The rows before this one come first. */
                op_fail_later(op, err);
                batch_cut(b, r);
                v->at += r;
                return 0;
            }
            vec_put_value(&b->cols[c], r, cols[c].type_oid, &d, b->arena);
        }
    }
    v->at += n;
    return 0;
}

static void rewind_values(struct op *op)
{
    ((struct values_op *)op)->at = 0;
}

static void close_values(struct op *op)
{
    batch_list_clear(&((struct values_op *)op)->kept);
}

static const struct op_vtable values_vtable = {next_values, rewind_values, close_values};

int op_plan_values(struct exec *x, const struct plan_values *plan, struct op **out, struct err *err)
{
    int rc = op_new(x, &plan->op, sizeof(struct values_op), &values_vtable, out, err);
    if (rc)
        return rc;
    struct values_op *v = (struct values_op *)*out;
    v->plan = plan;
    v->programs = op_alloc(x, sizeof *v->programs * (plan->cells.n + 1));
    uint32_t traits = 0;
    for (uint32_t i = 0; i < plan->cells.n; i++) {
        plan_off at = plan_list_get(&x->plan->plan, plan->cells, i);
        compute_tick(1);
        v->programs[i] = at & PLAN_CELL_IS_LEAF ? NULL : op_alloc(x, sizeof(struct program));
        if (!v->programs[i])
            continue;
        rc = program_open(x, at, v->programs[i], err);
        if (rc)
            return rc;
        op_runs(&v->op, v->programs[i]);
        traits |= v->programs[i]->traits;
    }
    v->keeps = plan->once && (traits & EXPR_HAS_VOLATILE) && !(traits & EXPR_HAS_OUTER);
    return 0;
}

/* ---- SOURCE ---- */

static int next_source(struct op *op, uint32_t rows_max, struct batch **out, struct err *err)
{
    struct exec *x = op->x;
    if (bug_if(!x->env.source, err))
        return err->code;
    /* An execution that continues this one (exec_env.before) starts from here. */
    x->source_affected = x->affected;
    x->after.source_position = after_queue_position(x);
    return x->env.source(x->env.source_ctx, x->env.task, BATCH_ROWS, out, err);
}

static const struct op_vtable source_vtable = {next_source, NULL, NULL};

int op_plan_source(struct exec *x, const struct plan_source *plan, struct op **out, struct err *err)
{
    return op_new(x, &plan->op, sizeof(struct op), &source_vtable, out, err);
}

/* ---- system tables ---- */

struct catalog_op {
    struct op op;
    const struct plan_catalog_scan *plan;
    struct program filter, object, schema, name;
    struct arena arena;
    struct batch **batches;
    uint32_t n, at;
    bool filled;
};

static int compare_oids(const void *a, const void *b)
{
    uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;
    return (x > y) - (x < y);
}

static int compare_names(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

static char *copy_text(struct catalog_op *c, const struct datum *d)
{
    return arena_strndup(&c->arena, (const char *)view_data(&d->u.bytes), d->u.bytes.len);
}

/* Reads an OID or an array of OIDs. */
static void read_oids(struct catalog_op *c, const struct datum *d, struct system_keys *keys)
{
    struct array list = {0};
    bool is_list = !d->null && d->kind == PHYS_BYTES && array_open(&d->u.bytes, &list);
    uint32_t n = 0, *oids = arena_array(&c->arena, uint32_t, list.n + 1);
    if (!is_list && !d->null)
        oids[n++] = (uint32_t)d->u.i64;
    for (struct datum item; is_list && array_next(&list, &item);)
        if (!item.null)
            oids[n++] = (uint32_t)item.u.i64;
    qsort(oids, n, sizeof *oids, compare_oids);
    for (uint32_t i = 0; i < n; i++)
        if (!i || oids[i] != oids[i - 1])
            oids[keys->n++] = oids[i];
    keys->objects = oids;
}

/* Cuts a LIKE pattern down to its literal start. Returns true if that is all of the pattern. */
static bool cut_pattern(char *pattern)
{
    const char *at = pattern;
    for (; *at && *at != '%' && *at != '_' && (*at != '\\' || at[1]); at++)
        *pattern++ = *at == '\\' ? *++at : *at;
    bool is_whole = !*at;
    *pattern = 0;
    return is_whole;
}

/* Reads a name[] of names, or a text[] with one LIKE pattern. */
static void read_names(struct catalog_op *c, const struct datum *d, struct system_keys *keys)
{
    struct array list = {0};
    bool is_list = !d->null && array_open(&d->u.bytes, &list);
    char **names = arena_array(&c->arena, char *, list.n + 1);
    uint32_t n = 0;
    for (struct datum item; is_list && array_next(&list, &item);)
        if (!item.null)
            names[n++] = copy_text(c, &item);
    if (n && list.elem == TYPE_TEXT && !cut_pattern(names[0])) {
        keys->prefix = names[0];
        return;
    }
    qsort((void *)names, n, sizeof *names, compare_names);
    for (uint32_t i = 0; i < n; i++)
        if (!i || strcmp(names[i], names[i - 1]) != 0)
            names[keys->n++] = names[i];
    keys->names = (const char *const *)names;
}

static int wanted_keys(struct catalog_op *c, struct system_keys *keys, struct err *err)
{
    struct program *key = c->object.exec ? &c->object : &c->name;
    struct datum d;
    if (key->exec) {
        if (program_scalar(c->op.x, key, &c->arena, &d, err))
            return err->code;
        (c->object.exec ? read_oids : read_names)(c, &d, keys);
    }
    if (!c->schema.exec)
        return 0;
    if (program_scalar(c->op.x, &c->schema, &c->arena, &d, err))
        return err->code;
    if (!d.null)
        keys->schema = d.kind == PHYS_BYTES
                           ? catalog_view_namespace(c->op.x->env.view, copy_text(c, &d))
                           : (uint32_t)d.u.i64;
    if (!keys->schema)
        keys->schema = UINT32_MAX; /* No schema has this OID. */
    return 0;
}

static int next_catalog(struct op *op, uint32_t rows_max, struct batch **out, struct err *err)
{
    struct catalog_op *c = (struct catalog_op *)op;
    if (!c->filled) {
        if (bug_if(!op->x->env.view, err))
            return err->code;
        struct system_keys keys = {0};
        int rc = wanted_keys(c, &keys, err);
        if (rc) { /* The filter raises the error of a key again if a row needs its value. */
            err_clear(err);
            rc = task_check(op->x->env.task, err);
        }
        if (rc)
            return rc;
        rc = system_table_scan(op->x->env.view, op->x->env.system, c->plan->table_oid, keys,
                               plan_at(&op->x->plan->plan, c->plan->attnums.at, uint32_t),
                               c->plan->attnums.n, &c->arena, op->x->env.account, &c->batches,
                               &c->n, err);
        if (rc)
            return rc;
        c->filled = true;
    }
    if (c->at == c->n)
        return 0;
    struct batch *b = c->batches[c->at];
    c->batches[c->at++] = NULL;
    op->actual.scanned += b->n_rows;
    *out = b;
    if (c->filter.exec) {
        uint32_t seen;
        if (program_filter(op->x, &c->filter, b, BATCH_ROWS, &seen, err))
            op_fail_later(op, err);
    }
    return 0;
}

static void rewind_catalog(struct op *op)
{
    struct catalog_op *c = (struct catalog_op *)op;
    for (uint32_t i = 0; i < c->n; i++)
        batch_destroy(c->batches[i]);
    c->n = c->at = 0;
    c->filled = false;
    arena_reset(&c->arena);
}

static void close_catalog(struct op *op)
{
    rewind_catalog(op);
    arena_done(&((struct catalog_op *)op)->arena);
}

static const struct op_vtable catalog_vtable = {next_catalog, rewind_catalog, close_catalog};

int op_plan_catalog_scan(struct exec *x, const struct plan_catalog_scan *plan, struct op **out,
                         struct err *err)
{
    int rc = op_new(x, &plan->op, sizeof(struct catalog_op), &catalog_vtable, out, err);
    if (rc)
        return rc;
    struct catalog_op *c = (struct catalog_op *)*out;
    c->plan = plan;
    arena_init(&c->arena, x->env.account);
    rc = program_open(x, plan->filter, &c->filter, err);
    if (!rc)
        rc = program_open(x, plan->object, &c->object, err);
    if (!rc)
        rc = program_open(x, plan->schema, &c->schema, err);
    if (!rc)
        rc = program_open(x, plan->name, &c->name, err);
    op_runs(&c->op, &c->filter);
    op_runs(&c->op, &c->object);
    op_runs(&c->op, &c->schema);
    op_runs(&c->op, &c->name);
    return rc;
}
