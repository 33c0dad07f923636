/* call.c: the entry points that run a routine from an expression, from CALL or from DO, and the
 * validation of a routine at CREATE. */
#include <stdio.h>
#include <string.h>

#include "base/runtime/compute.h"
#include "executor/exec_limit.h"
#include "planner/catalog/deparse/routine_def.h"
#include "server/routine/embedded_sql.h"
#include "server/routine/extra_checks.h"
#include "server/routine/row_xmin.h"
#include "server/routine/transition_table.h"
#include "server/sequence/sequence.h"
#include "server/session/session_role.h"
#include "types/func/func_oid.h"
#include "types/func/row_version.h"
#include "types/type/array.h"
#include "types/type/record.h"

/* One invocation of a routine. */
struct invocation {
    struct task *task;
    struct session *s;
    struct routine *routine;
    const struct datum *args; /* The values of the parameters that the caller passes. */
    /* The sequence number (like a command ID) at which the calling statement reads, or 0 if there
     * is no calling statement. */
    uint32_t read_seq;
    bool may_commit;
    struct arena *arena;      /* The arena in which the result is allocated. */
    struct host_pages *pages; /* Takes the first rows of a large set, unless NULL. */
};

static int pass_arguments(struct frame *f, const struct datum *arg, struct err *err)
{
    const struct routine *r = f->routine;
    struct slot *slot = f->slots;
    for (uint32_t i = 0; i < r->call.n_params; i++) {
        const struct cat_param *p = &r->object->function->params[i];
        bool input = cat_param_is_input(p);
        if (input &&
            (slot->is_row ? slot_assign(f, slot, &(struct value){*arg, slot->value.type, -1}, err)
                          : slot_put(f, slot, arg, err)))
            return err->code;
        arg += cat_param_is_passed(r->object->function, p);
        slot += input || !r->in_sql;
    }
    return 0;
}

static int invoke(const struct invocation *call, struct datum *out, struct err *err)
{
    struct routine *r = call->routine;
    const struct cat_function *function = r->object ? r->object->function : NULL;
    struct frame *f;
    if (frame_open(call->task, call->s, r, &f, err))
        return err->code;
    f->read_seq = r->read_only ? call->read_seq : 0;
    f->pages = call->pages;
    f->may_commit =
        call->may_commit && (!function || (!function->security_definer && !function->n_settings));
    int rc = pass_arguments(f, call->args, err);
    if (!rc)
        rc = frame_run(f, err);
    if (!rc)
        rc = frame_result(f, call->arena, out, err);
    frame_close(f);
    return rc;
}

/* ---- from an expression ---- */

/* Stores a routine's result in one row of the output vector. Numeric results can differ in scale
 * from row to row, so they are converted to the variable-length representation. */
static void put_result(struct func_call *call, uint32_t row, struct datum *value)
{
    if (value->null) {
        vec_set_null(call->out, row, call->arena);
        return;
    }
    if (call->result_type == TYPE_NUMERIC && value->kind != PHYS_BYTES &&
        type_store(TYPE_NUMERIC, -1,
                   &(struct datum){value->kind, false, value->dec_scale, value->u}, call->arena,
                   value, NULL))
        *value = datum_null(PHYS_BYTES);
    memcpy((char *)call->out->data + (size_t)row * phys_width[call->out->kind], &value->u,
           phys_width[call->out->kind]);
}

/* Unpacks the fields of `row` into args[1] and up. Returns false if the row must be skipped,
 * because it has a null field and the transition function is strict. */
static bool take_fields(const struct routine *r, const struct datum *row, struct datum *args)
{
    struct record fields;
    struct record_field field;
    bool whole = record_open(&row->u.bytes, &fields);
    for (uint32_t i = 1; whole && i < r->call.n_params; i++) {
        whole = record_next(&fields, &field) && !(field.value.null && r->object->function->strict);
        args[i] = field.value;
    }
    return whole;
}

