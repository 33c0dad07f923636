/* expected_rows.c: passes a row count down through the operators that stream their input. */
#include "executor/expected_rows.h"

#include "base/config/optimization.h"

/* Returns whether a lookup join returns exactly one row for each entry of an index scan. */
static bool follows_entries(const struct op *op)
{
    const struct plan_lookup_join *lookup = (const struct plan_lookup_join *)op->plan;
    const struct plan_op *child = op->child[0]->plan;
    return lookup->full_key && !lookup->residual && child->kind == PLAN_OP_SCAN &&
           ((const struct plan_scan *)child)->table_oid == lookup->table_oid;
}

static bool streams_left(const struct plan_op *plan)
{
    return plan->kind == PLAN_OP_APPLY || plan->kind == PLAN_OP_NESTED_JOIN ||
           (plan->kind == PLAN_OP_HASH_JOIN && ((const struct plan_hash_join *)plan)->keeps_order);
}

/* Estimates the input rows of so many groups of a sorted aggregation. Returns 0 for many. */
static uint32_t count_grouped(const struct op *op, uint32_t groups)
{
    double rows =
        (groups + 1.0) * (double)op->child[0]->plan->rows_est / ((double)op->plan->rows_est + 1);
    return groups && rows < BATCH_ROWS ? (uint32_t)rows + 1 : 0;
}

static void expect_rows(struct op *op, uint32_t rows, bool suffice, uint32_t depth)
{
    enum { DEPTH_MAX = 32 };
    uint16_t kind = op->plan->kind;
    if (op->plan->by_birth.rows_max) { /* It reads ahead. */
        rows = op->plan->by_birth.rows_max < BATCH_ROWS ? op->plan->by_birth.rows_max + 1u : 0;
        suffice = false;
    }
    op->rows_expected = rows;
    op->rows_suffice = suffice;
    if (kind == PLAN_OP_EITHER)
        expect_rows(op->child[0], rows, false, depth + 1);
    if ((kind == PLAN_OP_KEPT || kind == PLAN_OP_EITHER) && op->child[1])
        expect_rows(op->child[1], rows, suffice, depth + 1);
    if (kind == PLAN_OP_AGGREGATE && ((const struct plan_aggregate *)op->plan)->order.n &&
        depth < DEPTH_MAX)
        expect_rows(op->child[0], count_grouped(op, rows), false, depth + 1);
    if (streams_left(op->plan) && depth < DEPTH_MAX)
        expect_rows(op->child[0], rows, false, depth + 1);
    if (kind == PLAN_OP_FILTER || kind == PLAN_OP_LOCK_ROWS || kind == PLAN_OP_DISTINCT ||
        kind == PLAN_OP_PROJECT_SET || (kind == PLAN_OP_LOOKUP_JOIN && !follows_entries(op)))
        suffice = false;
    else if (kind != PLAN_OP_PROJECT && kind != PLAN_OP_APPEND && kind != PLAN_OP_MERGE_APPEND &&
             kind != PLAN_OP_LOOKUP_JOIN)
        return;
    for (int i = 0; i < 2 && op->child[i] && depth < DEPTH_MAX; i++)
        expect_rows(op->child[i], rows, suffice, depth + 1);
}

void op_expect_rows(struct op *op, uint32_t rows, bool suffice)
{
    expect_rows(op, rows, suffice, 0);
}

void op_expect_first_match(struct op *op)
{
    if (OPTIMIZATION(first_match_scan))
        expect_rows(op, 1, false, 0);
}
