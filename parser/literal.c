/* literal.c: the scan for literals, and the places in a syntax tree where they can be parameters.
 */
#include "parser/literal.h"

#include <stdckdint.h>
#include <string.h>

/* ---- scanning ---- */

/* The functions below return the offset after a token, or REFUSED. */
#define REFUSED UINT32_MAX

struct source {
    const char *text;
    uint32_t len;
};

static char peek(const struct source *source, uint32_t at)
{
    if (at >= source->len)
        return 0;
    return source->text[at];
}

static bool is_digit(char c)
{
    return c >= '0' && c <= '9';
}

static bool is_name_char(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_' || is_digit(c) ||
           (unsigned char)c >= 0x80;
}

static uint32_t skip_digits(const struct source *source, uint32_t at)
{
    while (is_digit(peek(source, at)))
        at++;
    return at;
}

/* Skips a string or a quoted name. A prefix such as E or U& changes how it is read. */
static uint32_t skip_quoted(const struct source *source, uint32_t at)
{
    char quote = source->text[at];
    if (at > 0 && (is_name_char(source->text[at - 1]) || source->text[at - 1] == '&'))
        return REFUSED;
    for (at++; peek(source, at); at++)
        if (source->text[at] == quote && peek(source, ++at) != quote)
            return at;
    return REFUSED;
}

static uint32_t skip_block_comment(const struct source *source, uint32_t at)
{
    for (uint32_t depth = 0; peek(source, at); at++) {
        if (source->text[at] == '/' && peek(source, at + 1) == '*') {
            depth++;
            at++;
        } else if (source->text[at] == '*' && peek(source, at + 1) == '/') {
            if (--depth == 0)
                return at + 2;
            at++;
        }
    }
    return REFUSED;
}

/* Reads a number and sets its kind. The kind stays 0 for an integer beyond int8 and for 2147483648,
 * whose type depends on its sign. Such a number remains in the template. */
static uint32_t read_number(const struct source *source, uint32_t start, struct literal *literal)
{
    uint32_t digits_end = skip_digits(source, start), at = digits_end;
    if (peek(source, at) == '.')
        at = skip_digits(source, at + 1);
    if (peek(source, at) == 'e' || peek(source, at) == 'E') {
        at += peek(source, at + 1) == '+' || peek(source, at + 1) == '-' ? 2 : 1;
        if (!is_digit(peek(source, at)))
            return REFUSED;
        at = skip_digits(source, at);
    }
    if (is_name_char(peek(source, at)) || peek(source, at) == '.')
        return REFUSED;
    if (at > digits_end) {
        literal->kind = LITERAL_NUMERIC;
        return at;
    }
    int64_t value = 0;
    for (uint32_t i = start; i < at; i++)
        if (ckd_mul(&value, value, 10) || ckd_add(&value, value, source->text[i] - '0'))
            return at;
    literal->integer = value;
    if (value != (int64_t)INT32_MAX + 1)
        literal->kind = value <= INT32_MAX ? LITERAL_INT4 : LITERAL_INT8;
    return at;
}

/* Reads one literal, name, comment or other character. Sets literal->kind if it is a literal. */
static uint32_t read_token(const struct source *source, uint32_t at, struct literal *literal)
{
    char c = source->text[at], next = peek(source, at + 1);
    if (is_digit(c))
        return read_number(source, at, literal);
    if (is_name_char(c)) {
        while (is_name_char(peek(source, at)))
            at++;
        return at;
    }
    if (c == '\'')
        literal->kind = LITERAL_STRING;
    if (c == '\'' || c == '"')
        return skip_quoted(source, at);
    if (c == '/' && next == '*')
        return skip_block_comment(source, at);
    if (c == '-' && next == '-') {
        while (peek(source, at) && source->text[at] != '\n' && source->text[at] != '\r')
            at++;
        return at;
    }
    return c == 0 || c == '$' || (c == '.' && is_digit(next)) ? REFUSED : at + 1;
}

bool literal_scan(const char *text, uint32_t len, struct arena *arena, struct literal_list *list,
                  struct buf *template)
{
    const struct source source = {text, len};
    struct literal found[LITERALS_MAX];
    uint32_t count = 0, copied = 0;
    for (uint32_t at = 0; at < len;) {
        struct literal literal = {.start = at};
        at = read_token(&source, at, &literal);
        if (at == REFUSED || (literal.kind && count == LITERALS_MAX))
            return false;
        if (!literal.kind)
            continue;
        /* The marker is unambiguous because a text that contains a zero byte is refused. */
        const uint8_t marker[] = {0, literal.kind};
        buf_put(template, text + copied, literal.start - copied);
        buf_put(template, marker, sizeof marker);
        literal.end = copied = at;
        found[count++] = literal;
    }
    if (count == 0)
        return false;
    buf_put(template, text + copied, len - copied);
    *list = (struct literal_list){count, arena_memdup(arena, found, count * sizeof *found)};
    return true;
}

/* ---- marking and replacing ---- */

struct visit {
    const char *text;
    uint32_t offset;
    struct literal_list *list;
    /* The remaining fields are used only when literals are replaced. */
    struct arena *arena;
    struct literal_target *targets;
    uint32_t n_replaced;
};

/* Handles a place where a constant may become a parameter. The constant must consist of exactly one
 * literal, so a string that is continued on the next line stays as it is. */
