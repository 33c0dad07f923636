#include "executor/op/append_prefetch.h"

#include "base/config/optimization.h"
#include "executor/fragment.h"
#include "executor/op/exchange.h"
#include "executor/op/row_ops.h"
#include "executor/op/scan.h"

enum { DEPTH_MAX = 32 };

struct prefetch {
    int64_t scans_left; /* Those that an append further up has started count too. */
    struct err err;
};

/* Returns whether a function, a trigger or the client of a cursor can run between two rows. */
static bool may_change_settings(const struct exec *x)
{
    return x->plan->head->flags & PLAN_VOLATILE || x->sees_writes || x->is_cursor;
}

bool append_prefetch_may_run(const struct exec *x, const struct program *program)
{
    if (program->traits & (EXPR_HAS_VOLATILE | EXPR_WAITS | EXPR_HAS_SUBPLAN))
        return false;
    return !(program->traits & (EXPR_HAS_STABLE | EXPR_HAS_SETTING)) || !may_change_settings(x);
}

/* Returns whether to start an operator that reads the plan's schema number `schema`. */
static bool admit(struct prefetch *p, const struct op *op, uint32_t schema)
{
    /* A long answer would occupy memory until its turn. A LIMIT may never ask for the rows, so
     * they must then be cheap to find, and must not count as read. */
    bool is_short = op->plan->rows_est < BATCH_ROWS;
    if (op->rows_expected)
        is_short = op->x->read.isolation != KV_SERIALIZABLE &&
                   (op->plan->work.scanned < BATCH_ROWS ||
                    op->plan->work.scanned < 2 * op->plan->rows_est);

    if (!is_short || kv_table_distance(op->x->env.kv, op->x->plan->schemas[schema]) != KV_FAR)
        return false;
    p->scans_left--;
    return true;
}

static void visit(struct prefetch *p, struct op *op, uint32_t depth);

static int visit_exchange(struct prefetch *p, struct op *op, uint32_t depth)
{
    const struct plan_exchange *plan = (const struct plan_exchange *)op->plan;
    bool is_independent =
        plan->exchange == PLAN_EXCHANGE_GATHER && !plan->inputs.n && !may_change_settings(op->x);
    if (!is_independent || !admit(p, op, (uint32_t)fragment_of(op->x->plan, plan)->place))
        return 0;

    if (exchange_prefetch(op, &p->err))
        return p->err.code;

    struct op *in_place = op->vt->in_place(op);
    if (in_place) {
        p->scans_left++; /* Its scan is counted instead. */
        visit(p, in_place, depth + 1);
    }
    return 0;
}

static void visit(struct prefetch *p, struct op *op, uint32_t depth)
{
    if (!p->scans_left || depth == DEPTH_MAX || op->ended || op->failed || op->lanes)
        return;

    bool reads_children = false;
    int rc = 0;
    switch (op->plan->kind) {
    case PLAN_OP_SCAN:
        if (admit(p, op, ((const struct plan_scan *)op->plan)->schema))
            rc = scan_prefetch(op, &p->err);
        break;
    case PLAN_OP_EXCHANGE:
        rc = visit_exchange(p, op, depth);
        break;
    case PLAN_OP_FILTER:
        rc = filter_decide_early(op, &reads_children, &p->err);
        break;
    case PLAN_OP_LIMIT:
        rc = op_limit_decide_early(op, &reads_children, &p->err);
        break;
    case PLAN_OP_APPEND:
    case PLAN_OP_MERGE_APPEND:
    case PLAN_OP_PROJECT:
    case PLAN_OP_SORT:
    case PLAN_OP_LOOKUP_JOIN:
        reads_children = true;
        break;
    default:
        break;
    }

    if (rc) {
        op_fail_later(op, &p->err);
        p->scans_left = 0;
    }
    for (int i = 0; reads_children && i < 2 && op->child[i]; i++)
        visit(p, op->child[i], depth + 1);
}

void append_prefetch_start(struct op *op)
{
    if (!OPTIMIZATION(append_prefetch))
        return;

    struct prefetch p = {.scans_left = OPTIMIZATION(prefetched_partitions)};
    visit(&p, op, 0);
}
