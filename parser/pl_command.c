/* pl_command.c: parses the simple statements of PL/pgSQL, which contain no other statements. */
#include <stdio.h>
#include <string.h>

#include "parser/pl_int.h"

/* ---- conditions ---- */

static bool is_sqlstate(const char *text)
{
    return strlen(text) == 5 && strspn(text, "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ") == 5;
}

const char *pl_sqlstate(const char *condition)
{
    static const char *const known[][2] = {
#define CONDITION(sqlstate, name) {sqlstate, #name},
#include "parser/pl_condition.def"
#undef CONDITION
    };
    for (size_t i = 0; i < sizeof known / sizeof *known; i++)
        if (strcmp(known[i][1], condition) == 0)
            return known[i][0];
    return is_sqlstate(condition) ? condition : NULL;
}

const char *pl_condition(struct pl_reader *r, const char **written)
{
    if (pl_take(r, "sqlstate")) {
        const struct pl_token *code = pl_peek(r, 0);
        if (code->code != TK_SCONST || !is_sqlstate(code->t.text)) {
            pl_fail_near(r, code->code == TK_SCONST ? "invalid SQLSTATE code" : "syntax error");
            return NULL;
        }
        return *written = arena_strdup(r->arena, pl_next(r)->t.text);
    }
    *written = pl_name(r);
    const char *sqlstate = pl_sqlstate(*written);
    if (!sqlstate)
        pl_fail(r, NULL, ERR_UNDEFINED_OBJECT, "unrecognized exception condition \"%s\"", *written);
    return sqlstate;
}

/* ---- queries ---- */

static struct pl_item *read_values(struct pl_reader *r, const char *until)
{
    struct pl_item *first = NULL, **last = &first;
    do {
        *last = arena_new(r->arena, struct pl_item);
        (*last)->value = pl_expression(r, until);
        last = &(*last)->next;
    } while (pl_take(r, ","));
    return first;
}

void pl_any_query(struct pl_reader *r, const char *until, struct pl_query *query)
{
    char ends[32];
    query->dynamic = pl_take(r, "execute");
    r->routine->has_queries = true;
    (void)snprintf(ends, sizeof ends, "%s using", until);
    query->sql = query->dynamic ? pl_expression(r, ends) : pl_query(r, until);
    (void)snprintf(ends, sizeof ends, "%s ,", until);
    if (query->dynamic && pl_take(r, "using"))
        query->params = read_values(r, ends);
}

static void read_into(struct pl_reader *r, struct pl_stmt *stmt)
{
    if (stmt->into)
        pl_fail_near(r, "INTO specified more than once");
    pl_expect(r, "into");
    stmt->strict = pl_take(r, "strict");
    stmt->into = pl_targets(r);
}

static void read_execute(struct pl_reader *r, struct pl_stmt *stmt)
{
    stmt->query.dynamic = r->routine->has_queries = true;
    stmt->query.sql = pl_expression(r, "; into using");
    while (pl_at(r, "into using")) {
        if (pl_at(r, "into"))
            read_into(r, stmt);
        else if (stmt->query.params)
            pl_fail_near(r, "syntax error");
        else if (pl_take(r, "using"))
            stmt->query.params = read_values(r, "; , into");
    }
}

/* Parses an embedded SQL statement and extracts its INTO clause. A semicolon does not end the
 * statement inside parentheses (CREATE RULE) or inside the BEGIN ATOMIC body of a routine. */
static void read_sql(struct pl_reader *r, struct pl_stmt *stmt)
{
    struct pl_piece piece = {"", .from = r->at};
    bool imports = pl_at(r, "import");
    uint32_t brackets = 0, blocks = 0;
    while (!r->failed && (brackets || blocks || !pl_at(r, ";"))) {
        if (!pl_peek(r, 0)->code)
            pl_fail_near(r, "unexpected end of function definition");
        bool has_table =
            imports || r->at == piece.from || pl_is(r, &r->tokens[r->at - 1], "insert merge");
        if (pl_at(r, "into") && !has_table && !blocks) {
            piece.skip = r->at;
            read_into(r, stmt);
            piece.skip_end = r->at;
            continue;
        }
        brackets += pl_at(r, "(") - (brackets && pl_at(r, ")"));
        if (pl_at(r, "begin") && pl_is(r, pl_peek(r, 1), "atomic"))
            blocks++;
        else if (blocks)
            blocks += pl_at(r, "case") - pl_at(r, "end");
        (void)pl_next(r);
    }
    piece.to = r->at;
    stmt->query.sql = pl_make_sql(r, &piece);
}