static void visit_value(struct visit *v, struct ast_node **place, struct literal_target target)
{
    const struct ast_node *node = *place;
    if (!ast_is(a_const, node))
        return;
    uint32_t start = node->start - v->offset, end = node->end - v->offset, number = 0;
    struct literal *literal = v->list->items, *last = literal + v->list->count - 1;
    for (; literal < last && literal->end < end; literal++)
        number += literal->role != LITERAL_FIXED;
    if (literal->end != end)
        return;
    bool is_negated =
        start + 1 == literal->start && v->text[start] == '-' && literal->kind != LITERAL_STRING;
    if (start != literal->start && !is_negated)
        return;
    uint8_t role = is_negated ? LITERAL_NEGATED : LITERAL_PARAM;
    if (!v->targets) {
        literal->role = role;
    } else if (literal->role == role) {
        struct ast_param_ref *param = ast_new(v->arena, param_ref);
        param->node = *node;
        param->node.tag = AST_param_ref;
        param->number = number + 1;
        *place = &param->node;
        v->targets[number] = target;
        v->n_replaced++;
    }
}

/* Returns true if `e` uses an unqualified operator from the NULL-terminated list `names`. */
static bool uses_operator(const struct ast_a_expr *e, const char *const *names)
{
    if (e->kind != AST_EXPR_OP || ast_count(e->name) != 1 || ast_count(e->args) < 2)
        return false;
    while (*names && strcmp(*names, ast_string_at(e->name, 0)) != 0)
        names++;
    return *names != NULL;
}

/* Visits the operands of `e` if one of the first two is a column. Operators associate to the left,
 * so each operation then depends on a column and is not folded into a constant. */
static void visit_operands(struct visit *v, const struct ast_a_expr *e)
{
    if (!ast_is(column_ref, e->args->items[0]) && !ast_is(column_ref, e->args->items[1]))
        return;
    for (uint32_t i = 0; i < e->args->count; i++)
        visit_value(v, &e->args->items[i], (struct literal_target){0});
}

static void visit_condition(struct visit *v, const struct ast_node *node, uint32_t depth)
{
    enum { DEPTH_MAX = 8 };
    static const char *const comparisons[] = {"=", "<>", "<", "<=", ">", ">=", NULL};
    if (ast_is(bool_expr, node) && depth < DEPTH_MAX) {
        const struct ast_bool_expr *e = ast_to(bool_expr, node);
        for (uint32_t i = 0; e->kind == AST_BOOL_AND && i < ast_count(e->args); i++)
            visit_condition(v, e->args->items[i], depth + 1);
    } else if (ast_is(a_expr, node)) {
        const struct ast_a_expr *e = ast_to(a_expr, node);
        if (uses_operator(e, comparisons) ||
            (e->kind == AST_EXPR_BETWEEN && ast_is(column_ref, e->args->items[0])))
            visit_operands(v, e);
    }
}

static void visit_assignments(struct visit *v, const struct ast_list *assignments)
{
    static const char *const operators[] = {"+", "-", "*", "||", NULL};
    for (uint32_t i = 0; i < ast_count(assignments); i++) {
        struct ast_res_target *target = ast_to(res_target, assignments->items[i]);
        if (!ast_is(res_target, target) || target->indirection)
            continue;
        if (ast_is(a_expr, target->val) && uses_operator(ast_to(a_expr, target->val), operators))
            visit_operands(v, ast_to(a_expr, target->val));
        else
            visit_value(v, &target->val, (struct literal_target){true, target->name, 0});
    }
}

static void visit_row(struct visit *v, const struct ast_list *columns, const struct ast_list *row)
{
    for (uint32_t i = 0; i < ast_count(row) && (!columns || i < columns->count); i++) {
        const struct ast_res_target *column =
            columns ? ast_to(res_target, columns->items[i]) : NULL;
        struct literal_target target = {true, column ? column->name : NULL, i};
        if (!column || !column->indirection)
            visit_value(v, &row->items[i], target);
    }
}

static void visit_insert(struct visit *v, const struct ast_insert_stmt *insert)
{
    const struct ast_select_stmt *source = ast_to(select_stmt, insert->query);
    if (!ast_is(select_stmt, source) || !source->values || source->with || source->order_by ||
        source->offset || source->limit || source->locking ||
        insert->overriding == AST_OVERRIDING_USER)
        return;
    for (uint32_t i = 0; i < source->values->count; i++)
        visit_row(v, insert->columns, ast_to(node_list, source->values->items[i])->items);
    if (insert->on_conflict)
        visit_assignments(v, insert->on_conflict->targets);
}

static void visit_statement(struct visit *v, const struct ast_node *node)
{
    if (ast_is(select_stmt, node) && !ast_to(select_stmt, node)->with) {
        visit_condition(v, ast_to(select_stmt, node)->where, 0);
    } else if (ast_is(insert_stmt, node) && !ast_to(insert_stmt, node)->with) {
        visit_insert(v, ast_to(insert_stmt, node));
    } else if (ast_is(update_stmt, node) && !ast_to(update_stmt, node)->with) {
        visit_assignments(v, ast_to(update_stmt, node)->targets);
        visit_condition(v, ast_to(update_stmt, node)->where, 0);
    } else if (ast_is(delete_stmt, node) && !ast_to(delete_stmt, node)->with) {
        visit_condition(v, ast_to(delete_stmt, node)->where, 0);
    }
}

void literal_mark(struct ast_node *statement, const char *text, uint32_t offset,
                  struct literal_list *list)
{
    struct visit v = {.text = text, .offset = offset, .list = list};
    visit_statement(&v, statement);
}

uint32_t literal_replace(struct ast_node *statement, const char *text, struct literal_list *list,
                         struct arena *arena, struct literal_target *targets)
{
    struct visit v = {.text = text, .list = list, .arena = arena, .targets = targets};
    visit_statement(&v, statement);
    return v.n_replaced;
}
