/* interpret.c: the interpreter for the statements of a routine.
 *
 * A statement either returns an error or sets frame.flow to tell the enclosing statements how to
 * continue. After an error, frame.stmt still points to the failing statement, for the error
 * context.
 */
#include <string.h>

#include "base/err_text.h"
#include "base/mem.h"
#include "base/runtime/compute.h"
#include "base/runtime/stack.h"
#include "server/query/portal/retry_point.h"
#include "server/routine/embedded_sql.h"
#include "server/routine/extra_checks.h"
#include "server/session/audit.h"
#include "server/session/session_forward.h"

/* The interpreter counts its work in steps, to decide when to yield. A statement on the fast path
 * for values that fit in a machine word costs one step. Any other statement costs QUICK_STEPS,
 * which is one work unit of task.h. */
enum { QUICK_STEPS = 8, STEPS_BETWEEN_CHECKS = 64 * QUICK_STEPS };

static int run_statements(struct frame *f, const struct pl_stmt *stmt, struct err *err);

/* Yields the core if needed, and checks for cancellation and the memory limit. This keeps an
 * endless loop from blocking the core or outliving its statement. */
static int yield_and_check(struct frame *f, struct err *err)
{
    task_tick(f->task, f->steps / QUICK_STEPS);
    f->steps = 0;
    return task_check(f->task, err) ? err->code : mem_check(&f->s->routines->account, err);
}

static inline int count_steps(struct frame *f, uint32_t n, struct err *err)
{
    return (f->steps += n) < STEPS_BETWEEN_CHECKS ? 0 : yield_and_check(f, err);
}

static int test_slowly(struct frame *f, const struct pl_sql *condition, bool *holds,
                       struct err *err)
{
    const struct site *site = &f->sites[condition->number];
    struct datum own;
    const struct datum *value = &own;
    int rc;
    frame_clear_scratch(f);
    f->steps += QUICK_STEPS;
    if (site_is_ready(f, site) && site->formula->type == TYPE_BOOL) {
        value = site->formula->result;
        rc = formula_run(f, site->formula, err);
    } else {
        rc = evaluate_as(f, condition, TYPE_BOOL, &own, err);
    }
    *holds = !rc && !value->null && value->u.b;
    return rc;
}

static inline int test(struct frame *f, const struct pl_sql *condition, bool *holds,
                       struct err *err)
{
    int64_t word;
    if (!evaluate_word(f, condition, TYPE_BOOL, &word))
        return test_slowly(f, condition, holds, err);
    *holds = word;
    return 0;
}

static int put_text(struct frame *f, uint32_t var, const char *text, struct err *err)
{
    struct datum value = datum_bytes(text, (uint32_t)strlen(text));
    return slot_put(f, &f->slots[var], &value, err);
}

/* ---- blocks ---- */

static int initialize_variable(struct frame *f, uint32_t number, struct err *err)
{
    const struct pl_var *var = &f->routine->pl.vars[number];
    struct slot *slot = &f->slots[number];
    slot_clear(f, slot);
    /* Since version 16, a bound cursor gets a unique name when it is opened. */
    if (var->cursor && f->s->view.pg_version < PG_18)
        return put_text(f, number, var->name, err);
    if (!var->initial)
        return slot->domain
                   ? target_assign(f, &(struct pl_target){.var = number}, &slot->value, err)
                   : 0;
    return store_word(f, var->initial)
               ? 0
               : store_slowly(f, &(struct pl_target){.var = number}, var->initial, err);
}

static bool may_catch(const struct frame *f, const struct err *err)
{
    struct session *s = f->s;
    return !retry_point_hides_error(s, err) && !task_is_cancelled(f->task) &&
           !session_must_return(s);
}