static void read_perform(struct pl_reader *r, struct pl_stmt *stmt)
{
    struct pl_piece piece = {"SELECT ", .from = r->at, .to = pl_find(r, ";")};
    stmt->query.sql = pl_make_sql(r, &piece);
}

static void read_call(struct pl_reader *r, struct pl_stmt *stmt)
{
    r->at--; /* The keyword CALL or DO is part of the SQL text, so read it again. */
    r->routine->may_commit = true;
    stmt->query.sql = pl_query(r, ";");
}

/* ---- EXIT, CONTINUE and RETURN ---- */

/* Marks the enclosing loops and blocks that an EXIT, CONTINUE or RETURN leaves. */
static void mark_left(const struct pl_reader *r, const struct pl_stmt *jump)
{
    for (const struct pl_name *n = r->scope; n; n = n->outer) {
        if (!n->labelled)
            continue;
        bool is_target = n->labelled == jump->leaves;
        n->labelled->may_end_early |= !is_target || jump->kind == PL_EXIT;
        if (is_target)
            return;
    }
}

static void read_exit(struct pl_reader *r, struct pl_stmt *stmt)
{
    const struct pl_token *word = &r->tokens[r->at - 1], *named = pl_peek(r, 0);
    const char *label = pl_at(r, "; when") ? NULL : pl_name(r);
    for (const struct pl_name *n = r->scope; n && !stmt->leaves; n = n->outer)
        if (n->labelled &&
            (label ? n->name && strcmp(n->name, label) == 0 : n->labelled->kind != PL_BLOCK))
            stmt->leaves = n->labelled;
    if (!stmt->leaves && label)
        pl_fail(r, named, ERR_SYNTAX_ERROR,
                "there is no label \"%s\" attached to any block or loop enclosing this statement",
                label);
    else if (!stmt->leaves)
        pl_fail(r, word, ERR_SYNTAX_ERROR, "%s",
                stmt->kind == PL_EXIT ? "EXIT cannot be used outside a loop, unless it has a label"
                                      : "CONTINUE cannot be used outside a loop");
    else if (stmt->kind == PL_CONTINUE && stmt->leaves->kind == PL_BLOCK)
        pl_fail(r, named, ERR_SYNTAX_ERROR, "block label \"%s\" cannot be used in CONTINUE", label);
    mark_left(r, stmt);
    if (pl_take(r, "when"))
        stmt->value = pl_expression(r, ";");
}

static void read_return_rows(struct pl_reader *r, struct pl_stmt *stmt)
{
    bool next = pl_at(r, "next");
    stmt->kind = next ? PL_RETURN_NEXT : PL_RETURN_QUERY;
    stmt->what = next ? "RETURN NEXT" : "RETURN QUERY";
    if (!r->head->returns_set)
        pl_fail(r, &r->tokens[r->at - 1], ERR_DATATYPE_MISMATCH,
                "cannot use %s in a non-SETOF function", stmt->what);
    (void)pl_next(r);
    if (!next)
        pl_any_query(r, ";", &stmt->query);
    else if (!r->head->has_outputs)
        stmt->value = pl_expression(r, ";");
    else if (!pl_at(r, ";"))
        pl_fail(r, pl_peek(r, 0), ERR_DATATYPE_MISMATCH,
                "RETURN NEXT cannot have a parameter in function with OUT parameters");
}

static void read_return(struct pl_reader *r, struct pl_stmt *stmt)
{
    const struct pl_head *head = r->head;
    uint32_t var;
    if (pl_at(r, "next query") && (head->returns_set || !pl_var_ahead(r, &var))) {
        read_return_rows(r, stmt);
        return;
    }
    mark_left(r, stmt);
    const char *none = head->returns_set    ? "function returning set"
                       : head->is_procedure ? "a procedure"
                       : head->returns_void ? "function returning void"
                       : head->has_outputs  ? "function with OUT parameters"
                                            : NULL;
    if (!none) {
        if (head->is_trigger && pl_var_ahead(r, &var) == 1 && pl_is(r, pl_peek(r, 1), ";") &&
            var - r->routine->first_trigger_var <= PL_TG_OLD)
            stmt->var = var;
        stmt->value = pl_expression(r, ";");
    } else if (!pl_at(r, ";") && !r->failed) {
        pl_fail(r, pl_peek(r, 0), head->is_procedure ? ERR_SYNTAX_ERROR : ERR_DATATYPE_MISMATCH,
                "RETURN cannot have a parameter in %s", none);
        if (head->returns_set)
            err_hint(r->err, "Use RETURN NEXT or RETURN QUERY.");
    }
}

