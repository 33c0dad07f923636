/* pl_declare.c: parses the declarations of a PL/pgSQL block: variables, aliases and cursors. */
#include <string.h>

#include "parser/pl_int.h"

/* Parses a type of the form name.name%TYPE or name%ROWTYPE. `end` is the index of the first token
 * after TYPE or ROWTYPE. */
static void read_type_of(struct pl_reader *r, struct pl_var *var, uint32_t end)
{
    bool row = pl_is(r, &r->tokens[end - 1], "rowtype");
    uint32_t n = row ? 0 : pl_var_ahead(r, &var->of_var);
    struct ast_list *names = NULL;
    var->type = row ? PL_TYPE_ROW : n ? PL_TYPE_OF_VAR : PL_TYPE_COLUMN;
    r->at += n;
    for (bool first = !n; first || pl_take(r, "."); first = false) {
        const struct pl_token *token = pl_peek(r, 0);
        if (!token->is_word && !token->is_quoted)
            pl_fail_near(r, "syntax error");
        else
            names =
                ast_list_add(r->arena, names,
                             ast_new_string(r->arena, arena_strdup(r->arena, pl_next(r)->t.text)));
    }
    var->names = names;
    pl_expect(r, "%");
    pl_expect(r, "type rowtype");
    var->is_array = pl_take(r, "array");
    while (pl_take(r, "[")) {
        var->is_array = true;
        r->at += pl_peek(r, 0)->code == TK_ICONST;
        pl_expect(r, "]");
    }
}

static void read_type(struct pl_reader *r, struct pl_var *var, const char *until)
{
    uint32_t end = pl_find(r, until);
    if (end == r->at)
        pl_fail_near(r, "missing data type declaration");
    if (r->failed)
        return;
    for (uint32_t i = r->at + 1; i + 1 < end; i++) {
        if (pl_is(r, &r->tokens[i], "%")) {
            read_type_of(r, var, i + 2);
            return;
        }
    }
    uint32_t start = r->tokens[r->at].t.start;
    struct ast_type_name *name;
    if (parse_type_name(r->scan.text + start, r->tokens[end - 1].t.end - start, r->arena, &name,
                        r->err)) {
        r->err->position += parse_position(r->scan.text, r->scan.len, start) - 1;
        r->failed = true;
        return;
    }
    var->type = PL_TYPE_NAMED;
    var->type_name = name;
    r->at = end;
}

static const char *read_new_name(struct pl_reader *r)
{
    const struct pl_token *token = pl_peek(r, 0);
    const struct pl_name *n = token->t.text ? r->scope : NULL;
    bool in_block = true;
    for (; n && (n->is_label || strcmp(n->name, token->t.text) != 0); n = n->outer)
        in_block &= !n->is_label;
    if (n && in_block)
        pl_fail_near(r, "duplicate declaration");
    const char *name = pl_name(r);
    if (n && !r->failed)
        r->routine->shadowing =
            ast_list_add(r->arena, r->routine->shadowing, ast_new_string(r->arena, name));
    return name;
}

static void read_cursor(struct pl_reader *r, const char *name)
{
    bool scroll = !pl_take(r, "no") && pl_at(r, "scroll");
    (void)pl_take(r, "scroll");
    pl_expect(r, "cursor");
    uint32_t var = pl_add_typed(r, name, "refcursor"), n_args = 0;
    const struct pl_name *outside = r->scope;
    pl_add_label(r, name, NULL);
    if (pl_take(r, "(")) {
        do {
            const char *arg = read_new_name(r);
            uint32_t added = pl_add_var(r, arg, PL_TYPE_NAMED);
            read_type(r, &r->routine->vars[added], ") ,");
            pl_add_name(r, arg, added);
            n_args++;
        } while (pl_take(r, ","));
        pl_expect(r, ")");
    }
    pl_expect(r, "is for");
    const struct pl_sql *query = pl_query(r, ";");
    r->scope = outside;
    struct pl_var *cursor = &r->routine->vars[var];
    cursor->cursor = query;
    cursor->first_arg = var + 1;
    cursor->n_args = n_args;
    cursor->scroll = scroll;
}

static void read_alias(struct pl_reader *r, const char *name)
{
    const struct pl_token *of = pl_peek(r, 0);
    uint32_t var = r->routine->result_var;
    uint32_t n = of->code == TK_PARAM && !of->t.value ? 1 : pl_var_ahead(r, &var);
    if (!n) {
        pl_fail(r, of, ERR_UNDEFINED_OBJECT, "variable \"%.*s\" does not exist",
                err_shown(of->t.end - of->t.start), r->scan.text + of->t.start);
        return;
    }
    r->at += n;
    r->routine->vars[var].mentioned = true;
    pl_add_name(r, name, var);
}

static void read_variable(struct pl_reader *r, const char *name)
{
    uint32_t number = pl_add_var(r, name, PL_TYPE_NAMED);
    struct pl_var *var = &r->routine->vars[number];
    var->constant = pl_take(r, "constant");
    read_type(r, var, "; collate not = := default");
    if (pl_take(r, "collate")) {
        var->collation = pl_name(r);
        if (pl_take(r, ".")) {
            var->collation_schema = var->collation;
            var->collation = pl_name(r);
        }
    }
    const struct pl_token *not_null = pl_peek(r, 0);
    var->not_null = pl_take(r, "not");
    if (var->not_null)
        pl_expect(r, "null");
    if (pl_take(r, "= := default"))
        var->initial = pl_expression(r, ";");
    else if (var->not_null)
        pl_fail(r, not_null, ERR_NULL_VALUE_NOT_ALLOWED,
                "variable \"%s\" must have a default value, since it's declared NOT NULL", name);
    pl_add_name(r, name, number);
}

void pl_declarations(struct pl_reader *r)
{
    while (!r->failed && !pl_at(r, "begin")) {
        if (pl_take(r, "declare"))
            continue;
        if (pl_at(r, "<<"))
            pl_fail(r, pl_peek(r, 0), ERR_SYNTAX_ERROR,
                    "block label must be placed before DECLARE, not after");
        const char *name = read_new_name(r);
        if (pl_at(r, "alias") && pl_is(r, pl_peek(r, 1), "for")) {
            r->at += 2;
            read_alias(r, name);
        } else if (pl_at(r, "cursor scroll no")) {
            read_cursor(r, name);
        } else {
            read_variable(r, name);
        }
        pl_expect(r, ";");
    }
}
