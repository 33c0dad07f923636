/* set_ops.c: INTERSECT and EXCEPT, spooled common table expressions, recursion. */
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/runtime/compute.h"
#include "executor/batch_queue.h"
#include "executor/batch_store.h"
#include "executor/exec_int.h"
#include "executor/rows/key_table.h"
#include "executor/spill.h"
#include "planner/plan/plan_subplan.h"

/* ---- INTERSECT, EXCEPT ----
 *
 * The right input is counted in a hash table, and the left input streams past it. When memory runs
 * short, the table takes no more keys. The rows of other keys, from both inputs, are then
 * partitioned by their hash, and each pair of partitions is processed afterward in the same way. */

enum { LEFT, RIGHT };

struct setop_op {
    struct op op;
    uint16_t kind;
    uint32_t *cols;
    struct key_codec codec;
    struct key_table table;
    /* For each key, the right rows that are not used up. EXCEPT counts its own results too. */
    uint64_t *counts;
    uint32_t cap;
    bool is_built, is_full;
    struct spill_parts parts[2];
};

static int next_input(struct setop_op *s, uint32_t side, uint32_t rows_max, struct batch **out,
                      struct err *err)
{
    const struct spill_part *part = &s->parts[side].now;
    *out = NULL;
    if (!part->level)
        return op_next(s->op.child[side], op_want(s->op.child[side], rows_max), out, err);
    if (compute_check(BATCH_ROWS / 16, err))
        return err->code;
    return part->file ? spill_next(part->file, out, err) : 0;
}

static int add_keys(struct setop_op *s, struct batch *b, uint32_t *entries, struct err *err)
{
    uint32_t known = s->table.n;
    if (key_table_add_batch(&s->table, b, s->cols, entries, err))
        return err->code;
    if (s->table.n > s->cap) {
        mem_charge_always(s->op.x->env.account, (s->table.cap - s->cap) * sizeof *s->counts);
        s->cap = s->table.cap;
        s->counts = grow_array(s->counts, known * sizeof *s->counts, s->cap * sizeof *s->counts);
    }
    for (; known < s->table.n; known++)
        s->counts[known] = 0;
    uint64_t bytes = key_table_bytes(&s->table) + s->cap * sizeof *s->counts;
    if (bytes > s->op.actual.memory_bytes)
        s->op.actual.memory_bytes = bytes;
    s->is_full = s->parts[LEFT].now.level < SPILL_LEVEL_MAX &&
                 spill_wanted(s->op.x, bytes, s->table.n + BATCH_ROWS > s->cap ? bytes : 0);
    return 0;
}

/* Finds the entries of the live rows. If the table is full, rows without one are spilled. */
static int find_entries(struct setop_op *s, uint32_t side, struct batch *b, uint32_t *entries,
                        struct err *err)
{
    struct key_rows keys;
    if (!s->is_full && (side == RIGHT || s->kind == PLAN_EXCEPT))
        return add_keys(s, b, entries, err);
    if (key_rows_of(&s->codec, b, s->cols, &keys, err))
        return err->code;
    key_table_find(&s->table, &keys, entries);
    if (!s->is_full)
        return 0;
    uint16_t *rows = arena_alloc(b->arena, batch_count(b) * sizeof *rows);
    uint32_t count = 0;
    for (uint32_t i = 0; i < batch_count(b); i++)
        if (entries[i] == KEY_NONE)
            rows[count++] = (uint16_t)i;
    return count ? spill_parts_put(&s->parts[side], s->op.x, b, keys.hashes, rows, count, err) : 0;
}

static int build_right(struct setop_op *s, struct err *err)
{
    for (;;) {
        struct batch *b;
        int rc = next_input(s, RIGHT, BATCH_ROWS, &b, err);
        if (rc || !b)
            return rc;
        uint32_t *entries = arena_alloc(b->arena, batch_count(b) * sizeof *entries);
        rc = find_entries(s, RIGHT, b, entries, err);
        for (uint32_t i = 0; !rc && i < batch_count(b); i++)
            if (entries[i] != KEY_NONE)
                s->counts[entries[i]]++;
        batch_destroy(b);
        if (rc)
            return rc;
    }
}

static bool gives_row(struct setop_op *s, uint32_t entry)
{
    bool is_except = s->kind == PLAN_EXCEPT || s->kind == PLAN_EXCEPT_ALL;
    if (entry == KEY_NONE)
        return is_except && !s->is_full;
    bool has_match = s->counts[entry] > 0;
    if (s->kind == PLAN_EXCEPT_ALL || s->kind == PLAN_INTERSECT_ALL)
        s->counts[entry] -= has_match;
    else
        s->counts[entry] = is_except;
    return has_match != is_except;
}