/* ---- errors and messages ---- */

struct fact_name {
    const char *option; /* The name as an option of RAISE, or NULL if RAISE cannot set it. */
    const char *item;   /* The name as an item of GET DIAGNOSTICS. */
};

static const struct fact_name facts[] = {
    [PL_FACT_SQLSTATE] = {"ERRCODE", "RETURNED_SQLSTATE"},
    [PL_FACT_MESSAGE] = {"MESSAGE", "MESSAGE_TEXT"},
    [PL_FACT_DETAIL] = {"DETAIL", "PG_EXCEPTION_DETAIL"},
    [PL_FACT_HINT] = {"HINT", "PG_EXCEPTION_HINT"},
    [PL_FACT_COLUMN] = {"COLUMN", "COLUMN_NAME"},
    [PL_FACT_CONSTRAINT] = {"CONSTRAINT", "CONSTRAINT_NAME"},
    [PL_FACT_DATATYPE] = {"DATATYPE", "PG_DATATYPE_NAME"},
    [PL_FACT_TABLE] = {"TABLE", "TABLE_NAME"},
    [PL_FACT_SCHEMA] = {"SCHEMA", "SCHEMA_NAME"},
    [PL_FACT_ERROR_CONTEXT] = {NULL, "PG_EXCEPTION_CONTEXT"},
    [PL_FACT_ROW_COUNT] = {NULL, "ROW_COUNT"},
    [PL_FACT_CONTEXT] = {NULL, "PG_CONTEXT"},
    [PL_FACT_ROUTINE_OID] = {NULL, "PG_ROUTINE_OID"},
};

static bool is_spelled(const struct pl_token *token, const char *upper)
{
    if (!token->is_word || !upper)
        return false;
    const char *at = token->t.text;
    for (; *at && (*at == *upper || *at == *upper + 32); at++)
        upper++;
    return !*at && !*upper;
}

static void read_fact(struct pl_reader *r, bool of_raise, struct pl_item *item)
{
    for (size_t i = 0; i < sizeof facts / sizeof *facts; i++) {
        item->word = of_raise ? facts[i].option : facts[i].item;
        item->fact = (uint8_t)i;
        if (is_spelled(pl_peek(r, 0), item->word)) {
            r->at++;
            return;
        }
    }
    pl_fail_near(r, of_raise ? "unrecognized RAISE statement option"
                             : "unrecognized GET DIAGNOSTICS item");
}

static void check_format(struct pl_reader *r, const struct pl_stmt *stmt)
{
    int64_t missing = 0;
    for (const char *at = stmt->format; (at = strchr(at, '%')); at += 1 + (at[1] == '%'))
        missing += at[1] != '%';
    for (const struct pl_item *item = stmt->items; item; item = item->next)
        missing--;
    if (missing)
        pl_fail(r, NULL, ERR_SYNTAX_ERROR, "too %s parameters specified for RAISE",
                missing > 0 ? "few" : "many");
}

static void read_raise(struct pl_reader *r, struct pl_stmt *stmt)
{
    static const char *const levels[] = {"DEBUG", "LOG", "INFO", "NOTICE", "WARNING"};
    if (pl_at(r, ";"))
        return; /* A bare RAISE rethrows the error that is being handled. */
    stmt->level = "ERROR";
    for (size_t i = 0; i < sizeof levels / sizeof *levels; i++)
        if (is_spelled(pl_peek(r, 0), levels[i]))
            stmt->level = levels[i];
    (void)pl_take(r, "exception debug log info notice warning");
    if (pl_peek(r, 0)->code == TK_SCONST) {
        stmt->format = arena_strdup(r->arena, pl_next(r)->t.text);
        if (pl_take(r, ","))
            stmt->items = read_values(r, "; , using");
        check_format(r, stmt);
    } else if (!pl_at(r, "using")) {
        stmt->sqlstate = pl_condition(r, &stmt->condition);
    }
    if (!pl_take(r, "using"))
        return;
    struct pl_item **last = &stmt->options;
    do {
        *last = arena_new(r->arena, struct pl_item);
        read_fact(r, true, *last);
        pl_expect(r, "= :=");
        (*last)->value = pl_expression(r, "; ,");
        last = &(*last)->next;
    } while (pl_take(r, ","));
}

