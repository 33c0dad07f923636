/* nested.h: runs the queries of built-in functions at an earlier snapshot. */
#ifndef CAIRN_SERVER_QUERY_PORTAL_NESTED_H
#define CAIRN_SERVER_QUERY_PORTAL_NESTED_H

#include "server/query/portal/portal.h"

/* The receiver of a statement's result. Each member may be NULL. */
struct nested_rows {
    int (*each)(void *ctx, struct batch *batch, struct err *err);
    void *ctx;
    uint64_t *affected;
};

/* Acts as session_run_nested, but reads as a STABLE function of the statement that has the snapshot
 * `caller`. If that is NULL, the query takes its own. */
int nested_run_stable(struct task *task, struct session *s, const struct ast_node *query,
                      const char *text, const struct kv_read *caller, struct nested_rows rows,
                      struct err *err) MUST_CHECK;
/* Acts as statement_run_text, but reads at `snapshot` unless that is NULL. If its read_ts or
 * read_seq is 0, the query fills in its own. */
int nested_run_text(struct task *task, struct session *s, const char *text, const uint32_t *types,
                    const struct datum *values, uint32_t n, struct kv_read *snapshot,
                    struct nested_rows rows, struct err *err) MUST_CHECK;

#endif
