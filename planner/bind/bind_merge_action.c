/* bind_merge_action.c: derives merge_action() from the WHEN clause that a row has chosen. */
#include "planner/bind/bind_merge_action.h"

#include <string.h>

#include "planner/bind/displacement.h"

static struct expr *name_action(struct binder *b, const struct merge *merge)
{
    static const char *const names[] = {"DELETE", "UPDATE", "INSERT"};
    const struct expr *picks[] = {merge->deletes, merge->updates, merge->inserts};
    struct expr *e = expr_new(b->arena, EXPR_CASE, TYPE_TEXT, -1, 2 * 3);
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        struct datum name = datum_bytes(names[i], (uint32_t)strlen(names[i]));
        e->args[2 * i] =
            picks[i] ? expr_copy(b->arena, picks[i]) : expr_const_bool(b->arena, false);
        e->args[2 * i + 1] = expr_const(b->arena, TYPE_TEXT, -1, &name);
    }
    return e;
}

int bind_merge_action(struct binder *b, struct scope *s, const struct ast_func_call *call,
                      struct expr **out, struct err *err)
{
    if (call->args || call->star || call->over || call->filter || call->order_by)
        return b->bind_call(b, s, call, out, err);
    struct scope *level = s;
    while (level && (level->clause != CLAUSE_RETURNING || !level->query->merge))
        level = level->parent;
    /* Stored text names a user's function by its OID. */
    bool is_built_in = b->view_depth || (level && displacement_is_refused(b, "merge_action"));
    int rc = is_built_in ? ERR_UNDEFINED_FUNCTION : b->bind_call(b, s, call, out, err);
    if (rc != ERR_UNDEFINED_FUNCTION)
        return rc;
    if (level) {
        err_clear(err);
        *out = scope_outer(b, s, level, name_action(b, level->query->merge));
        return 0;
    }
    err_set(err, ERR_SYNTAX_ERROR,
            "MERGE_ACTION() can only be used in the RETURNING list of a MERGE command");
    return bind_error(b, &call->node, err);
}
