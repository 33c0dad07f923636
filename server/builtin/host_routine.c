/* host_routine.c: SQL functions that describe routines and triggers, such as pg_get_functiondef and
 * pg_get_triggerdef. */
#include "planner/catalog/deparse/routine_def.h"
#include "planner/catalog/deparse/system_def.h"
#include "server/builtin/host_int.h"

/* Appends the default expression of a function argument. Returns false if there is none, in which
 * case the SQL result is null. */
static bool put_default(struct host_answer *a, const struct cat_function *f, struct buf *out,
                        int *rc, struct err *err)
{
    int32_t number = a->args[1].u.i32;
    if (number < 1 || (uint32_t)number > f->n_params || !f->params[number - 1].default_expr)
        return false;
    const struct cat_param *param = &f->params[number - 1];
    *rc = system_def_default(a->view, param->default_expr, param->type, out, err);
    return true;
}

static int answer_function(struct host_answer *a, enum host_func func, const struct cat_object *obj,
                           struct err *err)
{
    const struct cat_function *f = obj->function;
    struct buf out = {0};
    bool there = true;
    int rc = 0;
    if (func == HOST_PG_GET_FUNCTIONDEF)
        rc = routine_def(a->view, obj, &out, err);
    else if (func == HOST_PG_GET_FUNCTION_ARG_DEFAULT)
        there = put_default(a, f, &out, &rc, err);
    else if (func == HOST_PG_GET_FUNCTION_RESULT && (there = f->kind != 'p'))
        routine_def_result(a->view, f, &out);
    else if (func == HOST_PG_GET_FUNCTION_SQLBODY && (there = f->sql_body))
        rc = routine_def_sql_body(a->view, obj, &out, err);
    else if (there)
        rc = routine_def_arguments(a->view, f, func == HOST_PG_GET_FUNCTION_ARGUMENTS, &out, err);
    answer_buf(a, &out);
    if (!there)
        answer_null(a);
    return rc;
}

static int answer_trigger(struct host_answer *a, const struct cat_object *obj, struct err *err)
{
    struct buf out = {0};
    int rc = trigger_def(a->view, obj, a->n_args == 1 || !a->args[1].u.b, &out, err);
    answer_buf(a, &out);
    return rc;
}

int host_routine_call(struct host_answer *a, enum host_func func, bool *handled, struct err *err)
{
    const struct cat_object *obj;
    *handled = false;
    switch (func) {
    case HOST_PG_GET_FUNCTIONDEF:
    case HOST_PG_GET_FUNCTION_ARGUMENTS:
    case HOST_PG_GET_FUNCTION_IDENTITY_ARGUMENTS:
    case HOST_PG_GET_FUNCTION_RESULT:
    case HOST_PG_GET_FUNCTION_SQLBODY:
    case HOST_PG_GET_FUNCTION_ARG_DEFAULT:
        obj = catalog_view_object(a->view, arg_oid(a, 0));
        *handled = (obj && obj->function) || func == HOST_PG_GET_FUNCTION_ARG_DEFAULT;
        if (obj && obj->function)
            return answer_function(a, func, obj, err);
        if (*handled)
            answer_null(a);
        return 0;
    case HOST_PG_OPERATOR_IS_VISIBLE:
    case HOST_PG_FUNCTION_IS_VISIBLE:
        obj = catalog_view_object(a->view, arg_oid(a, 0));
        if ((*handled = obj && obj->function))
            answer_bool(a, routine_is_visible(a->view, obj));
        return 0;
    case HOST_PG_GET_TRIGGERDEF:
    case HOST_PG_GET_TRIGGERDEF_EXT:
        obj = catalog_view_object(a->view, arg_oid(a, 0));
        *handled = true;
        if (obj && obj->trigger)
            return answer_trigger(a, obj, err);
        answer_null(a);
        return 0;
    case HOST_PG_TRIGGER_DEPTH:
        *handled = true;
        answer_int(a, a->host->session->trigger_depth);
        return 0;
    default:
        return 0;
    }
}

bool host_routine_name(const struct catalog_view *view, uint32_t oid, bool signature,
                       struct buf *out)
{
    const struct cat_object *obj = catalog_view_object(view, oid), *first;
    if (!obj || !obj->function)
        return false;
    struct arena arena;
    arena_init(&arena, NULL);
    if (signature)
        buf_put_text(out, routine_identity(view, obj, &arena));
    else /* Qualify the name with its schema if it would be ambiguous when parsed again. */
        routine_put_name(view, obj, routine_find(view, 0, obj->name, NULL, &first) != 1, out);
    arena_done(&arena);
    return true;
}
