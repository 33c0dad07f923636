#include "server/query/function/text_query.h"

#include <string.h>

#include "base/runtime/compute.h"
#include "base/runtime/stack.h"
#include "parser/parser.h"
#include "server/query/portal/nested.h"

struct text_query {
    struct host_answer *a;
    const char *sql;
    struct err *err;
    struct result_shape *shape; /* NULL if the query is to run. */
    const char **body;
    int (*each)(void *ctx, const struct datum *row, struct err *err);
    void *ctx;
};

static int find_write(struct ast_node *node, void *unused)
{
    bool writes = ast_is(insert_stmt, node) || ast_is(update_stmt, node) ||
                  ast_is(delete_stmt, node) || ast_is(merge_stmt, node) ||
                  ast_is(into_clause, node) || ast_is(locking_clause, node);
    return writes ? -1 : 0;
}

static int take_batch(void *ctx, struct batch *batch, struct err *err)
{
    struct text_query *q = ctx;
    struct datum *row = arena_array(batch->arena, struct datum, batch->n_cols + 1);
    for (uint32_t c = 0; c < batch->n_cols; c++)
        vec_flatten(&batch->cols[c], batch->sel, batch->n_sel, batch->arena);
    bool computes = compute_open(task_running());
    int rc = 0;
    for (uint32_t i = 0; !rc && i < batch_count(batch); i++) {
        for (uint32_t c = 0; c < batch->n_cols; c++)
            row[c] = vec_datum(&batch->cols[c], batch_row(batch, i));
        rc = compute_check(1 + batch->n_cols, err) ? err->code : q->each(q->ctx, row, err);
    }
    compute_close(task_running(), computes);
    return rc;
}

static int describe(struct text_query *q, const struct parse_statement *parsed)
{
    struct session *s = q->a->host->session;
    struct prepared *pr = prepared_create(s, "");
    struct cached_plan *plan;
    *q->body = arena_strndup(q->a->arena, q->sql + parsed->start, parsed->end - parsed->start);
    pr->whole = q->sql;
    pr->whole_len = strlen(q->sql);
    pr->node = parsed->node;
    pr->parsed = pr->plannable = pr->composed = true;
    int rc = portal_plan(task_running(), s, pr, &plan, q->err);
    if (!rc) {
        result_shape_copy(q->shape, &plan->shape, q->a->arena);
        cached_plan_unref(plan);
    }
    prepared_unref(pr);
    return rc;
}

static int parse_and_run(void *arg)
{
    struct text_query *q = arg;
    struct parse_result parsed;
    struct parse_options options = {!q->a->host->session->settings->s.standard_conforming_strings};
    if (parse_sql(q->sql, strlen(q->sql), q->a->arena, &options, &parsed, q->err))
        return q->err->code;
    struct ast_node *node = parsed.count == 1 ? parsed.statements->node : NULL;
    if (!ast_is(select_stmt, node) || ast_walk(node, q->a->arena, find_write, NULL))
        return session_unsupported(q->err, "a query argument other than one read-only SELECT");
    return q->shape
               ? describe(q, parsed.statements)
               : nested_run_stable(task_running(), q->a->host->session, node, q->sql,
                                   q->a->host->read, (struct nested_rows){take_batch, q}, q->err);
}

static int run_apart(struct text_query *q)
{
    struct session *s = q->a->host->session;
    const struct statement_params *params = s->params;
    uint32_t seal = s->sealed_extension;
    s->params = NULL;
    s->sealed_extension = 0; /* See extension_seal.h. */
    int rc = stack_call_roomy(STACK_SEGMENT_BYTES / 2, parse_and_run, q, q->err);
    s->params = params;
    s->sealed_extension = seal;
    if (rc)
        q->err->position = 0; /* It is no position in the client's statement. */
    return rc;
}

int text_query_describe(struct host_answer *a, const char *sql, struct result_shape *shape,
                        const char **body, struct err *err)
{
    return run_apart(&(struct text_query){a, sql, err, shape, body});
}

int text_query_run(struct host_answer *a, const char *sql,
                   int (*each)(void *ctx, const struct datum *row, struct err *err), void *ctx,
                   struct err *err)
{
    return run_apart(&(struct text_query){a, sql, err, .each = each, .ctx = ctx});
}
