/* host_describe.c: functions' definitions. */
#include <string.h>

#include "planner/catalog/deparse/system_def.h"
#include "server/builtin/host_event.h"
#include "server/builtin/host_identify.h"
#include "server/builtin/host_int.h"

static void put_args(const struct func_info *f, struct buf *out)
{
    for (uint32_t i = 0; i < f->n_args; i++) {
        buf_put_text(out, i ? ", " : "");
        buf_put_text(out, f->variadic && i + 1 == f->n_args ? "VARIADIC " : "");
        type_format(f->args[i], TYPMOD_UNASKED, out);
    }
}

static void put_result(const struct func_info *f, struct buf *out)
{
    buf_put_text(out, f->flags & FUNC_RETSET ? "SETOF " : "");
    type_format(f->result, TYPMOD_UNASKED, out);
}

static int answer_signature(struct host_answer *a, bool result)
{
    const struct func_info *f = func_info(arg_oid(a, 0));
    struct buf out = {0};
    if (!f) {
        answer_null(a);
        return 0;
    }
    if (result)
        put_result(f, &out);
    else
        put_args(f, &out);
    answer_buf(a, &out);
    return 0;
}

/* As pg_proc's row has it: all functions are internal ones of pg_catalog. */
static int answer_function(struct host_answer *a, struct err *err)
{
    const struct func_info *f = func_info(arg_oid(a, 0));
    struct buf out = {0};
    if (!f) {
        answer_null(a);
        return 0;
    }
    if (f->kind == 'a')
        return err_set(err, ERR_WRONG_OBJECT_TYPE, "\"%s\" is an aggregate function", f->name);
    buf_put_text(&out, "CREATE OR REPLACE FUNCTION pg_catalog.");
    system_def_name(&out, f->name);
    buf_put_text(&out, "(");
    put_args(f, &out);
    buf_put_text(&out, ")\n RETURNS ");
    put_result(f, &out);
    buf_put_text(&out, "\n LANGUAGE internal\n");
    buf_put_text(&out, f->kind == 'w' ? " WINDOW" : "");
    buf_put_text(&out, f->volatility == 'i' ? " IMMUTABLE" : f->volatility == 's' ? " STABLE" : "");
    buf_put_text(&out, f->volatility == 'v' ? "" : " PARALLEL SAFE");
    buf_put_text(&out, f->flags & FUNC_STRICT ? " STRICT" : "");
    buf_put_text(&out, f->flags & FUNC_LEAKPROOF ? " LEAKPROOF" : "");
    if (f->cost != 1)
        buf_printf(&out, " COST %u", f->cost);
    if (out.data[out.len - 1] != '\n')
        buf_put_text(&out, "\n");
    buf_printf(&out, "AS $function$%s$function$\n", f->src ? f->src : f->name);
    answer_buf(a, &out);
    return 0;
}

int host_describe_call(struct host_answer *a, enum host_func func, bool *handled, struct err *err)
{
    switch (func) {
    case HOST_PG_GET_FUNCTION_ARGUMENTS:
    case HOST_PG_GET_FUNCTION_IDENTITY_ARGUMENTS:
        return answer_signature(a, false);
    case HOST_PG_GET_FUNCTION_RESULT:
        return answer_signature(a, true);
    case HOST_PG_GET_FUNCTION_SQLBODY: /* built-in functions have none */
        answer_null(a);
        return 0;
    case HOST_PG_GET_FUNCTIONDEF:
        return answer_function(a, err);
    case HOST_PG_IDENTIFY_OBJECT_AS_ADDRESS:
        return host_identify_as_address(a, err);
    case HOST_PG_IDENTIFY_OBJECT:
        return host_identify_object(a, err);
    case HOST_PG_EVENT_TRIGGER_DDL_COMMANDS:
        return host_event_list_commands(a, err);
    case HOST_PG_EVENT_TRIGGER_DROPPED_OBJECTS:
        return host_event_list_dropped(a, err);
    case HOST_PG_DESCRIBE_OBJECT:
        return host_describe_object(a, err);
    default:
        return host_privilege_call(a, func, handled, err);
    }
}