/* Sets the variables SQLSTATE and SQLERRM. */
static int describe_caught(struct frame *f, const struct pl_stmt *block, const struct err *caught,
                           struct err *err)
{
    struct buf message = {0};
    int rc = put_text(f, block->var2, err_sqlstate(caught->code), err);
    if (!rc)
        rc = put_text(f, block->var2 + 1, err_text_get(caught, ERR_FIELD_MESSAGE, &message), err);
    buf_done(&message);
    return rc;
}

static int run_handler(struct frame *f, const struct pl_stmt *block, const struct pl_arm *handler,
                       struct caught *caught, struct err *err)
{
    audit_caught(f->s, &caught->err);
    if (!f->has_context_line)
        context_add_frame(f, &caught->err);
    catalog_type_name_error(&f->s->view, &caught->err);
    f->has_context_line = false;
    f->phase = NULL;
    f->flow = FLOW_NEXT;
    f->returned = NULL;
    struct mem_account *account = f->scratch.account;
    size_t pinned_bytes = err_text_pin(&caught->err);
    int rc = 0;
    if (pinned_bytes) {
        mem_charge_always(account, pinned_bytes);
        rc = mem_check(account, err);
    }
    f->caught = caught;
    if (!rc)
        rc = describe_caught(f, block, &caught->err, err);
    if (!rc)
        rc = run_statements(f, handler->body, err);
    f->caught = caught->outer;
    if (pinned_bytes) {
        mem_release(account, pinned_bytes);
        err_text_unpin(&caught->err);
        if (!rc) /* Otherwise the handler may have raised the error again. */
            err_text_release(&caught->err);
    }
    return rc;
}

/* Runs a block that has EXCEPTION handlers inside a savepoint. The function is not inlined, so that
 * only such blocks have a large struct err on the stack. */
static __attribute__((noinline)) int run_guarded(struct frame *f, const struct pl_stmt *block,
                                                 struct err *err)
{
    const struct routine_above *above = f->s->above->routines;
    struct caught caught = {.outer = f->caught};
    above->mark(f->s);
    int rc = run_statements(f, block->body, &caught.err);
    const struct pl_arm *handler =
        rc && may_catch(f, &caught.err) ? find_handler(block, &caught.err) : NULL;
    /* If no handler here matches, keep the changes. Whichever level handles the error rolls them
     * back. */
    if (!above->unmark(f->task, f->s, !handler, err))
        return err->code;
    if (handler)
        return run_handler(f, block, handler, &caught, err);
    if (rc)
        *err = caught.err;
    return rc;
}

static int run_block(struct frame *f, const struct pl_stmt *block, struct err *err)
{
    f->phase = "during statement block local variable initialization";
    for (uint32_t i = 0; i < block->n_vars; i++)
        if (initialize_variable(f, block->var + i, err))
            return err->code;
    f->phase = NULL;
    int rc = block->arms ? run_guarded(f, block, err) : run_statements(f, block->body, err);
    if (f->flow == FLOW_EXIT && f->flow_to == block)
        f->flow = FLOW_NEXT;
    return rc;
}

/* ---- branches ---- */

static int keep_case_value(struct frame *f, const struct pl_stmt *stmt, struct err *err)
{
    struct slot *slot = &f->slots[stmt->var];
    struct value value;
    if (evaluate(f, stmt->value, &value, err))
        return err->code;
    bool is_declared = !slot->is_row && !slot->domain && slot->value.type == value.type &&
                       slot->value.typmod == value.typmod;
    if (!is_declared && slot_declare(f, slot, value.type, value.typmod, err))
        return err->code;
    return slot_assign(f, slot, &value, err);
}

static inline int run_branch(struct frame *f, const struct pl_stmt *stmt, struct err *err)
{
    if (stmt->value && keep_case_value(f, stmt, err))
        return err->code;
    for (const struct pl_arm *arm = stmt->arms; arm; arm = arm->next) {
        bool holds = true;
        if (arm->test && test(f, arm->test, &holds, err))
            return err->code;
        if (holds)
            return run_statements(f, arm->body, err);
    }
    if (stmt->kind == PL_IF)
        return 0;
    err_set(err, ERR_CASE_NOT_FOUND, "case not found");
    return err_hint(err, "CASE statement is missing ELSE part.");
}