/* Makes an array that stands for the rows folded so far. It has a null and a row with the state, or
 * no elements if `state` is NULL because every row was skipped. */
static int save_state(const struct invocation *call, const struct datum *state, struct datum *out,
                      struct err *err)
{
    struct array_builder array;
    struct buf row = {0};
    int rc = 0;
    array_begin(&array, TYPE_RECORD);
    if (state) {
        record_begin(&row, 1);
        record_add(&row, call->routine->call.result, "", 0, state);
        rc = record_end(&row, err);

        struct datum mark = datum_null(PHYS_BYTES),
                     saved = datum_bytes(row.data, (uint32_t)row.len);
        array_add(&array, &mark);
        array_add(&array, &saved);
    }
    *out = array_end(&array, call->arena);
    buf_done(&row);
    return rc;
}

/* Consumes the elements of save_state and returns true, if `rows` starts with them. */
static bool restore_state(struct array *rows, struct arena *arena, struct datum *state)
{
    struct array rest = *rows;
    struct datum mark, row;
    struct record fields;
    struct record_field field;
    if (!array_next(&rest, &mark) || !mark.null || !array_next(&rest, &row) ||
        !record_open(&row.u.bytes, &fields) || !record_next(&fields, &field))
        return false;

    *state = datum_copy(&field.value, arena);
    *rows = rest;
    return true;
}

/* Runs a user-defined aggregate by calling its transition step once per row. call->args[0] is the
 * array of argument rows, and call->args[1] is the initial state. If more rows are to come
 * (executor/aggregate/agg_fold.h), the result is that of save_state. */
static int fold_rows(const struct invocation *call, bool is_partial, struct datum *out,
                     struct err *err)
{
    const struct routine *r = call->routine;
    struct datum row, *args = arena_array(call->arena, struct datum, r->call.n_params + 1);
    struct invocation step = *call;
    struct arena turns[2];
    struct array rows;
    bool strict = r->object->function->strict, unset = call->args[1].null;
    bool any = !call->args[0].null && array_open(&call->args[0].u.bytes, &rows);
    int rc = 0;
    arena_init(&turns[0], call->arena->account);
    arena_init(&turns[1], call->arena->account);
    args[0] = call->args[1];
    if (any && restore_state(&rows, call->arena, &args[0]))
        unset = false;
    step.args = args;
    for (uint32_t turn = 0; any && !rc && array_next(&rows, &row);) {
        task_tick(call->task, 1);
        rc = bug_if(row.null, err) ? (int)err->code : 0;
        if (rc || !take_fields(r, &row, args) || (strict && !unset && args[0].null))
            continue;
        struct datum next = args[1];
        step.arena = &turns[turn++ % 2];
        arena_reset(step.arena);
        if (!strict || !unset)
            rc = invoke(&step, &next, err);
        args[0] = next;
        unset = false;
    }
    if (!rc && is_partial)
        rc = save_state(call, unset ? NULL : &args[0], out, err);
    else if (!rc)
        *out = datum_copy(&args[0], call->arena);
    arena_done(&turns[0]);
    arena_done(&turns[1]);
    return rc;
}

static int call_rows(struct func_call *call, struct invocation *run, struct err *err)
{
    enum { PARTIAL_FOLD_ARGS = 4 };
    bool is_aggregate = run->routine->object->function->kind == 'a';
    struct datum *args = arena_array(call->arena, struct datum, call->n_args);
    run->args = args;
    for (call->failed = 0; call->failed < call->n; call->failed++) {
        uint32_t row = call_row(call, call->failed);
        struct datum result = {0};
        for (uint32_t k = 1; k < call->n_args; k++)
            args[k - 1] = vec_datum(&call->args[k], arg_at(&call->args[k], row));
        if (is_aggregate ? fold_rows(run, call->n_args == PARTIAL_FOLD_ARGS, &result, err)
                         : invoke(run, &result, err))
            return err->code;
        put_result(call, row, &result);
    }
    return 0;
}

