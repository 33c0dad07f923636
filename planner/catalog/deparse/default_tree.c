/* default_tree.c: names the root node of a stored default. */
#include "planner/catalog/deparse/default_tree.h"

#include <string.h>

#include "planner/catalog/stored_tree.h"

#define FIELD " :stored "

const char *default_tree_wrap(struct arena *arena, const char *stored)
{
    struct ast_node *root, *value;
    const char *casts;
    struct err malformed; /* pg_get_expr reports it. */
    if (parse_expression(stored, strlen(stored), arena, &root, &malformed))
        return stored;
    root = stored_tree_enclosed(root, &casts);
    for (value = root; ast_is(type_cast, value);)
        value = ast_to(type_cast, value)->arg;
    if (ast_is(a_const, value))
        return stored;
    const char *node = ast_is(sql_value_function, root) ? "SQLVALUEFUNCTION"
                       : ast_is(a_expr, root)           ? "OPEXPR"
                       : ast_is(array_expr, value)      ? "ARRAYEXPR"
                                                        : "FUNCEXPR";
    return arena_printf(arena, "{%s" FIELD "%s}", node, stored);
}

const char *default_tree_unwrap(struct arena *arena, const char *tree)
{
    const char *field = *tree == '{' ? strstr(tree, FIELD) : NULL;
    const char *stored = field ? field + strlen(FIELD) : "";
    return *stored ? arena_strndup(arena, stored, strlen(stored) - 1) : tree;
}