/* ---- loops ---- */

/* Runs one iteration of a loop's body. Sets *more to false if control leaves the loop, possibly
 * together with enclosing loops. */
static inline int run_iteration(struct frame *f, const struct pl_stmt *loop, bool *more,
                                struct err *err)
{
    int rc = count_steps(f, 1, err);
    if (!rc)
        rc = run_statements(f, loop->body, err);
    *more = false;
    if (rc)
        return rc;
    f->stmt = f->flow == FLOW_RETURN ? f->stmt : loop;
    bool own = (f->flow == FLOW_EXIT || f->flow == FLOW_CONTINUE) && f->flow_to == loop;
    *more = f->flow == FLOW_NEXT || (own && f->flow == FLOW_CONTINUE);
    if (own)
        f->flow = FLOW_NEXT;
    return 0;
}

static int run_loop(struct frame *f, const struct pl_stmt *loop, struct err *err)
{
    int rc = 0;
    for (bool more = true; more;) {
        if (loop->value)
            rc = test(f, loop->value, &more, err);
        if (more)
            rc = run_iteration(f, loop, &more, err);
    }
    return rc;
}

static int read_bound(struct frame *f, const struct pl_sql *sql, const char *what, int64_t *out,
                      struct err *err)
{
    struct datum value;
    if (evaluate_as(f, sql, TYPE_INT4, &value, err))
        return err->code;
    *out = value.u.i32;
    return value.null
               ? err_set(err, ERR_NULL_VALUE_NOT_ALLOWED, "%s of FOR loop cannot be null", what)
               : 0;
}

static int run_for_numbers(struct frame *f, const struct pl_stmt *loop, struct err *err)
{
    int64_t at = 0, last = 0, step = 1;
    if (read_bound(f, loop->value, "lower bound", &at, err) ||
        read_bound(f, loop->upper, "upper bound", &last, err) ||
        (loop->step && read_bound(f, loop->step, "BY value", &step, err)))
        return err->code;
    if (step <= 0)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "BY value of FOR loop must be greater than zero");
    int rc = 0;
    bool found = false;
    for (bool more = true; more && (loop->reverse ? at >= last : at <= last);
         at += loop->reverse ? -step : step) {
        found = true;
        word_put(at, PHYS_INT32, &f->slots[loop->var].value.datum);
        rc = run_iteration(f, loop, &more, err);
    }
    frame_set_found(f, found);
    return rc;
}

static int run_row(struct frame *f, struct sink *sink, const struct row *row, struct err *err)
{
    bool more = false;
    int rc = row ? targets_assign(f, sink->stmt->into, row, err) : 0;
    if (!rc)
        rc = run_iteration(f, sink->stmt, &more, err);
    frame_clear_scratch(f);
    sink->stop = !more;
    return rc;
}

static int run_for_rows(struct frame *f, const struct pl_stmt *loop, struct err *err)
{
    struct sink sink = {run_row, loop, .is_loop = true,
                        .may_commit = f->may_commit && f->routine->pl.may_commit};
    /* A query with a row limit returns its first rows early, as a cursor does. */
    if (loop->may_end_early && !sink.may_commit)
        sink.rows_max = INT64_MAX;
    if (run_query(f, &loop->query, &sink, err))
        return err->code;
    if (!sink.has_rows)
        return err_set(err, ERR_INVALID_CURSOR_DEFINITION,
                       "cannot open a query that does not return rows as a cursor");
    int rc = sink.rows ? 0 : targets_assign(f, loop->into, &sink.first, err);
    frame_set_found(f, sink.rows > 0);
    return rc;
}