int routine_call_kernel(struct func_call *call, struct err *err)
{
    if (call->info->oid == FN_IS_OWN_ROW)
        return row_xmin_test_rows(call, err);

    const struct session_host *host = (const struct session_host *)call->host;
    struct session *s = host->session;
    const struct frame *caller = s->routines ? s->routines->innermost : NULL;
    struct invocation run = {.task = call->task, .s = s, .arena = call->arena};
    run.read_seq = host->read ? host->read->read_seq : caller ? caller->read_seq : 0;
    struct datum which = vec_datum(&call->args[0], 0);
    if (!which.u.bytes.len)
        return transition_table_deliver(caller, call, err);

    /* The plan does not list a routine behind a view, an operator or a domain (portal_budget.h). */
    struct exec *statement = s->running ? s->running->exec : NULL;
    if (statement && exec_limit_forbid_restart(statement, err))
        return err->code;

    run.pages = call->host->pages;
    bool computes = compute_hold(call->task);
    int rc = routine_get(call->task, s, &which.u.bytes, &run.routine, err);
    if (!rc) {
        rc = call_rows(call, &run, err);
        routine_unref(run.routine);
    }
    compute_close(call->task, computes);
    return rc;
}

/* ---- DO ---- */

/* Converts an error position in a routine's body to a position in the statement `text`. The
 * position is cleared if the statement does not contain the body verbatim. */
static void locate(const char *text, size_t len, const char *body, struct err *err)
{
    const char *at = *body && err->position ? memmem(text, len, body, strlen(body)) : NULL;
    err->position = at ? err->position + parse_position(text, len, (uint32_t)(at - text)) - 1 : 0;
}

static int read_do(struct session *s, const struct ast_do_stmt *stmt, const char **body,
                   struct err *err)
{
    const char *language = NULL;
    *body = NULL;
    for (uint32_t i = 0; i < ast_count(stmt->args); i++) {
        const struct ast_def_elem *option = ast_to(def_elem, stmt->args->items[i]);
        const char **said = strcmp(option->name, "as") == 0 ? body : &language;
        if (*said)
            return err_set(err, ERR_SYNTAX_ERROR, "conflicting or redundant options");
        *said = ast_to(string, option->arg)->text;
    }
    if (!*body)
        return err_set(err, ERR_SYNTAX_ERROR, "no inline code specified");
    if (!language || strcmp(language, "plpgsql") == 0)
        return session_need(s, ACL_OF_LANGUAGE, LANGUAGE_PLPGSQL, ACL_USAGE, err);
    if (strcmp(language, "sql") == 0 || strcmp(language, "c") == 0 ||
        strcmp(language, "internal") == 0)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "language \"%s\" does not support inline code execution", language);
    return err_set(err, ERR_UNDEFINED_OBJECT, "language \"%s\" does not exist", language);
}

static int run_do(struct invocation *run, const struct ast_node *stmt, const char *text, size_t len,
                  struct err *err)
{
    const char *body;
    struct datum none;
    if (read_do(run->s, ast_to(do_stmt, stmt), &body, err) || !body)
        return err->code;
    if (routine_read(run->s, NULL, NULL, body, &run->routine, err)) {
        locate(text, len, body, err);
        return err->code;
    }
    int rc = invoke(run, &none, err);
    routine_unref(run->routine);
    return rc;
}

/* ---- CALL ---- */

/* A bound CALL statement and its result. */
struct procedure_call {
    struct expr *expr;
    struct routine_call bound;
    struct datum result;
};

