/* convert.c: applies one batch of rows to the new table of a rewrite. See convert.h. */
#include "executor/write/convert.h"

#include <string.h>

#include "executor/write/exclusion.h"
#include "executor/write/fill_target.h"

/* Rewords the violation of a constraint of the table by a new row as one by an existing row. */
static int report_existing_row(struct target *t, struct err *err)
{
    const struct err was = *err;
    if (strcmp(was.table_name, plan_str(&t->x->plan->plan, t->plan->table_name)) != 0)
        return err->code;
    if (was.code == ERR_NOT_NULL_VIOLATION)
        err_set(err, was.code, "column \"%s\" of relation \"%s\" contains null values",
                was.column_name, was.table_name);
    else if (was.code == ERR_CHECK_VIOLATION)
        err_set(err, was.code, "check constraint \"%s\" of relation \"%s\" is violated by some row",
                was.constraint_name, was.table_name);
    target_name(t, err);
    memcpy(err->column_name, was.column_name, sizeof was.column_name);
    memcpy(err->constraint_name, was.constraint_name, sizeof was.constraint_name);
    return err->code;
}

static int write_rows(struct target *t, const struct convert_request *request, struct batch *rows,
                      struct err *err)
{
    bool removes = request->action == CONVERT_REMOVE;
    uint8_t *results = arena_array(rows->arena, uint8_t, rows->n_rows + 1);
    for (uint32_t i = 0; i < t->n_indexes; i++) {
        uint8_t op = removes ? KV_DELETE : !i || t->indexes[i].plan->unique ? KV_INSERT : KV_PUT;
        if (target_write(t, i, op, rows, NULL, results, request->is_bulk, NULL, rows->arena, err))
            return err->code;
        const uint8_t *duplicate = memchr(results, KV_ROW_EXISTS, rows->n_rows);
        if (duplicate)
            return target_duplicated(t, i, rows, (uint32_t)(duplicate - results), err);
        if (!removes && t->indexes[i].exclusion && target_note_rows(t, i, rows, NULL, err))
            return err->code;
    }
    return exclusion_check_written(t, EXCLUSION_BUILD, err);
}

static int apply(struct target *t, const struct convert_request *request, struct batch *rows,
                 struct err *err)
{
    if (request->action == CONVERT_INSERT && target_propose(t, rows, err))
        return report_existing_row(t, err);
    if (request->keys) {
        struct bytes_view *views = arena_array(rows->arena, struct bytes_view, rows->n_rows + 1);
        if (target_keys(t, 0, rows, NULL, views, rows->arena, err))
            return err->code;
        for (uint32_t i = 0; i < rows->n_rows; i++)
            buf_put_sized(request->keys, view_data(&views[i]), views[i].len);
    }
    if (request->action == CONVERT_LOCATE)
        return 0;
    request->enter_indexes(request->arg);
    return request->leave_indexes(request->arg, write_rows(t, request, rows, err), err);
}

static int give_once(void *ctx, struct task *task, uint32_t rows_max, struct batch **out,
                     struct err *err)
{
    struct batch **pending = ctx;
    *out = *pending;
    *pending = NULL;
    return 0;
}

static int run(struct target *target, void *arg, struct err *err)
{
    const struct convert_request *request = arg;
    struct exec *x = target->x;
    int rc = 0;
    while (!rc) {
        struct batch *in = NULL;
        rc = request->action == CONVERT_REMOVE
                 ? give_once(x->env.source_ctx, x->env.task, BATCH_ROWS, &in, err)
                 : op_next(x->root->child[0], BATCH_ROWS, &in, err);
        if (rc || !in)
            break;
        struct batch *rows = target_full_rows(target, in);
        batch_destroy(in);
        rc = apply(target, request, rows, err);
        batch_destroy(rows);
    }
    return rc;
}

int exec_convert(struct exec_plan *plan, const struct exec_env *env, struct convert_request request,
                 struct batch *take_rows, struct err *err)
{
    struct exec_env own = *env;
    own.source = give_once;
    own.source_ctx = &take_rows;
    int rc = fill_target_run_loaded(plan, &own, run, &request, err);
    batch_destroy(take_rows);
    return rc;
}