static int run_for_cursor(struct frame *f, const struct pl_stmt *loop, struct err *err)
{
    struct portal *p;
    bool found = false, unnamed = f->slots[loop->var].value.datum.null;
    int rc = open_cursor(f, loop, &p, err);
    if (rc)
        return rc;
    p->pinned = p->hold = true; /* The cursor must survive a commit in the loop's body. */
    for (bool more = true; more && !rc;) {
        struct sink sink = {0};
        arena_reset(&f->scratch);
        rc = fetch_rows(f, p, AST_FETCH_FORWARD, 1, &sink, err);
        if (rc || !sink.rows)
            break;
        found = true;
        rc = targets_assign(f, loop->into, &sink.first, err);
        if (!rc)
            rc = run_iteration(f, loop, &more, err);
    }
    portal_drop(f->task, f->s, p);
    if (unnamed)
        slot_clear(f, &f->slots[loop->var]);
    frame_set_found(f, found);
    return rc;
}

static int open_array(struct frame *f, const struct pl_stmt *loop, struct arena *arena,
                      struct value *array, struct array *out, struct err *err)
{
    if (evaluate(f, loop->value, array, err))
        return err->code;
    if (array->datum.null)
        return err_set(err, ERR_NULL_VALUE_NOT_ALLOWED, "FOREACH expression must not be null");
    if (!array_element_type(array->type))
        return err_set(err, ERR_DATATYPE_MISMATCH,
                       "FOREACH expression must yield an array, not type %s",
                       type_name(array->type, &f->scratch));
    /* Copy the array, because the loop's body may change the variable. */
    array->datum = compute_copy_datum(&array->datum, arena);
    if (!array_open(&array->datum.u.bytes, out))
        return err_set(err, ERR_DATA_CORRUPTED, "malformed array");
    if (loop->slice > out->n_dims)
        return err_set(err, ERR_ARRAY_SUBSCRIPT_ERROR,
                       "slice dimension (%u) is out of the valid range 0..%u", loop->slice,
                       out->n_dims);
    bool into_array =
        !loop->into->steps && array_element_type(f->slots[loop->into->var].value.type);
    if (loop->into->steps || into_array == (loop->slice > 0))
        return 0;
    return err_set(err, ERR_DATATYPE_MISMATCH, "FOREACH %sloop variable must %sbe of an array type",
                   loop->slice ? "... SLICE " : "", loop->slice ? "" : "not ");
}

/* Returns the next element or slice of a FOREACH array in *out. Returns false at the end. */
static bool next_part(struct frame *f, struct array *a, uint32_t slice, struct datum *out)
{
    bool any = array_next(a, out);
    if (!any || !slice)
        return any;
    struct array_builder part;
    uint32_t first = a->n_dims - slice, n = 1;
    array_begin(&part, a->elem);
    array_shape(&part, slice, a->dims + first, a->lower + first);
    for (uint32_t d = first; d < a->n_dims; d++)
        n *= (uint32_t)a->dims[d];
    do
        array_add(&part, out);
    while (--n && array_next(a, out));
    *out = array_end(&part, &f->scratch);
    return true;
}

static int assign_part(struct frame *f, const struct pl_target *into, const struct value *part,
                       struct err *err)
{
    struct row row = {0};
    if (!into->next)
        return target_assign(f, into, part, err);
    if (!type_is_record(part->type))
        return err_set(err, ERR_DATATYPE_MISMATCH,
                       "cannot assign non-composite value to a row variable");
    if (!part->datum.null && record_to_row(f, &part->datum, &row, err))
        return err->code;
    return targets_assign(f, into, &row, err);
}

static int run_foreach(struct frame *f, const struct pl_stmt *loop, struct err *err)
{
    struct arena arena;
    struct value array;
    struct array elements;
    bool found = false;
    arena_init(&arena, f->arena.account);
    int rc = open_array(f, loop, &arena, &array, &elements, err);
    for (bool more = !rc; more && !rc;) {
        struct value part = {.type = loop->slice ? array.type : array_element_type(array.type),
                             .typmod = array.typmod};
        frame_clear_scratch(f);
        if (!next_part(f, &elements, loop->slice, &part.datum))
            break;
        found = true;
        rc = assign_part(f, loop->into, &part, err);
        if (!rc)
            rc = run_iteration(f, loop, &more, err);
    }
    arena_done(&arena);
    frame_set_found(f, found);
    return rc;
}