static int bind_procedure(struct session *s, const struct ast_node *stmt, const char *text,
                          size_t len, struct arena *arena, struct procedure_call *out,
                          struct err *err)
{
    struct session_host host;
    struct planner_options options;
    session_host_init(&host, s, &s->view, session_clock(s));
    session_planner_options(s, &host.host.env, text, len, &options);
    if (plan_call(ast_to(call_stmt, stmt)->call, &options, arena, &out->expr, err))
        return err->code;
    return bug_if(!routine_call_of(out->expr, arena, &out->bound), err) ? err->code : 0;
}

int routine_call_infer(struct session *s, struct prepared *p, struct err *err)
{
    struct session_host host;
    struct planner_options options;
    struct expr *call;
    session_host_init(&host, s, &s->view, session_clock(s));
    session_planner_options(s, &host.host.env, p->whole, p->whole_len, &options);
    options.n_param_types = p->n_types;
    options.param_types = p->types;
    options.params_extend = true;
    if (plan_call(ast_to(call_stmt, p->node)->call, &options, &p->arena, &call, err))
        return err->code;
    for (uint32_t i = 0; i < options.n_param_types; i++)
        if (!options.param_types[i] || options.param_types[i] == TYPE_UNKNOWN)
            return err_set(err, ERR_INDETERMINATE_DATATYPE,
                           "could not determine data type of parameter $%u", i + 1);
    prepared_set_types(p, options.param_types, options.n_param_types);
    return 0;
}

static int call_procedure(struct invocation *run, struct procedure_call *call,
                          const struct statement_params *params, struct err *err)
{
    struct session *s = run->s;
    struct session_host host;
    const struct expr *e = call->expr;
    struct datum *args = arena_array(run->arena, struct datum, e->n_args);
    session_host_init(&host, s, &s->view, session_clock(s));
    struct expr_env env = {&host.host, .params = params ? params->values : NULL,
                           .n_params = params ? params->n : 0};
    int rc = routine_get(run->task, s, &e->args[0]->value.u.bytes, &run->routine, err);
    if (rc)
        return rc;
    bool computes = compute_open(run->task);
    for (uint32_t i = 1; i < e->n_args && !rc; i++)
        if (cat_param_is_input(&run->routine->object->function->params[i - 1]))
            rc = expr_eval_tree(run->task, &env, e->args[i], run->arena, &args[i - 1], err);
    compute_close(run->task, computes);
    run->args = args;
    if (!rc)
        rc = invoke(run, &call->result, err);
    routine_unref(run->routine);
    return rc;
}

static void shape_call(const struct routine_call *call, struct arena *arena,
                       struct result_shape *shape)
{
    *shape = (struct result_shape){call->n_columns > 0, call->n_columns,
                                   arena_array(arena, struct result_column, call->n_columns + 1)};
    for (uint32_t i = 0; i < call->n_columns; i++)
        shape->columns[i] =
            (struct result_column){call->columns[i].name, call->columns[i].type, -1};
}

void routine_call_shape(struct session *s, const struct ast_node *call, struct arena *arena,
                        struct result_shape *shape)
{
    struct procedure_call bound;
    struct err ignored; /* Any error is reported when the statement is executed. */
    if (!bind_procedure(s, call, NULL, 0, arena, &bound, &ignored))
        shape_call(&bound.bound, arena, shape);
}

static int send_outputs(struct task *task, struct utility_run *u, const struct procedure_call *call,
                        struct arena *arena, struct err *err)
{
    struct session *s = u->s;
    struct result_shape shape;
    struct record fields = {0};
    struct record_field field;
    struct session_host host;
    shape_call(&call->bound, arena, &shape);
    if (!shape.has_rows)
        return 0;
    if (u->shape && !result_shape_same(u->shape, &shape))
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "cached plan must not change result type");
    struct batch *row = batch_create(shape.n, &s->account);
    bool any = !call->result.null && record_open(&call->result.u.bytes, &fields);
    row->n_rows = 1;
    for (uint32_t i = 0; i < shape.n; i++) {
        if (!any || !record_next(&fields, &field) || field.value.null)
            field.value = null_of(shape.columns[i].type_oid);
        vec_const(&row->cols[i], &field.value, 1, row->arena);
    }
    if (u->describe)
        s->client->ops->describe(s->client, &shape);
    int rc = sequence_before_output(task, s, err);
    if (!rc)
        rc = session_view_refresh(task, s, err);
    session_host_init(&host, s, &s->view, session_clock(s));
    if (!rc)
        rc = u->keeps ? portal_keep(u->keeps, row, err)
                      : s->client->ops->rows(task, s->client, &host.host.env,
                                             u->shape ? u->shape : &shape, row, err);
    batch_destroy(row);
    return rc;
}