static void clear_keys(struct setop_op *s)
{
    key_table_clear(&s->table);
    mem_release(s->op.x->env.account, s->cap * sizeof *s->counts);
    free(s->counts);
    s->counts = NULL;
    s->cap = 0;
    s->is_built = s->is_full = false;
}

/* Moves on to the next pair of partitions that has left rows. Returns false if there is none. */
static bool next_partitions(struct setop_op *s)
{
    for (uint32_t side = LEFT; side <= RIGHT; side++)
        s->op.actual.spilled_bytes += spill_parts_end(&s->parts[side], s->is_full);
    clear_keys(s);
    while (spill_parts_next(&s->parts[LEFT]) && spill_parts_next(&s->parts[RIGHT]))
        if (s->parts[LEFT].now.file)
            return true;
    return false;
}

static int next_setop(struct op *op, uint32_t rows_max, struct batch **out, struct err *err)
{
    struct setop_op *s = (struct setop_op *)op;
    do {
        if ((!s->is_built && build_right(s, err)) || next_input(s, LEFT, rows_max, out, err))
            return err->code;
        s->is_built = true;
    } while (!*out && next_partitions(s));
    struct batch *b = *out;
    if (!b)
        return 0;
    uint32_t *entries = arena_alloc(b->arena, batch_count(b) * sizeof *entries), n = 0;
    uint16_t *sel = arena_array(b->arena, uint16_t, batch_count(b) + 1);
    int rc = find_entries(s, LEFT, b, entries, err);
    for (uint32_t i = 0; !rc && i < batch_count(b); i++)
        if (gives_row(s, entries[i]))
            sel[n++] = (uint16_t)batch_row(b, i);
    b->sel = sel;
    b->n_sel = n;
    return rc;
}

static void clear_setop(struct op *op)
{
    struct setop_op *s = (struct setop_op *)op;
    clear_keys(s);
    spill_parts_drop(&s->parts[LEFT]);
    spill_parts_drop(&s->parts[RIGHT]);
}

static const struct op_vtable setop_vtable = {next_setop, clear_setop, clear_setop};

/* A table keyed by all of the operator's columns; returns their numbers. */
static uint32_t *open_table(struct exec *x, const struct plan_op *plan, struct key_codec *codec,
                            struct key_table *table)
{
    const struct plan_col *in = plan_at(&x->plan->plan, plan->cols, struct plan_col);
    uint32_t *cols = op_alloc(x, sizeof *cols * (plan->n_cols + 1));
    uint32_t *types = op_alloc(x, sizeof *types * (plan->n_cols + 1));
    for (uint32_t i = 0; i < plan->n_cols; i++) {
        cols[i] = i;
        types[i] = in[i].type_oid;
    }
    key_codec_init(codec, types, plan->n_cols, true, &x->arena);
    key_table_init(table, codec, x->env.account);
    return cols;
}

int op_plan_setop(struct exec *x, const struct plan_setop *plan, struct op **out, struct err *err)
{
    int rc = op_new(x, &plan->op, sizeof(struct setop_op), &setop_vtable, out, err);
    if (rc)
        return rc;
    struct setop_op *s = (struct setop_op *)*out;
    s->kind = plan->setop;
    s->cols = open_table(x, &plan->op, &s->codec, &s->table);
    s->op.child[1]->drained = true;
    return 0;
}

/* ---- WITH, CTE_SCAN ---- */

struct with_op {
    struct op op;
    uint16_t slot;
    bool varies, writes;
};

/* What writes runs to its end, however little of it was read. Its readers have ended by now. */
static int run_out(struct op *writer, struct err *err)
{
    for (;;) {
        struct batch *b;
        int rc = op_next(writer, BATCH_ROWS, &b, err);
        if (rc || !b)
            return rc;
        batch_destroy(b);
    }
}

static int next_with(struct op *op, uint32_t rows_max, struct batch **out, struct err *err)
{
    int rc = op_next(op->child[1], op_want(op->child[1], rows_max), out, err);
    return rc || *out || !((struct with_op *)op)->writes ? rc : run_out(op->child[0], err);
}

static void rewind_with(struct op *op)
{
    struct spool *s = exec_spool(op->x, ((struct with_op *)op)->slot);
    op->keeps_first = !((struct with_op *)op)->varies || (s->inputs && s->is_current);
    if (op->keeps_first)
        return;
    s->source = op->child[0]; /* Several copies of a subquery may share the spool. */
    batch_store_destroy(op->x->env.task, s->store);
    s->store = NULL;
    s->done = false;
    exec_change_inputs(op->x, plan_input(PLAN_INPUT_WITH, ((struct with_op *)op)->slot));
}