static inline int run_exit(struct frame *f, const struct pl_stmt *stmt, struct err *err)
{
    bool leaves = true;
    int rc = stmt->value ? test(f, stmt->value, &leaves, err) : 0;
    if (leaves) {
        f->flow = stmt->kind == PL_EXIT ? FLOW_EXIT : FLOW_CONTINUE;
        f->flow_to = stmt->leaves;
    }
    return rc;
}

/* ---- SQL ---- */

static int refuse_count(struct frame *f, const struct pl_stmt *stmt, const struct sink *sink,
                        struct err *err)
{
    const char *parameters = stmt->query.dynamic || !extra_prints_parameters(f)
                                 ? sink->parameters
                                 : extra_list_variables(f, stmt->query.sql);
    if (sink->rows)
        err_set(err, ERR_TOO_MANY_ROWS, "query returned more than one row");
    else
        err_set(err, ERR_NO_DATA_FOUND, "query returned no rows");
    if (parameters)
        err_detail(err, "parameters: %s", parameters);
    if (sink->rows && !stmt->query.dynamic)
        err_hint(err, "Make sure the query returns a single row, or use LIMIT 1.");
    return err->code;
}

static int take_into(struct frame *f, const struct pl_stmt *stmt, const struct sink *sink,
                     struct err *err)
{
    bool is_static = !stmt->query.dynamic;
    if (!sink->has_rows)
        return err_set(err, ERR_SYNTAX_ERROR, "INTO used with a command that cannot return data");
    if (stmt->strict ? sink->rows != 1 : sink->rows > 1 && sink->writes && is_static)
        return refuse_count(f, stmt, sink, err);
    if (sink->rows > 1 && is_static && extra_is_checked(f, PLPGSQL_TOO_MANY_ROWS) &&
        refuse_count(f, stmt, sink, err) && raise_finding(f, PLPGSQL_TOO_MANY_ROWS, err))
        return err->code;
    return targets_assign(f, stmt->into, &sink->first, err);
}

static int run_sql(struct frame *f, const struct pl_stmt *stmt, struct err *err)
{
    if (frame_sync(f, err))
        return err->code;
    bool counts = stmt->strict || extra_is_checked(f, PLPGSQL_TOO_MANY_ROWS);
    struct sink sink = {.rows_max = stmt->into ? 1u + counts : 0,
                        .prints_parameters = stmt->strict && extra_prints_parameters(f)};
    if (run_query(f, &stmt->query, &sink, err))
        return err->code;
    f->row_count = sink.row_count;
    if (!stmt->query.dynamic && !sink.is_command)
        frame_set_found(f, sink.row_count > 0);
    if (stmt->into)
        return take_into(f, stmt, &sink, err);
    if (!sink.has_rows || stmt->kind == PL_PERFORM || stmt->query.dynamic)
        return 0;
    err_set(err, ERR_SYNTAX_ERROR, "query has no destination for result data");
    return sink.writes || sink.is_command
               ? err->code
               : err_hint(err,
                          "If you want to discard the results of a SELECT, use PERFORM instead.");
}

static int run_end(struct frame *f, const struct pl_stmt *stmt, struct err *err)
{
    bool commit = stmt->kind == PL_COMMIT;
    if (!f->may_commit)
        return err_set(err, ERR_INVALID_TRANSACTION_TERMINATION, "invalid transaction termination");
    if (f->s->txn.savepoints)
        return err_set(err, ERR_INVALID_TRANSACTION_TERMINATION,
                       "cannot %s while a subtransaction is active",
                       commit ? "commit" : "roll back");
    int rc = f->s->above->routines->end(f->task, f->s, commit, stmt->chain, err);
    return rc ? rc : frame_refresh(f, err);
}

