/* datetime_path.c: finds .datetime() in the constants of a jsonpath argument. */
#include "planner/bind/datetime_path.h"

#include <string.h>

#include "types/func/func.h"
#include "types/func/func_oid.h"
#include "types/func/func_trait.h"

enum { SILENT_ARGUMENT = 3 };

struct findings {
    bool has_method, may_have_predicate;
};

static bool has_text(const struct expr *constant, const char *text)
{
    const struct datum *v = &constant->value;
    return !v->null && v->kind == PHYS_BYTES &&
           memmem(view_data(&v->u.bytes), v->u.bytes.len, text, strlen(text));
}

static bool inspect_path(const struct expr *e, void *findings, bool *stop)
{
    static const char *const predicates[] = {"<", ">", "=", "exists", "like_regex", "starts"};
    struct findings *found = findings;
    found->may_have_predicate |= e->op == EXPR_COLUMN;
    found->has_method |= e->op == EXPR_CONST && has_text(e, ".datetime()");
    for (size_t i = 0; e->op == EXPR_CONST && i < sizeof predicates / sizeof *predicates; i++)
        found->may_have_predicate |= has_text(e, predicates[i]);
    return true;
}

static bool depends_on_version(const struct expr *e)
{
    const struct func_info *func = e->op == EXPR_FUNC ? func_info(e->func) : NULL;
    struct findings found = {0};
    if (!func || !(func->traits & TRAIT_EVALUATES_PATH))
        return false;
    expr_walk(e->args[1], inspect_path, &found);
    const struct expr *silent = e->n_args > SILENT_ARGUMENT ? e->args[SILENT_ARGUMENT] : NULL;
    return found.has_method &&
           (found.may_have_predicate || !silent || silent->op != EXPR_CONST || silent->value.u.b);
}

static struct expr *pin_call(struct expr *e, void *arena, struct err *err)
{
    if (!depends_on_version(e))
        return e;
    struct datum zero = datum_bytes("", 1);
    struct expr *parts[] = {e->args[1], expr_const(arena, TYPE_TEXT, -1, &zero)};
    e = expr_clone(arena, e);
    e->args[1] = expr_call(arena, FN_TEXTCAT, TYPE_JSONPATH, parts, 2);
    return e;
}

int datetime_path_pin(const struct binder *b, struct expr **e, struct err *err)
{
    return b->view->pg_version >= PG_18 ? expr_rewrite(b->arena, *e, pin_call, b->arena, e, err)
                                        : 0;
}

int datetime_path_check(const struct binder *b, const struct expr *e, struct err *err)
{
    if (b->view->pg_version < PG_18 || !expr_contains(e, depends_on_version))
        return 0;
    err_set(err, ERR_FEATURE_NOT_SUPPORTED,
            ".datetime() without a template is not supported in a new index or a partition key "
            "under version 18");
    err_detail(err, "Its errors are suppressed here, and they depend on postgresql_version.");
    return err_hint(err, "Give a template, or use a method such as .timestamp_tz(). To use a table "
                         "that has such a partition key, set postgresql_version to 15.");
}
