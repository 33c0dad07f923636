/* pl.c: parses the compound statements of PL/pgSQL: blocks, branches and loops. */
#include "parser/pl.h"

#include <string.h>

#include "parser/pl_int.h"

static struct pl_stmt *read_statements(struct pl_reader *r);

static struct pl_arm *add_arm(struct pl_reader *r, struct pl_arm ***last)
{
    struct pl_arm *arm = **last = arena_new(r->arena, struct pl_arm);
    *last = &arm->next;
    return arm;
}

static void read_end_label(struct pl_reader *r, const char *label)
{
    const struct pl_token *at = pl_peek(r, 0);
    if (!at->is_word && !at->is_quoted)
        return;
    const char *end = pl_name(r);
    if (!label)
        pl_fail(r, at, ERR_SYNTAX_ERROR, "end label \"%s\" specified for unlabeled block", end);
    else if (strcmp(label, end) != 0)
        pl_fail(r, at, ERR_SYNTAX_ERROR, "end label \"%s\" differs from block's label \"%s\"", end,
                label);
}

/* ---- blocks ---- */

static void read_handlers(struct pl_reader *r, struct pl_stmt *block)
{
    struct pl_arm **last = &block->arms;
    r->routine->has_handlers = true;
    block->var2 = pl_add_typed(r, "sqlstate", "text");
    (void)pl_add_typed(r, "sqlerrm", "text");
    r->routine->vars[block->var2].constant = r->routine->vars[block->var2 + 1].constant = true;
    pl_expect(r, "when");
    do {
        struct pl_arm *arm = add_arm(r, &last);
        do {
            struct pl_item *condition = arena_new(r->arena, struct pl_item);
            const char *written;
            condition->word = pl_take(r, "others") ? NULL : pl_condition(r, &written);
            condition->next = arm->conditions;
            arm->conditions = condition;
        } while (pl_take(r, "or"));
        pl_expect(r, "then");
        arm->body = read_statements(r);
    } while (pl_take(r, "when"));
}

static void read_block(struct pl_reader *r, struct pl_stmt *block, const char *label)
{
    block->kind = PL_BLOCK;
    block->what = "statement block";
    block->var = r->routine->n_vars;
    pl_add_label(r, label, block);
    if (pl_take(r, "declare"))
        pl_declarations(r);
    block->n_vars = r->routine->n_vars - block->var;
    block->line = pl_peek(r, 0)->line;
    pl_expect(r, "begin");
    block->body = read_statements(r);
    if (pl_take(r, "exception"))
        read_handlers(r, block);
    pl_expect(r, "end");
    read_end_label(r, label);
}

/* ---- branches ---- */

static void read_else(struct pl_reader *r, struct pl_arm **last, const char *kind)
{
    if (pl_take(r, "else"))
        add_arm(r, &last)->body = read_statements(r);
    pl_expect(r, "end");
    pl_expect(r, kind);
}

static void read_if(struct pl_reader *r, struct pl_stmt *stmt)
{
    struct pl_arm **last = &stmt->arms;
    stmt->kind = PL_IF;
    stmt->what = "IF";
    do {
        struct pl_arm *arm = add_arm(r, &last);
        arm->test = pl_expression(r, "then");
        pl_expect(r, "then");
        arm->body = read_statements(r);
    } while (pl_take(r, "elsif elseif"));
    read_else(r, last, "if");
}

/* Parses a CASE statement. In CASE x WHEN a, b, the test becomes x IN (a, b), and x is evaluated
 * only once. */
static void read_case(struct pl_reader *r, struct pl_stmt *stmt)
{
    struct pl_arm **last = &stmt->arms;
    struct pl_piece test = {"SELECT ", .is_expression = true};
    stmt->kind = PL_CASE;
    stmt->what = "CASE";
    if (!pl_at(r, "when")) {
        stmt->value = pl_expression(r, "when");
        const char *name = arena_printf(r->arena, "__Case__Variable_%u__", r->routine->n_vars);
        stmt->var = pl_add_var(r, name, PL_TYPE_ANY);
        pl_add_name(r, name, stmt->var);
        test.prefix = arena_printf(r->arena, "SELECT \"%s\" IN (", name);
        test.suffix = ")";
    }
    while (pl_take(r, "when")) {
        struct pl_arm *arm = add_arm(r, &last);
        test.from = r->at;
        test.to = pl_find(r, "then");
        arm->test = pl_make_sql(r, &test);
        pl_expect(r, "then");
        arm->body = read_statements(r);
    }
    read_else(r, last, "case");
}

