/* ast_print_json.c: prints the parts of SQL/JSON. */
#include <string.h>

#include "parser/ast_print_int.h"

static const char *const choices[] = {
    [AST_JSON_UNSPECIFIED] = "",
    [AST_JSON_NULL] = " NULL",
    [AST_JSON_ABSENT] = " ABSENT",
    [AST_JSON_ERROR] = " ERROR",
    [AST_JSON_TRUE] = " TRUE",
    [AST_JSON_FALSE] = " FALSE",
    [AST_JSON_UNKNOWN] = " UNKNOWN",
    [AST_JSON_EMPTY_ARRAY] = " EMPTY ARRAY",
    [AST_JSON_EMPTY_OBJECT] = " EMPTY OBJECT",
    [AST_JSON_DEFAULT] = " DEFAULT",
    [AST_JSON_WITH] = " WITH",
    [AST_JSON_WITHOUT] = " WITHOUT",
    [AST_JSON_CONDITIONAL] = " WITH CONDITIONAL",
    [AST_JSON_KEEP] = " KEEP",
    [AST_JSON_OMIT] = " OMIT",
    [AST_JSON_SCALAR] = " SCALAR",
    [AST_JSON_ARRAY] = " ARRAY",
    [AST_JSON_OBJECT] = " OBJECT",
    [AST_JSON_UTF8] = " ENCODING UTF8",
};

void print_json_clause(struct printer *p, const void *node)
{
    static const struct {
        const char *before, *after;
    } words[] = {
        [AST_JSON_AS] = {" AS ", ""},
        [AST_JSON_PASSING] = {" PASSING ", ""},
        [AST_JSON_ON_NULL] = {"", " ON NULL"},
        [AST_JSON_UNIQUE] = {"", " UNIQUE KEYS"},
        [AST_JSON_RETURNING] = {" RETURNING ", ""},
        [AST_JSON_EXISTS] = {" EXISTS", ""},
        [AST_JSON_FORMAT] = {" FORMAT JSON", ""},
        [AST_JSON_PATH] = {" PATH ", ""},
        [AST_JSON_WRAPPER] = {"", " WRAPPER"},
        [AST_JSON_QUOTES] = {"", " QUOTES"},
        [AST_JSON_COLUMNS] = {" COLUMNS (", ")"},
        [AST_JSON_ON_EMPTY] = {"", " ON EMPTY"},
        [AST_JSON_ON_ERROR] = {"", " ON ERROR"},
    };
    const struct ast_json_clause *c = node;
    print_text(p, words[c->kind].before);
    print_text(p, choices[c->choice]);
    if (c->kind == AST_JSON_WRAPPER && c->choice == AST_JSON_WITH)
        print_text(p, " UNCONDITIONAL");
    if (c->kind == AST_JSON_AS)
        print_name(p, c->text);
    if (c->kind == AST_JSON_PATH)
        print_literal(p, c->text);
    print_child(p, c->type);
    print_clause(p, " ", c->value);
    print_list(p, c->items, ", ");
    print_text(p, words[c->kind].after);
}

/* Without parentheses, IS JSON would take a following WITH UNIQUE KEYS for itself. */
void print_json_operand(struct printer *p, const void *node)
{
    if (ast_is(json_test, node) || ast_is(bool_expr, node))
        print_operand(p, node);
    else
        print_child(p, node);
}

void print_json_argument(struct printer *p, const void *node)
{
    const struct ast_json_argument *arg = node;
    print_child(p, arg->key);
    print_text(p, arg->key ? " : " : "");
    print_json_operand(p, arg->value);
    print_child(p, arg->format);
    if (arg->name) {
        print_text(p, " AS ");
        print_name(p, arg->name);
    }
}

void print_json_column(struct printer *p, const void *node)
{
    const struct ast_json_column *column = node;
    if (!column->name) {
        print_text(p, "NESTED PATH ");
        print_literal(p, column->nested_path);
    } else {
        /* A column "nested" may have the type path. */
        if (strcmp(column->name, "nested") == 0)
            print_text(p, "\"nested\"");
        else
            print_name(p, column->name);
        print_text(p, column->type ? " " : " FOR ORDINALITY");
        print_child(p, column->type);
    }
    print_list(p, column->clauses, "");
}

void print_json_test(struct printer *p, const void *node)
{
    const struct ast_json_test *test = node;
    bool encloses = print_is_canonical(p) && print_style_of(p) != PRINT_PRETTY;
    print_text(p, encloses ? "(" : "");
    if (encloses)
        print_child(p, test->arg);
    else
        print_operand(p, test->arg);
    print_text(p, " IS JSON");
    print_text(p, choices[test->kind]);
    print_text(p, test->has_unique_keys ? " WITH UNIQUE KEYS" : "");
    print_text(p, encloses ? ")" : "");
}
