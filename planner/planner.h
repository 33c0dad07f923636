/* planner.h: from syntax tree to plan.
 *
 *   bind (names, types, coercions) -> rewrite (pull-up, unnesting, pushdown) -> opt (access paths,
 * join order, operators) -> emit (plan.h)
 *
 * plan_statement is a pure function of the syntax tree, the catalog view, parameter types and
 * settings: it waits for nothing. Row counts come from the caller's callback. Everything it
 * allocates is in the arena given; the plan it returns lies there too.
 *
 * Parameters: types given (non-zero) are taken; zeros are inferred from use as PostgreSQL does, and
 * given back in the plan's header.
 */
#ifndef CAIRN_PLANNER_PLANNER_H
#define CAIRN_PLANNER_PLANNER_H

#include "parser/ast.h"
#include "planner/bind/planner_options.h"
#include "planner/catalog/catalog.h"
#include "planner/cost/pipeline.h"
#include "planner/plan/plan.h"
#include "planner/stat/stat.h"
#include "types/expr/tree.h"
#include "types/type/type.h"

/* SELECT, INSERT, UPDATE, DELETE, VALUES, WITH. Anything else is the caller's. */
int plan_statement(const struct ast_node *stmt, const struct planner_options *options,
                   struct arena *arena, struct plan *out, struct err *err) MUST_CHECK;

/* The plan that inserts rows given from outside (COPY FROM): a PLAN_INSERT whose child is a VALUES
 * of n_columns parameters-like source columns: full rows are made of `columns` (names; NULL = all)
 * with defaults for the others. The root's child is PLAN_OP_SOURCE.
 * With `has_default_flags`, a Boolean for each column follows, which asks for its default. */
int plan_copy_from(const struct cat_object *table, const struct ast_list *columns,
                   const struct ast_node *where, bool has_default_flags,
                   const struct planner_options *options, struct arena *arena, struct plan *out,
                   struct err *err) MUST_CHECK;

enum explain_format { EXPLAIN_TEXT, EXPLAIN_JSON, EXPLAIN_XML, EXPLAIN_YAML };
struct explain_options {
    enum explain_format format;
    bool costs, timing;
};
/* Why an execution has started again with another plan. */
struct explain_restart {
    double used_ms, predicted_ms;
    double total_ms;       /* The extrapolated time of the plan that was given up. */
    const char *operation; /* The title of the operator with the worst estimate, or NULL. */
    double estimated_rows, found_rows;
};
struct explain_summary {
    bool planning, execution; /* which of them are told */
    double planning_ms, execution_ms;
    uint64_t peak_kb;
    uint32_t round_trips;    /* To other nodes. Shown only if there were any. */
    uint64_t planning_bytes; /* The memory of the planner, or 0 if it is not shown. */
    const char *serialize;   /* The format that the rows were converted to, or NULL. */
    uint64_t output_bytes;
    double serialize_ms;
    double predicted_ms; /* The predicted time of the plan that is shown, or 0. */
    const struct explain_restart *restarts;
    uint32_t restart_count;
    const char *read_strategy; /* Where the snapshot came from, or NULL if that is not shown. */
};
/* EXPLAIN's text: lines, or one document. actual: per operator id, NULL = estimates only. Lines
 * with costs and timing of a plan that ran also tell what each pipeline was predicted to take and
 * what it took. */
void plan_explain(const struct plan *plan, const struct plan_actual *actual,
                  const struct explain_options *options, const struct explain_summary *summary,
                  struct buf *out);
/* Its formats other than text (explain_tree.c). */
void plan_explain_tree(const struct plan *plan, const struct plan_actual *actual,
                       const struct explain_options *options, const struct explain_summary *summary,
                       struct buf *out);

#endif