int routine_command(struct task *task, struct utility_run *u, struct err *err)
{
    struct session *s = u->s;
    struct arena arena;
    struct procedure_call call;
    struct invocation run = {.task = task, .s = s, .arena = &arena};
    run.may_commit = u->top_level && s->txn.block == TXN_NONE;
    arena_init(&arena, &s->account);
    int rc = 0;
    if (ast_is(do_stmt, u->node))
        rc = run_do(&run, u->node, u->text, u->len, err);
    else if (bind_procedure(s, u->node, u->text, u->len, &arena, &call, err) ||
             call_procedure(&run, &call, s->params, err) ||
             send_outputs(task, u, &call, &arena, err))
        rc = err->code;
    arena_done(&arena);
    return rc;
}

/* ---- within a routine ---- */

/* Builds the list of variables that receive the procedure's output parameters. Fails if an output
 * argument is not a writable variable. */
static int find_outputs(struct frame *f, const struct site *site, const struct procedure_call *call,
                        struct arena *arena, struct pl_target **out, struct err *err)
{
    const struct cat_function *callee = catalog_view_object(&f->s->view, call->bound.oid)->function;
    for (uint32_t i = 0; i < callee->n_params; i++) {
        const struct expr *e = call->expr->args[i + 1];
        if (!cat_param_is_output(&callee->params[i]))
            continue;
        while (e->n_args && (e->op != EXPR_FUNC || e->form == EXPR_FORM_IMPLICIT_CAST) &&
               (e->op == EXPR_FUNC || e->op == EXPR_RELABEL || e->op == EXPR_COERCE_LENGTH))
            e = e->args[0];
        if (e->op != EXPR_PARAM)
            return err_set(err, ERR_SYNTAX_ERROR,
                           "procedure parameter \"%s\" is an output parameter but corresponding "
                           "argument is not writable",
                           callee->params[i].name ? callee->params[i].name : "");
        const struct site_param *p = &site->params[e->index];
        const struct pl_var *var = &f->routine->pl.vars[p->var];
        if (var->constant)
            return err_set(err, ERR_ERROR_IN_ASSIGNMENT, "variable \"%s\" is declared CONSTANT",
                           var->name);
        struct pl_target *target = *out = arena_new(arena, struct pl_target);
        target->var = p->var;
        if (p->field >= 0) {
            target->steps = arena_new(arena, struct pl_step);
            target->steps->field = p->shape->columns[p->field].name;
        }
        out = &target->next;
    }
    return 0;
}

static int take_outputs(struct frame *f, const struct pl_target *target, const struct datum *result,
                        struct err *err)
{
    struct row row = {0};
    int rc = !target || result->null ? 0 : record_to_row(f, result, &row, err);
    for (uint32_t i = 0; target && i < row.n && !rc; target = target->next, i++)
        rc = target_assign(f, target, &(struct value){row.values[i], row.columns[i].type, -1}, err);
    return rc;
}

