/* sort_by.c: ASC, DESC and USING in sort keys. */
#include "planner/bind/sort_by.h"

#include <string.h>

#include "planner/bind/collate.h"

static int check_pattern_key(struct binder *b, const char *name, const struct expr *key,
                             struct err *err)
{
    if (!coerce_possible(key->type, TYPE_TEXT, COERCE_IMPLICIT)) {
        const char *type = type_name(key->type, b->arena);
        return err_set(err, ERR_UNDEFINED_FUNCTION, "operator does not exist: %s %s %s", type, name,
                       type);
    }
    if (!collation_is_icu(key->collation))
        return 0;
    err_set(err, ERR_FEATURE_NOT_SUPPORTED,
            "ORDER BY ... USING %s on text with a collation is not supported", name);
    return err_hint(err, "Add COLLATE \"C\" to the sort expression.");
}

static int bind_operator(struct binder *b, const struct ast_list *op, const struct expr *key,
                         bool *desc, struct err *err)
{
    const char *name = ast_string_at(op, ast_count(op) - 1);
    *desc = strchr(name, '>') != NULL;
    if (strcmp(name, "<") == 0 || strcmp(name, ">") == 0)
        return 0;
    if (strcmp(name, "~<~") == 0 || strcmp(name, "~>~") == 0)
        return check_pattern_key(b, name, key, err);
    if (strcmp(name, "*<") == 0 || strcmp(name, "*>") == 0)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "ORDER BY ... USING %s is not supported",
                       name);
    err_set(err, ERR_WRONG_OBJECT_TYPE, "operator %s is not a valid ordering operator", name);
    return err_hint(err, "Ordering operators must be \"<\" or \">\" members of btree operator "
                         "families.");
}

int sort_by_bind(struct binder *b, const struct ast_sort_by *by, const struct expr *key, bool *desc,
                 bool *nulls_first, struct err *err)
{
    *desc = by->dir == AST_SORT_DESC;
    if (by->dir == AST_SORT_USING && bind_operator(b, by->using_op, key, desc, err))
        return bind_error(b, &by->node, err);
    *nulls_first = by->nulls == AST_NULLS_DEFAULT ? *desc : by->nulls == AST_NULLS_FIRST;
    return 0;
}

bool sort_by_is_bytewise(const struct ast_sort_by *by)
{
    return by->dir == AST_SORT_USING &&
           *ast_string_at(by->using_op, ast_count(by->using_op) - 1) == '~';
}

int sort_by_bind_order(struct binder *b, const struct ast_sort_by *by, struct expr_order *order,
                       struct err *err)
{
    if (sort_by_bind(b, by, order->expr, &order->desc, &order->nulls_first, err))
        return err->code;
    if (sort_by_is_bytewise(by))
        order->expr = collate_bytewise(b, order->expr);
    return 0;
}
