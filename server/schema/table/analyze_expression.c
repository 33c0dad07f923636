/* analyze_expression.c: evaluates expressions on the rows that ANALYZE has sampled. */
#include "server/schema/table/analyze_expression.h"

#include <string.h>

#include "base/runtime/compute.h"
#include "planner/bind/stored/bind_statistics.h"
#include "server/session/run_as_owner.h"
#include "types/expr/expr.h"

/* The sampled columns are the parameters of each expression. */
struct evaluation {
    const struct expression_analysis *analysis;
    const struct stat_sample *columns;
    uint32_t column_count;
    struct arena scratch; /* It is reset after each expression. */
    struct buf program;
};

static bool place_column(const void *ctx, int32_t attnum, struct expr *column)
{
    const struct evaluation *e = ctx;
    column->op = EXPR_PARAM;
    for (column->index = 0; column->index < e->column_count; column->index++)
        if (e->columns[column->index].attnum == attnum)
            return true;
    return false;
}

/* Fills in the values of `sample`. It stops early if they take too much memory. */
static int evaluate(struct evaluation *e, struct stat_sample *sample, struct err *err)
{
    enum { MEMORY_DIVISOR = 8 };
    struct ddl *d = e->analysis->d;
    struct datum *row = arena_array(&e->scratch, struct datum, e->column_count);
    struct expr_env env = {.host = &d->host.host, .params = row, .n_params = e->column_count};
    struct expr_exec *x = NULL;
    struct arena result;
    arena_init(&result, &d->s->account);
    int rc = 0;
    bool computes = compute_open(d->task);
    do {
        struct datum value;
        for (uint32_t c = 0; c < e->column_count; c++)
            row[c] = e->columns[c].values[sample->n];
        if (x)
            expr_exec_rebind(x, &env);
        else
            rc = expr_exec_create(&e->scratch, e->program.data, e->program.len, &env, &x, err);
        if (!rc)
            rc = expr_eval_scalar(d->task, x, &value, &result, err);
        if (rc)
            break;
        sample->values[sample->n++] = value.null ? value : datum_copy(&value, &e->scratch);
        arena_reset(&result);
        task_tick(d->task, e->column_count);
        rc = task_check(d->task, err);
    } while (!rc && sample->n < e->columns->n &&
             e->scratch.total_bytes < d->s->node->memory.limit_bytes / MEMORY_DIVISOR);
    compute_close(d->task, computes);
    expr_exec_destroy(x);
    arena_done(&result);
    return rc;
}

static int add_statistics(struct evaluation *e, const struct statistics_expression *expression,
                          struct stat_table *statistics, struct err *err)
{
    const struct expression_analysis *a = e->analysis;
    struct statistics_binding binding = {.options = &a->d->po,
                                         .table = a->table,
                                         .arena = &e->scratch,
                                         .checks_privileges = true,
                                         .place_column = place_column,
                                         .ctx = e};
    struct expr *tree;
    uint32_t at, len;
    if (session_view_refresh(a->d->task, a->d->s, err) ||
        bind_statistics_expression(&binding, expression->bound, &tree, err) ||
        expr_compile(&(struct expr_compile_options){0}, &tree, 1, &e->program, &at, &len, err))
        return err->code;
    /* Estimates need an order, and the fields of anonymous rows may have none. */
    if (!(type_info(tree->type)->flags & TYPE_ORDERED) || type_info(tree->type)->category == 'P')
        return 0;
    struct stat_sample sample = {.attnum = expression->attnum,
                                 .type = tree->type,
                                 .starts = e->columns->starts,
                                 .values = arena_array(&e->scratch, struct datum, e->columns->n)};
    if (evaluate(e, &sample, err))
        return err->code;
    sample.keeps_rows = e->columns->keeps_rows && sample.n == e->columns->n;
    stat_build(&sample, (double)statistics->rows, a->arena,
               &statistics->columns[statistics->n_columns++]);
    return 0;
}

int analyze_expressions(void *analysis, const struct stat_sample *columns,
                        struct stat_table *statistics, struct err *err)
{
    const struct expression_analysis *a = analysis;
    struct evaluation e = {a, columns, statistics->n_columns};
    struct ddl *d = a->d;
    uint32_t count = statistics->n_columns;
    for (const struct statistics_expression *x = a->expressions; x; x = x->next)
        count++;
    struct stat_column *grown = arena_array(a->arena, struct stat_column, count);
    statistics->columns = memcpy(grown, statistics->columns, e.column_count * sizeof *grown);
    struct kv_read read;
    if (ddl_read_latest(d, a->table->relation->schema, &read, err))
        return err->code;
    const struct kv_read *read_before = d->host.read;
    struct run_as_owner saved;
    int rc = 0;
    d->host.read = &read;
    arena_init(&e.scratch, &d->s->account);
    run_as_owner_begin(d->s, a->table->owner, &saved);
    for (const struct statistics_expression *x = a->expressions; x && !rc; x = x->next) {
        rc = add_statistics(&e, x, statistics, err);
        arena_reset(&e.scratch);
        buf_reset(&e.program);
    }
    rc = run_as_owner_end(d->s, &saved, rc, err);
    d->host.read = read_before;
    buf_done(&e.program);
    arena_done(&e.scratch);
    return rc ? rc : session_view_refresh(d->task, d->s, err);
}
