/* ast_print_canonical.c: prints expressions with the parentheses that PostgreSQL's pg_get_expr
 * uses. In the style PRINT_BRACKETED, every operation encloses itself. In PRINT_PRETTY, an
 * operation encloses those of its operands whose meaning would otherwise not be obvious. */
#include <string.h>
#include <strings.h>

#include "parser/ast_print_int.h"

static bool is_pretty(const struct printer *p)
{
    return print_style_of(p) == PRINT_PRETTY;
}

static bool is_operation(const struct ast_node *node, enum ast_a_expr_kind kind)
{
    return ast_is(a_expr, node) && ast_to(a_expr, node)->kind == kind;
}

static bool compares_rows(const struct ast_a_expr *e)
{
    return e->kind == AST_EXPR_OP && e->args->count == 2 && ast_is(row_expr, e->args->items[0]) &&
           ast_is(row_expr, e->args->items[1]);
}

/* Returns 1 for addition and subtraction, 2 for the multiplicative operators, and otherwise 0. */
static int arithmetic_rank(const struct ast_a_expr *e)
{
    const char *name = ast_string_at(e->name, 0);
    if (e->args->count != 2 || e->name->count != 1 || name[1])
        return 0;
    return strchr("+-", name[0]) ? 1 : strchr("*/%", name[0]) ? 2 : 0;
}

static bool is_obvious_operation(const struct ast_a_expr *e, const struct ast_node *parent)
{
    if (e->kind == AST_EXPR_OP && is_operation(parent, AST_EXPR_OP)) {
        int own = arithmetic_rank(e), outer = arithmetic_rank(ast_to(a_expr, parent));
        bool is_left = ast_to(a_expr, parent)->args->items[0] == &e->node;
        return own && outer && (own > outer || (own == outer && is_left));
    }
    if (e->kind == AST_EXPR_OP || e->kind == AST_EXPR_DISTINCT)
        return ast_is(bool_expr, parent) && !compares_rows(e);
    return e->kind == AST_EXPR_NULLIF;
}

/* Returns true if `node` needs no parentheses as an operand of `parent` in the pretty style. */
static bool is_obvious(const struct ast_node *node, const struct ast_node *parent)
{
    for (; ast_is(resolved_cast, node); node = ast_to(resolved_cast, node)->arg) {
        if (ast_to(resolved_cast, node)->is_label || ast_to(resolved_cast, node)->calls_function)
            return true;
        parent = node;
    }
    switch (ast_tag_of(node)) {
    case AST_a_expr:
        return is_obvious_operation(ast_to(a_expr, node), parent);
    case AST_sub_link:
    case AST_json_test:
    case AST_null_test:
    case AST_boolean_test:
        return ast_is(bool_expr, parent);
    case AST_bool_expr:
        return ast_is(bool_expr, parent) && ast_to(bool_expr, parent)->kind != AST_BOOL_NOT &&
               (ast_to(bool_expr, node)->kind != AST_BOOL_OR ||
                ast_to(bool_expr, parent)->kind == AST_BOOL_OR);
    case AST_collate_clause:
        return false;
    default:
        return true;
    }
}

static void print_enclosed(struct printer *p, const struct ast_node *node, bool encloses)
{
    print_text(p, encloses ? "(" : "");
    print_child(p, node);
    print_text(p, encloses ? ")" : "");
}

static void print_argument(struct printer *p, const struct ast_node *node, const void *parent)
{
    print_enclosed(p, node, is_pretty(p) && !is_obvious(node, parent));
}

static void print_operation(struct printer *p, const struct ast_a_expr *e)
{
    bool is_quantified = e->kind == AST_EXPR_OP_ANY || e->kind == AST_EXPR_OP_ALL;
    if (e->args->count == 2) {
        print_argument(p, e->args->items[0], e);
        print_text(p, " ");
    }
    if (e->kind == AST_EXPR_DISTINCT)
        print_text(p, "IS DISTINCT FROM");
    else
        print_operator(p, e->name);
    print_text(p, !is_quantified ? " " : e->kind == AST_EXPR_OP_ANY ? " ANY (" : " ALL (");
    print_argument(p, e->args->items[e->args->count - 1], e);
    print_text(p, is_quantified ? ")" : "");
}