static void read_assert(struct pl_reader *r, struct pl_stmt *stmt)
{
    stmt->value = pl_expression(r, "; ,");
    if (pl_take(r, ","))
        stmt->upper = pl_expression(r, ";");
}

static void read_diagnostics(struct pl_reader *r, struct pl_stmt *stmt)
{
    const struct pl_token *get = &r->tokens[r->at - 1];
    stmt->stacked = !pl_take(r, "current") && pl_take(r, "stacked");
    if (stmt->stacked)
        stmt->what = "GET STACKED DIAGNOSTICS";
    pl_expect(r, "diagnostics");
    struct pl_item **last = &stmt->items;
    do {
        struct pl_item *item = *last = arena_new(r->arena, struct pl_item);
        item->target = pl_target(r);
        pl_expect(r, "= :=");
        read_fact(r, false, item);
        bool is_current = item->fact == PL_FACT_ROW_COUNT || item->fact == PL_FACT_ROUTINE_OID;
        if (item->fact != PL_FACT_CONTEXT && stmt->stacked == is_current)
            pl_fail(r, get, ERR_SYNTAX_ERROR,
                    "diagnostics item %s is not allowed in GET %s DIAGNOSTICS", item->word,
                    stmt->stacked ? "STACKED" : "CURRENT");
        last = &item->next;
    } while (pl_take(r, ","));
}

/* ---- cursors ---- */

static void read_cursor(struct pl_reader *r, struct pl_stmt *stmt)
{
    uint32_t n = pl_var_ahead(r, &stmt->var);
    if (!n)
        (void)pl_target(r); /* Called only to report why this is not a variable. */
    r->at += n;
}

static uint32_t read_arg_place(struct pl_reader *r, const struct pl_var *cursor, uint32_t place)
{
    const struct pl_token *name = pl_peek(r, 0);
    if (!pl_is(r, pl_peek(r, 1), ":= =>") || !name->t.text)
        return place;
    r->at += 2;
    for (uint32_t i = 0; i < cursor->n_args; i++)
        if (strcmp(r->routine->vars[cursor->first_arg + i].name, name->t.text) == 0)
            return i;
    pl_fail(r, name, ERR_SYNTAX_ERROR, "cursor \"%s\" has no argument named \"%s\"", cursor->name,
            name->t.text);
    return 0;
}

struct pl_item *pl_cursor_args(struct pl_reader *r, uint32_t var)
{
    const struct pl_var *cursor = &r->routine->vars[var];
    if (pl_at(r, "(") != (cursor->n_args > 0))
        pl_fail(r, pl_peek(r, 0), ERR_SYNTAX_ERROR, "cursor \"%s\" has %sarguments", cursor->name,
                cursor->n_args ? "" : "no ");
    if (!pl_take(r, "("))
        return NULL;
    struct pl_item *items = arena_array(r->arena, struct pl_item, cursor->n_args);
    for (uint32_t i = 0; i < cursor->n_args; i++) {
        const struct pl_token *at = pl_peek(r, 0);
        uint32_t place = read_arg_place(r, cursor, i);
        if (items[place].value)
            pl_fail(r, at, ERR_SYNTAX_ERROR,
                    "value for parameter \"%s\" of cursor \"%s\" specified more than once",
                    r->routine->vars[cursor->first_arg + place].name, cursor->name);
        items[place].value = pl_expression(r, ") ,");
        bool more = i + 1 < cursor->n_args;
        items[i].next = more ? &items[i + 1] : NULL;
        if (!pl_take(r, more ? "," : ")"))
            pl_fail(r, pl_peek(r, 0), ERR_SYNTAX_ERROR, "%s arguments for cursor \"%s\"",
                    more ? "not enough" : "too many", cursor->name);
    }
    return items;
}

static void read_open(struct pl_reader *r, struct pl_stmt *stmt)
{
    read_cursor(r, stmt);
    if (!r->failed && r->routine->vars[stmt->var].cursor) {
        stmt->items = pl_cursor_args(r, stmt->var);
        return;
    }
    stmt->scroll = !pl_take(r, "no") && pl_at(r, "scroll");
    (void)pl_take(r, "scroll");
    if (!pl_take(r, "for"))
        pl_fail_near(r, "syntax error, expected \"FOR\"");
    pl_any_query(r, ";", &stmt->query);
}