static const struct op_vtable with_vtable = {next_with, rewind_with, NULL};

int op_plan_with(struct exec *x, const struct plan_with *plan, struct op **out, struct err *err)
{
    if (bug_if(!exec_spool(x, plan->slot), err))
        return err->code;
    int rc = op_new(x, &plan->op, sizeof(struct with_op), &with_vtable, out, err);
    if (rc)
        return rc;
    struct with_op *w = (struct with_op *)*out;
    w->slot = plan->slot;
    w->varies = plan->varies;
    w->op.keeps_first = !plan->varies;
    exec_spool(x, plan->slot)->source = w->op.child[0];
    exec_spool(x, plan->slot)->inputs = plan->inputs;
    exec_spool(x, plan->slot)->writes = plan->writes;
    w->writes = plan->writes;
    w->op.pure = w->op.child[1]->pure && !plan->writes;
    return 0;
}

struct cte_op {
    struct op op;
    uint16_t slot;
    uint32_t at;  /* The next batch of a working table. */
    uint64_t row; /* The next row of the store. */
    struct batch_reader reader;
    uint32_t part_count;      /* The number of morsels into which the store was split. */
    size_t part_at, part_end; /* In a parallel worker, the batches that are left of its morsel. */
};

/* Returns true if nobody can tell that a WITH query is computed ahead of its readers. A recursive
 * query may be endless, and one that writes has an order among the statement's writes. */
static bool may_compute_ahead(const struct exec *x, const struct spool *s)
{
    for (uint32_t id = 0; id < x->n_ops; id++) {
        const struct op *op = x->ops[id];
        if (op && (op->plan->kind == PLAN_OP_RECURSIVE ||
                   (op->plan->kind == PLAN_OP_WITH && ((const struct with_op *)op)->writes)))
            return false;
    }
    return !s->source->in_turn;
}

/* Appends the query's next batch to the store, or sets s->done. */
static int extend_spool(struct exec *x, struct spool *s, uint32_t rows_max, struct err *err)
{
    struct batch *b;
    const struct spool *outer = x->write_order.running;
    x->write_order.running = s;
    int rc = op_next(s->source, s->source->pure ? BATCH_ROWS : rows_max, &b, err);
    x->write_order.running = outer;

    s->done = !rc && !b;
    s->is_current = true; /* The outer values that the source sets for itself do not count. */
    if (rc) /* This reader may defer the error. The others must not take it for the end. */
        op_fail_later(s->source, err);
    if (rc || !b)
        return rc;
    if (!s->store)
        s->store = batch_store_create(x->env.account, x->env.spill);
    rc = batch_store_add(x->env.task, s->store, b, err);
    batch_destroy(b);
    return rc;
}

/* Computes the whole query, so that parallel workers can share its rows. After an error, the scan
 * runs serially and raises it behind the rows that precede it. */
static int cut_cte(struct op *op, uint32_t n_wanted, uint32_t *n_parts, struct err *err)
{
    struct cte_op *c = (struct cte_op *)op;
    struct spool *s = exec_spool(op->x, c->slot);
    *n_parts = 0;
    if (s->feed || s->working || !s->source || (!s->done && !may_compute_ahead(op->x, s)))
        return 0;
    s->source->drained |= !s->store;
    while (!s->done) {
        struct err later = {0};
        if (extend_spool(op->x, s, BATCH_ROWS, &later)) {
            op_fail_later(s->source, &later);
            return 0;
        }
    }
    size_t batches = batch_store_shared_count(s->store);
    *n_parts = c->part_count = batches < n_wanted ? (uint32_t)batches : n_wanted;
    return 0;
}

static const struct batch_store *shared_store(const struct cte_op *c)
{
    return op_original(&c->op)->x->spools[c->slot]->store;
}

static void set_cte_part(struct op *op, uint32_t part)
{
    struct cte_op *c = (struct cte_op *)op;
    size_t batches = batch_store_shared_count(shared_store(c));
    uint32_t part_count = ((const struct cte_op *)op_original(op))->part_count;
    c->part_at = batches * part / part_count;
    c->part_end = batches * (part + 1) / part_count;
}