static void print_logic(struct printer *p, const struct ast_bool_expr *e)
{
    print_text(p, e->kind == AST_BOOL_NOT ? "NOT " : "");
    for (uint32_t i = 0; i < e->args->count; i++) {
        print_text(p, !i ? "" : e->kind == AST_BOOL_AND ? " AND " : " OR ");
        print_argument(p, e->args->items[i], e);
    }
}

/* Prints one of the nodes that enclose themselves unless the style is pretty. */
static void print_compound(struct printer *p, const struct ast_node *node)
{
    static const char *const tests[] = {" IS TRUE",      " IS NOT TRUE", " IS FALSE",
                                        " IS NOT FALSE", " IS UNKNOWN",  " IS NOT UNKNOWN"};
    bool encloses = !is_pretty(p) || (ast_is(a_expr, node) && compares_rows(ast_to(a_expr, node)));
    print_text(p, encloses ? "(" : "");
    if (ast_is(a_expr, node)) {
        print_operation(p, ast_to(a_expr, node));
    } else if (ast_is(bool_expr, node)) {
        print_logic(p, ast_to(bool_expr, node));
    } else if (ast_is(null_test, node)) {
        print_argument(p, ast_to(null_test, node)->arg, node);
        print_text(p, ast_to(null_test, node)->is_not ? " IS NOT NULL" : " IS NULL");
    } else if (ast_is(boolean_test, node)) {
        print_argument(p, ast_to(boolean_test, node)->arg, node);
        print_text(p, tests[ast_to(boolean_test, node)->kind]);
    } else {
        print_argument(p, ast_to(collate_clause, node)->arg, node);
        print_text(p, " COLLATE ");
        print_dotted(p, ast_to(collate_clause, node)->name);
    }
    print_text(p, encloses ? ")" : "");
}

static void print_cast(struct printer *p, const struct ast_resolved_cast *cast)
{
    print_enclosed(p, cast->arg,
                   is_pretty(p) ? !is_obvious(cast->arg, &cast->node) : !cast->is_label);
    print_text(p, "::");
    print_text(p, cast->type);
}

static void print_subquery_test(struct printer *p, const struct ast_sub_link *link)
{
    bool is_equality =
        !link->oper || (link->oper->count == 1 && strcmp(ast_string_at(link->oper, 0), "=") == 0);
    print_text(p, link->test ? "(" : "(EXISTS (");
    if (is_operation(link->test, AST_EXPR_OP) && arithmetic_rank(ast_to(a_expr, link->test)))
        print_child(p, link->test);
    else if (link->test)
        print_argument(p, link->test, link);
    if (link->kind == AST_SUB_ANY && is_equality) {
        print_text(p, " IN (");
    } else if (link->oper) {
        print_text(p, " ");
        print_operator(p, link->oper);
        print_text(p, link->kind == AST_SUB_ANY ? " ANY (" : " ALL (");
    }
    print_child(p, link->query);
    print_text(p, "))");
}

/* The field of EXTRACT may be any string, but only a plain word can stand without quotes. */
static bool print_extract(struct printer *p, const struct ast_func_call *call)
{
    const char *field = ast_to(a_const, call->args->items[0])->text;
    static const char *const units[] = {
        "century",      "day",        "decade",       "dow",           "doy",
        "epoch",        "hour",       "isodow",       "isoyear",       "julian",
        "microseconds", "millennium", "milliseconds", "minute",        "month",
        "quarter",      "second",     "timezone",     "timezone_hour", "timezone_minute",
        "week",         "year"};
    bool is_unit = false;
    for (size_t i = 0; i < sizeof units / sizeof *units; i++)
        is_unit |= strcasecmp(field, units[i]) == 0;
    if (!is_unit && (!field[0] || field[strspn(field, "abcdefghijklmnopqrstuvwxyz_")]))
        return false;
    print_text(p, "EXTRACT(");
    (is_unit ? print_text : print_name)(p, field);
    print_clause(p, " FROM ", call->args->items[1]);
    print_text(p, ")");
    return true;
}