/* ---- loops ---- */

static void read_for_numbers(struct pl_reader *r, struct pl_stmt *stmt, const char *name)
{
    stmt->kind = PL_FOR_NUMBERS;
    stmt->what = "FOR with integer loop variable";
    stmt->reverse = pl_take(r, "reverse");
    stmt->value = pl_expression(r, "..");
    pl_expect(r, "..");
    stmt->upper = pl_expression(r, "loop by");
    if (pl_take(r, "by"))
        stmt->step = pl_expression(r, "loop");
    stmt->var = pl_add_typed(r, name, "int4");
}

static void read_for_cursor(struct pl_reader *r, struct pl_stmt *stmt, const char *name)
{
    stmt->kind = PL_FOR_CURSOR;
    stmt->what = "FOR over cursor";
    r->at += pl_var_ahead(r, &stmt->var);
    stmt->items = pl_cursor_args(r, stmt->var);
    stmt->into = arena_new(r->arena, struct pl_target);
    stmt->into->var = pl_add_typed(r, name, "record");
}

/* Parses the header of a FOR loop. The text after IN determines whether the loop declares its own
 * variable (integer and cursor loops) or assigns to existing variables (query loops). */
static void read_for(struct pl_reader *r, struct pl_stmt *stmt)
{
    uint32_t first = r->at, in = pl_find(r, "in"), var;
    const struct pl_token *name = pl_peek(r, 0);
    if (r->failed)
        return;
    r->at = in + 1;
    bool cursor = pl_var_ahead(r, &var) && r->routine->vars[var].cursor;
    bool numbers = !cursor && pl_is(r, &r->tokens[pl_find(r, "loop ..")], "..");
    if ((cursor || numbers) && (in != first + 1 || !(name->is_word || name->is_quoted))) {
        pl_fail(r, name, ERR_SYNTAX_ERROR, "%s FOR loop must have only one target variable",
                cursor ? "cursor" : "integer");
    } else if (cursor) {
        read_for_cursor(r, stmt, arena_strdup(r->arena, name->t.text));
    } else if (numbers) {
        read_for_numbers(r, stmt, arena_strdup(r->arena, name->t.text));
    } else {
        r->at = first;
        if (in == first + 1 && !pl_var_ahead(r, &var))
            pl_fail(r, name, ERR_DATATYPE_MISMATCH,
                    "loop variable of loop over rows must be a record variable or list of scalar "
                    "variables");
        stmt->kind = PL_FOR_ROWS;
        stmt->into = pl_targets(r);
        pl_expect(r, "in");
        pl_any_query(r, "loop", &stmt->query);
        stmt->what = stmt->query.dynamic ? "FOR over EXECUTE statement" : "FOR over SELECT rows";
    }
}

static void read_foreach(struct pl_reader *r, struct pl_stmt *stmt)
{
    stmt->kind = PL_FOREACH;
    stmt->what = "FOREACH over array";
    stmt->into = pl_targets(r);
    if (pl_take(r, "slice")) {
        if (pl_peek(r, 0)->code != TK_ICONST)
            pl_fail_near(r, "syntax error");
        stmt->slice = (uint32_t)pl_next(r)->t.value;
    }
    pl_expect(r, "in");
    pl_expect(r, "array");
    stmt->value = pl_expression(r, "loop");
}

static void read_loop(struct pl_reader *r, struct pl_stmt *stmt, const char *label)
{
    stmt->kind = PL_LOOP;
    stmt->what = "LOOP";
    pl_add_label(r, label, stmt);
    if (pl_take(r, "while")) {
        stmt->what = "WHILE";
        stmt->value = pl_expression(r, "loop");
    } else if (pl_take(r, "for")) {
        read_for(r, stmt);
    } else if (pl_take(r, "foreach")) {
        read_foreach(r, stmt);
    }
    pl_expect(r, "loop");
    stmt->body = read_statements(r);
    pl_expect(r, "end");
    pl_expect(r, "loop");
    read_end_label(r, label);
}

