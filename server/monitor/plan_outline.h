/* plan_outline.h: the operators of a plan with the names of their tables and indexes.
 *
 * An outline has no expression and no constant. It identifies the plan, tells which table or index
 * an operator's work is counted for, and can be printed for any plan, not only for one that was
 * made for EXPLAIN. It points into the plan, which must outlive it. */
#ifndef CAIRN_SERVER_MONITOR_PLAN_OUTLINE_H
#define CAIRN_SERVER_MONITOR_PLAN_OUTLINE_H

#include "executor/exec.h"

enum outline_access {
    OUTLINE_NO_TABLE,
    OUTLINE_SCAN,   /* One scan for each time that the operator starts. */
    OUTLINE_LOOKUP, /* One index scan for each key that the operator looks up. */
    OUTLINE_FETCH,  /* It reads the rows that a scan of a secondary index has found. */
    OUTLINE_SEARCH, /* An inverted index that its parent searches. Both have the same operator. */
    OUTLINE_WRITE,
};

struct outline_node {
    const struct plan_op *op;
    uint32_t depth;
    enum outline_access access;
    uint32_t table_oid, index_oid;
    const char *type;
    const char *table, *index, *join_type, *operation; /* Each may be NULL. */
    const char *filter_columns;                        /* A JSON array, or NULL. */
    bool has_filter_expression; /* The filter computes a value from a column. */
    bool is_subplan;
};

struct plan_outline {
    /* A hash of the tree and its names, never 0. All partitions of a table count as the same. */
    uint64_t id;
    uint32_t count;
    const struct outline_node *nodes; /* Each node comes before its children. */
};

/* `view` must be one for which the plan is valid. */
struct plan_outline *plan_outline_create(const struct catalog_view *view,
                                         const struct exec_plan *plan, struct arena *arena);
/* Returns how often the operator ran. Its parts on several nodes count as one run. */
uint64_t plan_outline_count_runs(const struct plan_actual *actual);
/* Appends the tree in the form of EXPLAIN (ANALYZE, FORMAT JSON). It is cut off after 32 kB. */
void plan_outline_put_json(const struct plan_outline *outline, const struct plan_actual *actuals,
                           struct buf *out);

#endif