/* Parses the direction of FETCH or MOVE. Returns true if it can cover more than one row. */
static bool read_direction(struct pl_reader *r, struct pl_stmt *stmt)
{
    uint32_t var;
    stmt->direction = AST_FETCH_FORWARD;
    stmt->count = 1;
    if (pl_at(r, "from in") || pl_var_ahead(r, &var) || pl_take(r, "next"))
        return false;
    if (pl_take(r, "prior")) {
        stmt->direction = AST_FETCH_BACKWARD;
        return false;
    }
    if (pl_at(r, "first last")) {
        stmt->direction = AST_FETCH_ABSOLUTE;
        stmt->count = pl_is(r, pl_next(r), "first") ? 1 : -1;
        return false;
    }
    if (pl_at(r, "absolute relative")) {
        stmt->direction =
            pl_is(r, pl_next(r), "absolute") ? AST_FETCH_ABSOLUTE : AST_FETCH_RELATIVE;
        stmt->value = pl_expression(r, "from in");
        return false;
    }
    if (pl_at(r, "backward"))
        stmt->direction = AST_FETCH_BACKWARD;
    if (pl_take(r, "forward backward") && pl_at(r, "from in"))
        return false;
    if (pl_take(r, "all"))
        stmt->count = INT64_MAX;
    else
        stmt->value = pl_expression(r, "from in");
    return true;
}

static void read_fetch(struct pl_reader *r, struct pl_stmt *stmt)
{
    const struct pl_token *word = &r->tokens[r->at - 1];
    bool several = read_direction(r, stmt);
    r->routine->fetches_back |= stmt->direction != AST_FETCH_FORWARD;
    (void)pl_take(r, "from in");
    read_cursor(r, stmt);
    if (pl_is(r, word, "move"))
        return;
    pl_expect(r, "into");
    stmt->into = pl_targets(r);
    if (several)
        pl_fail(r, word, ERR_FEATURE_NOT_SUPPORTED, "FETCH statement cannot return multiple rows");
}

/* ---- other statements ---- */

static void read_end(struct pl_reader *r, struct pl_stmt *stmt)
{
    r->routine->may_commit = true;
    if (!pl_take(r, "and"))
        return;
    stmt->chain = !pl_take(r, "no");
    pl_expect(r, "chain");
}

static void read_assignment(struct pl_reader *r, struct pl_stmt *stmt)
{
    stmt->kind = PL_ASSIGN;
    stmt->what = "assignment";
    stmt->into = pl_target(r);
    pl_expect(r, ":= =");
    stmt->value = pl_expression(r, ";");
}

void pl_command(struct pl_reader *r, struct pl_stmt *stmt)
{
    static const struct {
        const char *word, *what;
        enum pl_kind kind;
        void (*read)(struct pl_reader *r, struct pl_stmt *stmt);
    } commands[] = {
        {"assert", "ASSERT", PL_ASSERT, read_assert},
        {"call", "CALL", PL_CALL, read_call},
        {"close", "CLOSE", PL_CLOSE, read_cursor},
        {"commit", "COMMIT", PL_COMMIT, read_end},
        {"continue", "CONTINUE", PL_CONTINUE, read_exit},
        {"do", "DO", PL_CALL, read_call},
        {"execute", "EXECUTE", PL_SQL, read_execute},
        {"exit", "EXIT", PL_EXIT, read_exit},
        {"fetch", "FETCH", PL_FETCH, read_fetch},
        {"get", "GET DIAGNOSTICS", PL_DIAGNOSTICS, read_diagnostics},
        {"move", "MOVE", PL_FETCH, read_fetch},
        {"open", "OPEN", PL_OPEN, read_open},
        {"perform", "PERFORM", PL_PERFORM, read_perform},
        {"raise", "RAISE", PL_RAISE, read_raise},
        {"return", "RETURN", PL_RETURN, read_return},
        {"rollback", "ROLLBACK", PL_ROLLBACK, read_end},
    };
    if (pl_is(r, pl_peek(r, 1), ":= = [ .")) {
        read_assignment(r, stmt);
        return;
    }
    for (size_t i = 0; i < sizeof commands / sizeof *commands; i++) {
        if (!pl_take(r, commands[i].word))
            continue;
        stmt->kind = (uint8_t)commands[i].kind;
        stmt->what = commands[i].what;
        commands[i].read(r, stmt);
        r->routine->has_queries |= stmt->kind == PL_FETCH;
        return;
    }
    stmt->kind = PL_SQL;
    stmt->what = "SQL statement";
    read_sql(r, stmt);
}