static int next_cte(struct op *op, uint32_t rows_max, struct batch **out, struct err *err)
{
    struct cte_op *c = (struct cte_op *)op;
    struct spool *s = exec_spool(op->x, c->slot);
    if (op->x->env.lane_of) {
        if (c->part_at < c->part_end)
            *out = batch_store_share(shared_store(c), c->part_at++, op->x->env.account);
        return 0;
    }
    if (s->feed)
        return batch_queue_pop(op->x, s->feed, out, err);
    if (s->working) {
        const struct batch *b = c->at < s->working->n ? s->working->batches[c->at++] : NULL;
        *out = b ? batch_slice(op->x, b, 0, batch_count(b)) : NULL;
        return 0;
    }

    if (s->writes) {
        s->last_read = ++op->x->write_order.read_count;
        s->is_read_by_main |= !op->x->write_order.subplan_depth;
    }

    const struct exec_env *env = &op->x->env;
    while (c->row == batch_store_rows(s->store)) {
        if (s->done || !s->source)
            return 0;
        if (extend_spool(op->x, s, rows_max, err))
            return err->code;
    }
    if (batch_store_read(env->task, s->store, &c->reader, c->row, BATCH_ROWS, out, err))
        return err->code;
    c->row += batch_count(*out);
    return 0;
}

static void rewind_cte(struct op *op)
{
    struct cte_op *c = (struct cte_op *)op;
    c->at = 0;
    c->row = 0;
    batch_reader_done(&c->reader);
}

static const struct op_vtable cte_vtable = {next_cte, rewind_cte, rewind_cte, .cut = cut_cte,
                                            .set_part = set_cte_part};

int op_plan_cte_scan(struct exec *x, const struct plan_cte_scan *plan, struct op **out,
                     struct err *err)
{
    if (bug_if(!exec_spool(x, plan->slot), err))
        return err->code;
    int rc = op_new(x, &plan->op, sizeof(struct cte_op), &cte_vtable, out, err);
    if (rc)
        return rc;
    ((struct cte_op *)*out)->slot = plan->slot;
    (*out)->pure = false;
    return 0;
}

/* ---- WITH RECURSIVE ---- */

struct recursive_op {
    struct op op;
    uint16_t slot;
    bool distinct, in_recursion;
    uint32_t *cols;
    struct batch_list working, next;
    struct key_codec codec;
    struct key_table seen; /* UNION: rows seen before go no further */
};

static int next_recursive(struct op *op, uint32_t rows_max, struct batch **out, struct err *err)
{
    struct recursive_op *r = (struct recursive_op *)op;
    struct spool *spool = exec_spool(op->x, r->slot);
    while (!*out) {
        struct batch *b = NULL;
        int rc;
        if (!r->in_recursion) {
            rc = op_next(op->child[0], op_want(op->child[0], rows_max), &b, err);
            if (rc)
                return rc;
        } else {
            struct batch_list *before = spool->working;
            spool->working = &r->working;
            rc = op_next(op->child[1], op_want(op->child[1], rows_max), &b, err);
            spool->working = before;
            if (rc)
                return rc;
        }
        if (!b) {
            /* A round ended: what it gave is the next one's working table. */
            batch_list_clear(&r->working);
            r->working = r->next;
            r->next = (struct batch_list){0};
            if (r->working.rows == 0)
                return 0;
            r->in_recursion = true;
            exec_change_inputs(op->x, plan_input(PLAN_INPUT_WORKING_TABLE, r->slot));
            op_rewind(op->child[1]);
            continue;
        }
        rc = r->distinct ? key_table_keep_new(&r->seen, b, r->cols, err) : 0;
        if (rc == 0 && batch_count(b) == 0) {
            batch_destroy(b);
            continue;
        }
        if (rc == 0)
            rc = batch_list_add(op->x, &r->next, b, "WITH RECURSIVE", err);
        if (rc == 0)
            rc = task_check(op->x->env.task, err);
        if (rc) {
            batch_destroy(b);
            return rc;
        }
        *out = b;
    }
    return 0;
}

static void clear_recursive(struct op *op)
{
    struct recursive_op *r = (struct recursive_op *)op;
    batch_list_clear(&r->working);
    batch_list_clear(&r->next);
    key_table_clear(&r->seen);
    r->in_recursion = false;
}

static const struct op_vtable recursive_vtable = {next_recursive, clear_recursive, clear_recursive};

int op_plan_recursive(struct exec *x, const struct plan_recursive *plan, struct op **out,
                      struct err *err)
{
    if (bug_if(!exec_spool(x, plan->slot), err))
        return err->code;
    int rc = op_new(x, &plan->op, sizeof(struct recursive_op), &recursive_vtable, out, err);
    if (rc)
        return rc;
    struct recursive_op *r = (struct recursive_op *)*out;
    r->slot = plan->slot;
    r->distinct = plan->distinct;
    r->op.pure = false;
    r->cols = open_table(x, &plan->op, &r->codec, &r->seen);
    return 0;
}
