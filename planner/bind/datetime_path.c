/* datetime_path.c: finds .datetime() in the constants of a jsonpath argument. */
#include "planner/bind/datetime_path.h"

#include <string.h>

#include "types/func/func.h"

static bool find_method(const struct expr *e, void *is_found, bool *stop)
{
    static const char method[] = ".datetime()";
    const struct datum *v = &e->value;
    if (e->op == EXPR_CONST && !v->null && v->kind == PHYS_BYTES &&
        memmem(view_data(&v->u.bytes), v->u.bytes.len, method, strlen(method)))
        *(bool *)is_found = *stop = true;
    return true;
}

static bool find_call(const struct expr *e, void *is_found, bool *stop)
{
    static const char prefix[] = "jsonb_path_";
    const struct func_info *func = e->op == EXPR_FUNC ? func_info(e->func) : NULL;
    if (func && strncmp(func->name, prefix, strlen(prefix)) == 0)
        expr_walk(e->args[1], find_method, is_found);
    *stop = *(bool *)is_found;
    return true;
}

int datetime_path_check(const struct binder *b, const struct expr *e, struct err *err)
{
    bool is_found = false;
    if (b->view->pg_version >= PG_18)
        expr_walk(e, find_call, &is_found);
    if (!is_found)
        return 0;
    err_set(err, ERR_FEATURE_NOT_SUPPORTED,
            ".datetime() without a template is not supported in an index or a partition key "
            "under version 18");
    err_detail(err, "Its result depends on the setting postgresql_version.");
    return err_hint(err, "Give a template, or use a method such as .timestamp_tz(). To use a table "
                         "that has such an index, set postgresql_version to 15.");
}
