/* output_name.c: PostgreSQL's rules for the names of output columns. */
#include "parser/output_name.h"

#include <string.h>

static const char *figure_name(const struct ast_node *node, bool *weak);

/* Returns the output name of a subquery expression, or NULL if it has none. A scalar subquery takes
 * the name of its column, even if that is "?column?". */
static const char *figure_sub_name(const struct ast_sub_link *l)
{
    if (l->kind == AST_SUB_EXISTS)
        return "exists";
    if (l->kind == AST_SUB_ARRAY)
        return "array";
    if (l->kind != AST_SUB_EXPR || !ast_is(select_stmt, l->query))
        return NULL;
    const struct ast_select_stmt *q = ast_to(select_stmt, l->query);
    while (q->setop != AST_SETOP_NONE && ast_is(select_stmt, q->arms->items[0]))
        q = ast_to(select_stmt, q->arms->items[0]);
    if (ast_count(q->values))
        return "column1";
    if (ast_count(q->targets) != 1)
        return NULL;
    return ast_output_name(ast_to(res_target, q->targets->items[0]));
}

/* Returns the last name in a path that may end in a star or subscripts, or NULL if the path has no
 * name. */
static const char *last_name(const struct ast_list *path)
{
    for (uint32_t i = ast_count(path); i-- > 0;)
        if (ast_is(string, path->items[i]))
            return ast_string_at(path, i);
    return NULL;
}

/* Returns the name that PostgreSQL gives an output column without an alias (FigureColname), or
 * NULL. Sets *weak if the name, such as a type's name or "case", is overridden by an enclosing
 * cast. */
static const char *figure_name(const struct ast_node *node, bool *weak)
{
    *weak = false;
    switch ((enum ast_tag)ast_tag_of(node)) {
    case AST_column_ref:
        return last_name(ast_to(column_ref, node)->fields);
    case AST_func_call: {
        const struct ast_list *n = ast_to(func_call, node)->name;
        const char *name = ast_string_at(n, ast_count(n) - 1);
        /* IS DOCUMENT is an operator in SQL, so it provides no name. */
        return strcmp(name, "xml_is_document") == 0 ? NULL : name;
    }
    case AST_type_cast: {
        const char *inner = figure_name(ast_to(type_cast, node)->arg, weak);
        if (inner && !*weak)
            return inner;
        *weak = true;
        const struct ast_list *n = ast_to(type_cast, node)->type->names;
        return ast_string_at(n, ast_count(n) - 1);
    }
    case AST_a_expr:
        return ast_to(a_expr, node)->kind == AST_EXPR_NULLIF ? "nullif" : NULL;
    case AST_collate_clause:
        return figure_name(ast_to(collate_clause, node)->arg, weak);
    case AST_case_expr: {
        const struct ast_node *otherwise = ast_to(case_expr, node)->otherwise;
        const char *inner = otherwise ? figure_name(otherwise, weak) : NULL;
        if (inner && !*weak)
            return inner;
        *weak = true;
        return "case";
    }
    case AST_coalesce_expr:
        return "coalesce";
    case AST_min_max_expr:
        return ast_to(min_max_expr, node)->kind == AST_LEAST ? "least" : "greatest";
    case AST_array_expr:
        return "array";
    case AST_row_expr:
        return "row";
    case AST_grouping_func:
        return "grouping";
    case AST_a_indirection: {
        const char *field = last_name(ast_to(a_indirection, node)->indirection);
        return field ? field : figure_name(ast_to(a_indirection, node)->arg, weak);
    }
    case AST_sql_value_function: {
        static const char *const names[] = {[AST_CURRENT_DATE] = "current_date",
                                            [AST_CURRENT_TIME] = "current_time",
                                            [AST_CURRENT_TIMESTAMP] = "current_timestamp",
                                            [AST_LOCALTIME] = "localtime",
                                            [AST_LOCALTIMESTAMP] = "localtimestamp",
                                            [AST_CURRENT_ROLE] = "current_role",
                                            [AST_CURRENT_USER] = "current_user",
                                            [AST_USER] = "user",
                                            [AST_SESSION_USER] = "session_user",
                                            [AST_CURRENT_CATALOG] = "current_catalog",
                                            [AST_CURRENT_SCHEMA] = "current_schema"};
        return names[ast_to(sql_value_function, node)->kind];
    }
    case AST_sub_link:
        return figure_sub_name(ast_to(sub_link, node));
    default:
        return NULL;
    }
}

const char *ast_output_name(const struct ast_res_target *target)
{
    bool weak;
    const char *name = target->name ? target->name : figure_name(target->val, &weak);
    return name ? name : "?column?";
}
