/* join_lock_order.c: reads the left side of a join first if it locks rows of a table that a WITH
 * query on the right side writes.
 *
 * The lock then finds the version that the query replaces, as in PostgreSQL. The left rows wait in
 * a store that spills. All of them are locked even under a LIMIT, as they are below a sort, because
 * a row that is locked after the update can no longer show its last version.
 */
#include "base/mem.h"
#include "executor/batch_store.h"
#include "executor/op/join_int.h"

struct join_lock_order {
    bool locks_first;
    struct batch_store *rows; /* The left rows that were read first, or NULL. */
    struct batch_reader reader;
    uint64_t taken_count;
};

/* ---- finding the lock and the writer ---- */

struct op_list {
    struct op_list *next;
    struct op *op;
};

static void push_operator(struct arena *arena, struct op_list **list, struct op *op)
{
    if (!op)
        return;
    struct op_list *added = arena_new(arena, struct op_list);
    *added = (struct op_list){*list, op};
    *list = added;
}

/* Lists the operators that lock or write rows in a tree and in the WITH queries that it reads. */
static struct op_list *list_locks_and_writers(struct op *root, struct arena *arena)
{
    struct exec *x = root->x;
    uint64_t search = ++x->write_order.search_count;
    struct op_list *pending = NULL, *found = NULL;
    push_operator(arena, &pending, root);

    while (pending) {
        struct op *op = pending->op;
        uint16_t kind = op->plan->kind;
        pending = pending->next;
        push_operator(arena, &pending, op->child[0]);
        push_operator(arena, &pending, op->child[1]);

        if (kind == PLAN_OP_LOCK_ROWS || kind == PLAN_OP_MODIFY || kind == PLAN_OP_INSERT)
            push_operator(arena, &found, op);
        if (kind == PLAN_OP_CTE_SCAN) {
            struct spool *spool = exec_spool(x, ((const struct plan_cte_scan *)op->plan)->slot);
            push_operator(arena, &pending, spool->last_search == search ? NULL : spool->source);
            spool->last_search = search;
        }
    }
    return found;
}

static bool writes_table(const struct op *op, uint32_t table_oid)
{
    plan_off target = 0;
    if (op->plan->kind == PLAN_OP_MODIFY)
        target = ((const struct plan_modify *)op->plan)->target;
    else if (op->plan->kind == PLAN_OP_INSERT)
        target = ((const struct plan_insert *)op->plan)->target;
    return target &&
           plan_at(&op->x->plan->plan, target, struct plan_target)->table_oid == table_oid;
}

static bool locks_written_table(const struct op *op, const struct op_list *writers)
{
    if (op->plan->kind != PLAN_OP_LOCK_ROWS)
        return false;

    const struct plan *plan = &op->x->plan->plan;
    struct plan_list rels = ((const struct plan_lock_rows *)op->plan)->rels;
    for (uint32_t i = 0; i < rels.n; i++) {
        const struct plan_lock_rel *rel =
            plan_at(plan, plan_list_get(plan, rels, i), struct plan_lock_rel);
        for (const struct op_list *w = writers; w && !rel->target_oid; w = w->next)
            if (writes_table(w->op, rel->table_oid))
                return true;
    }
    return false;
}

static bool left_locks_what_right_writes(const struct join_op *j)
{
    struct arena arena;
    arena_init(&arena, j->op.x->env.account);
    const struct op_list *left = list_locks_and_writers(j->op.child[LEFT], &arena);
    const struct op_list *right = left ? list_locks_and_writers(j->op.child[RIGHT], &arena) : NULL;

    bool is_found = false;
    for (; left && right && !is_found; left = left->next)
        is_found = locks_written_table(left->op, right);
    arena_done(&arena);
    return is_found;
}

bool join_must_lock_first(struct join_op *j)
{
    if (!j->op.x->finish_writers || j->parts[LEFT].now.level)
        return false;

    if (!j->lock_order) {
        j->lock_order = op_alloc(j->op.x, sizeof *j->lock_order);
        j->lock_order->locks_first = left_locks_what_right_writes(j);
    }
    return j->lock_order->locks_first;
}

/* ---- reading ---- */

int join_lock_first(struct join_op *j, struct err *err)
{
    if (!join_must_lock_first(j) || join_has_locked_first(j))
        return 0;

    const struct exec_env *env = &j->op.x->env;
    struct join_lock_order *order = j->lock_order;
    struct op *left = j->op.child[LEFT];
    order->rows = batch_store_create(env->account, env->spill);
    left->lanes_tried = true;

    for (;;) {
        struct batch *b;
        if (op_next(left, BATCH_ROWS, &b, err))
            return err->code;
        if (!b)
            return 0;

        int rc = batch_store_add(env->task, order->rows, b, err);
        batch_destroy(b);
        if (rc || mem_check(env->account, err))
            return err->code;
    }
}

bool join_has_locked_first(const struct join_op *j)
{
    return j->lock_order && j->lock_order->rows;
}

int join_take_locked(struct join_op *j, uint32_t rows_max, struct batch **out, struct err *err)
{
    struct join_lock_order *order = j->lock_order;
    *out = NULL;
    if (!order || order->taken_count == batch_store_rows(order->rows))
        return 0;

    if (batch_store_read(j->op.x->env.task, order->rows, &order->reader, order->taken_count,
                         rows_max, out, err))
        return err->code;
    order->taken_count += batch_count(*out);
    return 0;
}

void join_forget_locked(struct join_op *j)
{
    if (!join_has_locked_first(j))
        return;
    batch_reader_done(&j->lock_order->reader);
    batch_store_destroy(j->op.x->env.task, j->lock_order->rows);
    *j->lock_order = (struct join_lock_order){.locks_first = true};
}