/* Prints a function that SQL calls with keywords. Returns false if ast_print's form is right. */
static bool print_keyword_call(struct printer *p, const struct ast_func_call *call)
{
    static const struct {
        const char *name, *order; /* `order` has the position of each argument that is printed. */
        const char *pieces[5];
    } forms[] = {{"timezone", "10", {"(", " AT TIME ZONE ", ")"}},
                 {"timezone", "0", {"(", " AT LOCAL)"}},
                 {"position", "10", {"POSITION((", ") IN (", "))"}},
                 {"btrim", "10", {"TRIM(BOTH ", " FROM ", ")"}},
                 {"ltrim", "10", {"TRIM(LEADING ", " FROM ", ")"}},
                 {"rtrim", "10", {"TRIM(TRAILING ", " FROM ", ")"}},
                 {"overlaps", "0123", {"((", ", ", ") OVERLAPS (", ", ", "))"}}};
    const char *name = ast_string_at(call->name, call->name->count - 1);
    if (strcmp(name, "is_normalized") == 0) {
        print_text(p, "(");
        print_argument(p, call->args->items[0], call);
        print_text(p, call->args->count > 1 ? " IS " : " IS");
        print_text(p, call->args->count > 1 ? ast_to(a_const, call->args->items[1])->text : "");
        print_text(p, " NORMALIZED)");
        return true;
    }
    for (size_t f = 0; f < sizeof forms / sizeof *forms; f++) {
        if (strcmp(forms[f].name, name) != 0 || strlen(forms[f].order) != ast_count(call->args))
            continue;
        print_text(p, forms[f].pieces[0]);
        for (uint32_t i = 0; forms[f].order[i]; i++) {
            const struct ast_node *arg = call->args->items[forms[f].order[i] - '0'];
            if (strcmp(name, "timezone") == 0)
                print_argument(p, arg, call);
            else
                print_child(p, arg);
            print_text(p, forms[f].pieces[i + 1]);
        }
        return true;
    }
    return strcmp(name, "extract") == 0 && print_extract(p, call);
}

void print_key(struct printer *p, const struct ast_node *key)
{
    const struct ast_resolved_cast *cast =
        ast_is(resolved_cast, key) ? ast_to(resolved_cast, key) : NULL;
    bool is_plain = ast_is(column_ref, key) || ast_is(a_const, key) || ast_is(row_expr, key) ||
                    ast_is(grouping_set, key) || (cast && cast->is_label);
    bool is_call = ast_is(func_call, key) || (cast && cast->calls_function);
    print_enclosed(p, key, print_is_canonical(p) && !is_plain && (is_pretty(p) || is_call));
}

void print_keys(struct printer *p, const struct ast_list *keys)
{
    for (uint32_t i = 0; i < ast_count(keys); i++) {
        print_text(p, i ? ", " : "");
        print_key(p, keys->items[i]);
    }
}

bool print_canonical(struct printer *p, const struct ast_node *node)
{
    switch (ast_tag_of(node)) {
    case AST_a_expr:
    case AST_bool_expr:
    case AST_null_test:
    case AST_boolean_test:
    case AST_collate_clause:
        if (is_operation(node, AST_EXPR_NULLIF) ||
            (ast_is(collate_clause, node) && !ast_to(collate_clause, node)->arg))
            return false;
        print_compound(p, node);
        return true;
    case AST_resolved_cast:
        print_cast(p, ast_to(resolved_cast, node));
        return true;
    case AST_sub_link:
        if (ast_to(sub_link, node)->kind != AST_SUB_EXISTS && !ast_to(sub_link, node)->test)
            return false;
        print_subquery_test(p, ast_to(sub_link, node));
        return true;
    case AST_func_call:
        return ast_to(func_call, node)->form == AST_FORM_SQL &&
               print_keyword_call(p, ast_to(func_call, node));
    case AST_node_list: /* A row of VALUES. */
        print_text(p, "(");
        print_list(p, ast_to(node_list, node)->items, ",");
        print_text(p, ")");
        return true;
    default:
        return false;
    }
}