int run_call(struct frame *f, const struct pl_stmt *stmt, struct err *err)
{
    struct session *s = f->s;
    struct site *site;
    struct procedure_call call = {0};
    struct pl_target *outputs = NULL;
    struct invocation run = {f->task, s, .may_commit = f->may_commit, .arena = &f->scratch};
    if (site_get(f, stmt->query.sql, &site, err))
        return err->code;
    const struct prepared *pr = site->prepared;
    struct statement_params params = {pr->n_types, pr->types, site->values, pr->variables};
    if (f->routine->read_only)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "%s is not allowed in a non-volatile function", stmt->what);
    f->running = pr->whole;
    int rc = 0;
    if (ast_is(do_stmt, pr->node)) {
        rc = run_do(&run, pr->node, "", 0, err);
    } else {
        s->params = &params;
        rc = bind_procedure(s, pr->node, NULL, 0, &f->scratch, &call, err);
        s->params = NULL;
        if (!rc)
            rc = find_outputs(f, site, &call, &f->scratch, &outputs, err);
        if (!rc)
            rc = call_procedure(&run, &call, &params, err);
    }
    f->running = NULL;
    if (rc)
        context_add(err, "SQL statement \"%s\"", pr->whole);
    if (rc || frame_refresh(f, err))
        return err->code;
    return take_outputs(f, outputs, &call.result, err);
}

/* ---- at CREATE ---- */

static int check_statement(struct frame *f, const struct pl_stmt *stmt, struct err *err)
{
    struct site *site;
    struct cached_plan *plan;
    if (site_get(f, stmt->query.sql, &site, err))
        return err->code;
    if (!site->prepared->plannable)
        return stmt->kind == PL_RESULT && !ast_is(explain_stmt, site->prepared->node) &&
                       !ast_is(variable_show_stmt, site->prepared->node)
                   ? result_check_columns(f, NULL, err)
                   : 0;
    if (plan_get(f->task, f->s, site->prepared, &plan, err))
        return err->code;
    struct routine_column *columns =
        arena_array(&f->scratch, struct routine_column, plan->shape.n + 1);
    for (uint32_t i = 0; i < plan->shape.n; i++)
        columns[i].type = plan->shape.columns[i].type_oid;
    struct row row = {plan->shape.n, columns};
    int rc = stmt->kind == PL_RESULT
                 ? result_check_columns(f, plan->shape.has_rows ? &row : NULL, err)
                 : 0;
    cached_plan_unref(plan);
    return rc;
}

/* Validates a routine as far as is possible before a call. The statements of an SQL function are
 * planned, and the variable types of a PL/pgSQL routine are resolved. */
static int check_frame(struct task *task, struct session *s, struct routine *r, struct err *err)
{
    struct frame *f;
    int rc = frame_open(task, s, r, &f, err);
    if (rc)
        return rc;
    if (r->in_sql && !r->pl.body && r->call.result != TYPE_VOID)
        rc = result_check_columns(f, NULL, err);
    for (const struct pl_stmt *stmt = r->pl.body; r->in_sql && stmt && !rc; stmt = stmt->next)
        rc = check_statement(f, stmt, err);
    if (rc) {
        err->position = 0;
        context_add_frame(f, err);
    }
    frame_close(f);
    return rc;
}

int routine_check(struct task *task, struct session *s, const struct cat_object *function,
                  const char *statement, struct err *err)
{
    struct arena arena;
    struct routine *r;
    arena_init(&arena, &s->account);
    struct routine_call call = routine_call_declared(function, &arena);
    for (struct routine_column *c = call.columns; c < call.columns + call.n_columns; c++)
        c->type = catalog_type_base(&s->view, c->type, &c->typmod);
    struct datum bytes = routine_call_encode(&call, &arena);
    int rc = routine_read(s, function, &bytes.u.bytes, function->function->source, &r, err);
    if (rc) {
        locate(statement, strlen(statement), function->function->source, err);
    } else {
        rc = extra_check_shadows(s, r, err);
        if (!rc && !r->is_native && !routine_is_polymorphic(function->function))
            rc = check_frame(task, s, r, err);
        routine_unref(r);
    }
    arena_done(&arena);
    return rc;
}