static int run_assignment(struct frame *f, const struct pl_stmt *stmt, struct err *err)
{
    return store_slowly(f, stmt->into, stmt->value, err);
}

static int run_open(struct frame *f, const struct pl_stmt *stmt, struct err *err)
{
    struct portal *p;
    return open_cursor(f, stmt, &p, err);
}

/* ---- statements ---- */

static int (*const runners[])(struct frame *f, const struct pl_stmt *stmt, struct err *err) = {
    [PL_BLOCK] = run_block,
    [PL_ASSIGN] = run_assignment,
    [PL_CASE] = run_branch,
    [PL_LOOP] = run_loop,
    [PL_FOR_NUMBERS] = run_for_numbers,
    [PL_FOR_ROWS] = run_for_rows,
    [PL_FOR_CURSOR] = run_for_cursor,
    [PL_FOREACH] = run_foreach,
    [PL_RETURN] = run_return,
    [PL_RETURN_NEXT] = run_return,
    [PL_RETURN_QUERY] = run_return_query,
    [PL_RAISE] = run_raise,
    [PL_ASSERT] = run_assert,
    [PL_SQL] = run_sql,
    [PL_PERFORM] = run_sql,
    [PL_CALL] = run_call,
    [PL_DIAGNOSTICS] = run_diagnostics,
    [PL_OPEN] = run_open,
    [PL_FETCH] = run_fetch,
    [PL_CLOSE] = run_close,
    [PL_COMMIT] = run_end,
    [PL_ROLLBACK] = run_end,
    [PL_RESULT] = run_result,
};

struct deeper {
    struct frame *f;
    const struct pl_stmt *stmt;
    struct err *err;
};

static int run_deeper(void *arg)
{
    const struct deeper *d = arg;
    return runners[d->stmt->kind](d->f, d->stmt, d->err);
}

static inline int run_statement(struct frame *f, const struct pl_stmt *stmt, struct err *err)
{
    if (stmt->kind == PL_IF)
        return run_branch(f, stmt, err);
    if (stmt->kind == PL_EXIT || stmt->kind == PL_CONTINUE)
        return run_exit(f, stmt, err);
    frame_clear_scratch(f);
    f->steps += QUICK_STEPS;
    /* Make sure that there is enough stack, because row loops and exception handlers use a lot at
     * each nesting level. */
    return stmt->body ? stack_call_roomy(2 * (size_t)STACK_RESERVE, run_deeper,
                                         &(struct deeper){f, stmt, err}, err)
                      : runners[stmt->kind](f, stmt, err);
}

static int run_statements(struct frame *f, const struct pl_stmt *stmt, struct err *err)
{
    for (; stmt; stmt = stmt->next) {
        if (stmt->kind == PL_ASSIGN && store_word(f, stmt->value)) {
            f->steps++;
            continue;
        }
        f->stmt = stmt;
        int rc = run_statement(f, stmt, err);
        if (rc || (rc = count_steps(f, 1, err)) || f->flow != FLOW_NEXT)
            return rc;
    }
    return 0;
}

int run_body(struct frame *f, struct err *err)
{
    const struct routine *r = f->routine;
    f->phase = NULL;
    f->caught = NULL;
    if (run_statements(f, r->pl.body, err))
        return err->code;
    f->stmt = NULL;
    f->phase = NULL;
    if (r->in_sql)
        return r->pl.body || r->call.result == TYPE_VOID ? 0 : result_check_columns(f, NULL, err);
    if (f->flow == FLOW_RETURN || r->call.result == TYPE_VOID || r->call.returns_set ||
        r->n_outputs)
        return 0;
    return err_set(err, ERR_FUNCTION_EXECUTED_NO_RETURN_STATEMENT,
                   "control reached end of %s without RETURN",
                   r->is_trigger ? "trigger procedure" : "function");
}
