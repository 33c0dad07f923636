/* exec_snapshot.c: classifies a plan by the way in which it reads at its snapshot. */
#include "executor/exec_snapshot.h"

#include "executor/exec_int.h"
#include "planner/catalog/routine.h"

/* A deeper plan is not examined, and acquires its snapshot at the start. */
enum { DEPTH_MAX = 32 };

/* Returns whether the target has a BEFORE trigger for the statement or, if `or_row` is set, for
 * each row. */
static bool has_before_trigger(const struct plan *plan, plan_off target, bool or_row)
{
    struct plan_list triggers = plan_at(plan, target, struct plan_target)->triggers;
    for (uint32_t i = 0; i < triggers.n; i++) {
        uint32_t type = plan_at(plan, plan_list_get(plan, triggers, i), struct plan_trigger)->type;
        if ((type & TRIGGER_BEFORE) && (or_row || !(type & TRIGGER_ROW)))
            return true;
    }
    return false;
}

/* Returns whether the plan inserts a list of values or the rows of a function such as unnest, and
 * neither scans nor runs a trigger first. */
static bool inserts_values(const struct plan *plan, const struct plan_op *op)
{
    bool inserts = false;
    while (op->kind == PLAN_OP_PROJECT || op->kind == PLAN_OP_INSERT) {
        if (op->kind == PLAN_OP_INSERT &&
            has_before_trigger(plan, ((const struct plan_insert *)op)->target, true))
            return false;
        inserts |= op->kind == PLAN_OP_INSERT;
        op = plan_at(plan, op->children[0], struct plan_op);
    }
    return inserts && (op->kind == PLAN_OP_VALUES || op->kind == PLAN_OP_FUNCTION_SCAN);
}

/* Returns whether the subtree does nothing observable before its first scan. Clears *is_one_scan
 * unless it is a chain of operators above a single SCAN. */
static bool begins_with_scan(const struct plan *plan, plan_off at, uint32_t depth,
                             bool *is_one_scan)
{
    const struct plan_op *op = plan_at(plan, at, struct plan_op);
    switch (op->kind) {
    case PLAN_OP_MODIFY:
        if (has_before_trigger(plan, ((const struct plan_modify *)op)->target, false))
            return false;
        break;
    case PLAN_OP_SCAN:
    case PLAN_OP_FILTER:
    case PLAN_OP_PROJECT:
    case PLAN_OP_SORT:
    case PLAN_OP_LIMIT:
    case PLAN_OP_DISTINCT:
    case PLAN_OP_AGGREGATE:
    case PLAN_OP_WINDOW:
    case PLAN_OP_LOCK_ROWS:
        break;
    case PLAN_OP_EXCHANGE:
        *is_one_scan = false;
        return !((const struct plan_exchange *)op)->inputs.n;
    case PLAN_OP_VALUES:
    case PLAN_OP_KEY_SCAN:
    case PLAN_OP_EITHER:
    case PLAN_OP_HASH_JOIN:
    case PLAN_OP_NESTED_JOIN:
    case PLAN_OP_LOOKUP_JOIN:
    case PLAN_OP_APPLY:
    case PLAN_OP_APPEND:
    case PLAN_OP_MERGE_APPEND:
    case PLAN_OP_SETOP:
        *is_one_scan = false;
        break;
    default:
        return false;
    }
    for (uint32_t i = 0; i < op->n_children; i++)
        if (depth == DEPTH_MAX || !begins_with_scan(plan, op->children[i], depth + 1, is_one_scan))
            return false;
    return true;
}

static enum kv_snapshot_use classify(const struct plan *plan, const struct plan_header *head)
{
    if (head->flags & PLAN_CALLS_STABLE)
        return KV_SNAPSHOT_AT_START;
    plan_off root =
        plan_at(plan, plan_list_get(plan, head->fragments, 0), struct plan_fragment)->root;
    if (!head->subplans.n && inserts_values(plan, plan_at(plan, root, struct plan_op)))
        return KV_SNAPSHOT_UNUSED;
    bool is_one_scan = !head->subplans.n;
    /* A volatile function may wait, and the statement must not see what was committed meanwhile. */
    if ((head->flags & PLAN_VOLATILE) || !begins_with_scan(plan, root, 0, &is_one_scan))
        return KV_SNAPSHOT_AT_START;
    for (uint32_t i = 0; i < head->subplans.n; i++) {
        root = plan_at(plan, plan_list_get(plan, head->subplans, i), struct plan_subplan)->root;
        if (!root || !begins_with_scan(plan, root, 0, &is_one_scan))
            return KV_SNAPSHOT_AT_START;
    }
    return is_one_scan ? KV_SNAPSHOT_FOR_ONE_SCAN : KV_SNAPSHOT_FOR_SCANS;
}

enum kv_snapshot_use exec_plan_snapshot_use(struct exec_plan *plan)
{
    if (!plan->is_snapshot_use_known)
        plan->snapshot_use = (uint8_t)classify(&plan->plan, plan->head);
    plan->is_snapshot_use_known = true;
    return (enum kv_snapshot_use)plan->snapshot_use;
}

void exec_defer_snapshot(struct exec *x)
{
    x->defers_snapshot = exec_plan_snapshot_use(x->plan) != KV_SNAPSHOT_UNUSED;
}

bool exec_has_final_snapshot(const struct exec *x)
{
    return x->read.n_opened && !x->read.n_pending;
}

int exec_check_empty_insert(struct exec *x, const struct kv_schema *table, struct err *err)
{
    struct kv_read unused;
    if (x->wrote || x->read.n_opened || exec_plan_snapshot_use(x->plan) != KV_SNAPSHOT_UNUSED)
        return 0;
    return kv_stmt_begin(x->env.task, x->env.txn, &table, 1, &(uint8_t){KV_ROW_EXCLUSIVE}, &unused,
                         err);
}