/* ---- statements ---- */

static const char *read_label(struct pl_reader *r)
{
    if (!pl_take(r, "<<"))
        return NULL;
    const char *label = pl_name(r);
    pl_expect(r, ">>");
    return label;
}

static struct pl_stmt *read_statement(struct pl_reader *r)
{
    const struct pl_name *outside = r->scope;
    const char *label = read_label(r);
    struct pl_stmt *stmt = arena_new(r->arena, struct pl_stmt);
    stmt->line = pl_peek(r, 0)->line;
    if (pl_at(r, "declare begin"))
        read_block(r, stmt, label);
    else if (label || pl_at(r, "loop while for foreach"))
        read_loop(r, stmt, label);
    else if (pl_take(r, "if"))
        read_if(r, stmt);
    else if (pl_take(r, "case"))
        read_case(r, stmt);
    else
        pl_command(r, stmt);
    pl_expect(r, ";");
    r->scope = outside;
    return stmt;
}

static struct pl_stmt *read_statements(struct pl_reader *r)
{
    struct pl_stmt *first = NULL, **last = &first;
    if (++r->depth > PL_DEPTH_MAX)
        pl_fail(r, pl_peek(r, 0), ERR_STATEMENT_TOO_COMPLEX,
                "statements in a routine can be nested at most %d levels deep", PL_DEPTH_MAX);
    while (pl_peek(r, 0)->code && !pl_at(r, "end else elsif elseif when exception")) {
        if (pl_take(r, "null")) {
            pl_expect(r, ";");
            continue;
        }
        *last = read_statement(r);
        last = &(*last)->next;
    }
    r->depth--;
    return first;
}

static void read_options(struct pl_reader *r)
{
    while (pl_take(r, "#")) {
        if (pl_take(r, "variable_conflict")) {
            r->routine->conflict = pl_at(r, "use_variable") ? PL_CONFLICT_VARIABLE
                                   : pl_at(r, "use_column") ? PL_CONFLICT_COLUMN
                                                            : PL_CONFLICT_ERROR;
            pl_expect(r, "error use_variable use_column");
        } else {
            pl_expect(r, "print_strict_params");
            r->routine->says_strict_params = true;
            r->routine->print_strict_params = pl_at(r, "on");
            pl_expect(r, "on off");
        }
    }
}

int pl_parse(const char *text, size_t len, const struct pl_head *head, struct arena *arena,
             struct pl_routine *out, struct err *err)
{
    struct pl_reader r;
    pl_begin(&r, text, len, head, arena, out, err);
    out->found_var = pl_add_typed(&r, "found", "bool");
    pl_scan(&r);
    read_options(&r);
    out->body = arena_new(arena, struct pl_stmt);
    read_block(&r, out->body, read_label(&r));
    (void)pl_take(&r, ";");
    if (pl_peek(&r, 0)->code)
        pl_fail_near(&r, "syntax error");
    return pl_end(&r);
}

int pl_parse_sql(const char *text, size_t len, const struct pl_head *head, struct arena *arena,
                 struct pl_routine *out, struct err *err)
{
    struct pl_reader r;
    struct parse_result parsed;
    pl_begin(&r, text, len, head, arena, out, err);
    out->conflict = PL_CONFLICT_COLUMN;
    out->found_var = pl_add_typed(&r, "$found", "bool");
    r.failed = parse_sql(text, len, &r.scratch, NULL, &parsed, err) != 0;
    struct pl_stmt **last = &out->body;
    for (uint32_t i = 0; !r.failed && i < parsed.count; i++) {
        const struct parse_statement *from = &parsed.statements[i];
        struct pl_sql *sql = arena_new(arena, struct pl_sql);
        sql->len = from->end - from->start;
        sql->text = arena_strndup(arena, text + from->start, sql->len);
        sql->number = out->n_sql++;
        sql->scope = r.scope;
        struct pl_stmt *stmt = *last = arena_new(arena, struct pl_stmt);
        stmt->kind = i + 1 == parsed.count && !head->returns_void ? PL_RESULT : PL_PERFORM;
        stmt->line = i + 1;
        stmt->query.sql = sql;
        last = &stmt->next;
    }
    return pl_end(&r);
}
