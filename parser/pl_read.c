/* pl_read.c: the basic operations of the PL/pgSQL parser: reading tokens, managing scopes and
 * extracting embedded SQL. */
#include <stdio.h>
#include <string.h>

#include "base/runtime/compute.h"
#include "parser/pl_int.h"

/* ---- errors ---- */

void pl_fail(struct pl_reader *r, const struct pl_token *at, enum err_code code, const char *fmt,
             ...)
{
    if (r->failed)
        return;
    va_list args;
    va_start(args, fmt);
    err_vset(r->err, code, fmt, args);
    va_end(args);
    if (at)
        err_position(r->err, parse_position(r->scan.text, r->scan.len, at->t.start));
    r->failed = true;
}

void pl_fail_near(struct pl_reader *r, const char *message)
{
    const struct pl_token *at = pl_peek(r, 0);
    if (!r->failed)
        (void)scan_error_near(&r->scan, at->t.start, at->t.end, message);
    r->failed = true;
}

/* Yields to other work and checks for cancellation and the memory limit, because a body can be
 * long. */
static void check_interrupts(struct pl_reader *r, uint32_t units)
{
    if (!r->failed && compute_check(units, r->err))
        r->failed = true;
    if (mem_is_over(r->arena->account))
        pl_fail(r, NULL, ERR_OUT_OF_MEMORY,
                "out of memory: the statement's memory limit was reached");
}

/* ---- tokens ---- */

static bool is_literal(int code)
{
    return code == TK_SCONST || code == TK_USCONST || code == TK_BCONST || code == TK_XCONST;
}

void pl_scan(struct pl_reader *r)
{
    /* The scanner accepts a zero byte in a comment or a literal, but the SQL statements are copied
     * out of the body as C strings. */
    if (memchr(r->scan.text, 0, r->scan.len)) {
        err_set(r->err, ERR_CHARACTER_NOT_IN_REPERTOIRE,
                "invalid byte sequence for encoding \"UTF8\": 0x00");
        r->failed = true;
    }

    uint32_t capacity = 0, line = 1, counted = 0;
    for (int code = 1; code;) {
        struct pl_token token = {0};
        code = r->failed ? 0 : scan_next(&r->scan, &token.t);
        r->failed |= code == SCAN_ERROR;
        if (code <= 0) {
            code = 0;
            token.t = (struct parse_token){.start = r->scan.len, .end = r->scan.len};
        }
        for (; counted < token.t.start; counted++)
            line += r->scan.text[counted] == '\n';
        unsigned char first = code ? (unsigned char)r->scan.text[token.t.start] : 0;
        token.code = code;
        token.line = line;
        token.is_quoted = first == '"' || code == TK_UIDENT;
        token.is_word =
            !token.is_quoted && !is_literal(code) && token.t.text &&
            (((first | 32) >= 'a' && (first | 32) <= 'z') || first == '_' || first > 127);
        if (r->n_tokens == capacity) {
            capacity = capacity ? capacity * 2 : 64;
            struct pl_token *more = arena_alloc(&r->scratch, capacity * sizeof *more);
            if (r->n_tokens)
                compute_copy(more, r->tokens, r->n_tokens * sizeof *more);
            r->tokens = more;
        }
        r->tokens[r->n_tokens++] = token;
        check_interrupts(r, 1);
    }
}

const struct pl_token *pl_peek(const struct pl_reader *r, uint32_t ahead)
{
    uint32_t last = r->n_tokens - 1;
    return &r->tokens[r->failed || ahead > last - r->at ? last : r->at + ahead];
}

const struct pl_token *pl_next(struct pl_reader *r)
{
    const struct pl_token *token = pl_peek(r, 0);
    r->at += token->code != 0;
    return token;
}

bool pl_is(const struct pl_reader *r, const struct pl_token *token, const char *any)
{
    if (!token->code || token->is_quoted || is_literal(token->code))
        return false;
    const char *text = token->is_word ? token->t.text : r->scan.text + token->t.start;
    size_t len = token->t.end - token->t.start;
    if (token->is_word)
        len = strlen(text);
    while (*any) {
        size_t n = strcspn(any, " ");
        if (n == len && memcmp(any, text, n) == 0)
            return true;
        any += n + (any[n] == ' ');
    }
    return false;
}

bool pl_at(const struct pl_reader *r, const char *any)
{
    return pl_is(r, pl_peek(r, 0), any);
}

bool pl_take(struct pl_reader *r, const char *any)
{
    bool there = pl_at(r, any);
    r->at += there;
    return there;
}

void pl_expect(struct pl_reader *r, const char *any)
{
    if (!pl_take(r, any))
        pl_fail_near(r, "syntax error");
}

static bool is_name(const struct pl_reader *r, const struct pl_token *token)
{
    static const char reserved[] = "all begin by case declare else end execute for foreach from if "
                                   "in into loop not null or strict then to using when while";
    return token->is_quoted || (token->is_word && !pl_is(r, token, reserved));
}

const char *pl_name(struct pl_reader *r)
{
    if (is_name(r, pl_peek(r, 0)))
        return arena_strdup(r->arena, pl_next(r)->t.text);
    pl_fail_near(r, "syntax error");
    return "";
}

/* ---- names ---- */

uint32_t pl_add_var(struct pl_reader *r, const char *name, enum pl_type_kind type)
{
    struct pl_routine *routine = r->routine;
    if (routine->n_vars == r->var_capacity) {
        r->var_capacity = r->var_capacity ? r->var_capacity * 2 : 16;
        struct pl_var *more = arena_array(r->arena, struct pl_var, r->var_capacity);
        if (routine->n_vars)
            memcpy(more, routine->vars, routine->n_vars * sizeof *more);
        routine->vars = more;
    }
    routine->vars[routine->n_vars] = (struct pl_var){
        .name = name, .type = (uint8_t)type, .line = r->n_tokens ? pl_peek(r, 0)->line : 0};
    return routine->n_vars++;
}

uint32_t pl_add_typed(struct pl_reader *r, const char *name, const char *type)
{
    struct ast_type_name *named = ast_new(r->arena, type_name);
    named->names = ast_name_list(r->arena, "pg_catalog", type);
    uint32_t var = pl_add_var(r, name, PL_TYPE_NAMED);
    r->routine->vars[var].type_name = named;
    pl_add_name(r, name, var);
    return var;
}

void pl_add_name(struct pl_reader *r, const char *name, uint32_t var)
{
    struct pl_name *added = arena_new(r->arena, struct pl_name);
    *added = (struct pl_name){.outer = r->scope, .name = name, .var = var};
    r->scope = added;
}

void pl_add_label(struct pl_reader *r, const char *name, struct pl_stmt *labelled)
{
    struct pl_name *added = arena_new(r->arena, struct pl_name);
    *added = (struct pl_name){r->scope, name, .is_label = true, .labelled = labelled};
    r->scope = added;
}

uint32_t pl_find_var(const struct pl_name *scope, const char *const *names, uint32_t n,
                     uint32_t *var)
{
    const struct pl_name *plain = NULL, *second = NULL;
    for (; scope; scope = scope->outer) {
        compute_tick(1);
        if (!scope->is_label) {
            if (!plain && strcmp(scope->name, names[0]) == 0)
                plain = scope;
            if (!second && n > 1 && strcmp(scope->name, names[1]) == 0)
                second = scope;
            continue;
        }
        /* Prefer label.x over variable.x, because a scalar variable may have the same name as its
         * block and has no fields. */
        bool by_label = second && scope->name && strcmp(scope->name, names[0]) == 0;
        if (by_label || plain) {
            *var = by_label ? second->var : plain->var;
            return by_label ? 2 : 1;
        }
        second = NULL;
    }
    return 0;
}

uint32_t pl_var_ahead(const struct pl_reader *r, uint32_t *var)
{
    const struct pl_token *first = pl_peek(r, 0), *second = pl_peek(r, 2);
    if (first->code == TK_PARAM) {
        *var = (uint32_t)first->t.value - 1;
        return *var < r->routine->n_params;
    }
    if (!is_name(r, first))
        return 0;
    const char *names[] = {first->t.text, second->t.text};
    bool dotted = pl_is(r, pl_peek(r, 1), ".") && (second->is_word || second->is_quoted);
    uint32_t n = pl_find_var(r->scope, names, dotted ? 2 : 1, var);
    return n ? 2 * n - 1 : 0;
}

static struct pl_step *read_step(struct pl_reader *r)
{
    struct pl_step *step = arena_new(r->arena, struct pl_step);
    if (pl_take(r, ".")) {
        const struct pl_token *field = pl_peek(r, 0);
        if (field->is_word || field->is_quoted)
            step->field = arena_strdup(r->arena, pl_next(r)->t.text);
        else
            pl_fail_near(r, "syntax error");
        return step;
    }
    pl_expect(r, "[");
    if (!pl_at(r, ":"))
        step->subscript = pl_expression(r, "] :");
    if (pl_take(r, ":")) {
        *step = (struct pl_step){.is_slice = true, .lower = step->subscript};
        step->upper = pl_at(r, "]") ? NULL : pl_expression(r, "]");
    }
    pl_expect(r, "]");
    return step;
}

struct pl_target *pl_target(struct pl_reader *r)
{
    struct pl_target *target = arena_new(r->arena, struct pl_target);
    const struct pl_token *first = pl_peek(r, 0);
    uint32_t n = pl_var_ahead(r, &target->var);
    if (!n) {
        bool dotted = pl_is(r, pl_peek(r, 1), ".") && pl_peek(r, 2)->is_word;
        if (is_name(r, first))
            pl_fail(r, first, ERR_SYNTAX_ERROR, "\"%s%s%s\" is not a known variable", first->t.text,
                    dotted ? "." : "", dotted ? pl_peek(r, 2)->t.text : "");
        pl_fail_near(r, "syntax error");
        return target;
    }
    struct pl_var *var = &r->routine->vars[target->var];
    var->mentioned = true;
    if (var->constant)
        pl_fail(r, first, ERR_ERROR_IN_ASSIGNMENT, "variable \"%s\" is declared CONSTANT",
                var->name);
    r->at += n;
    for (struct pl_step **last = &target->steps; pl_at(r, ". ["); last = &(*last)->next)
        *last = read_step(r);
    return target;
}

struct pl_target *pl_targets(struct pl_reader *r)
{
    struct pl_target *first = pl_target(r);
    for (struct pl_target *last = first; pl_take(r, ","); last = last->next)
        last->next = pl_target(r);
    return first;
}

/* ---- SQL ---- */

uint32_t pl_find(struct pl_reader *r, const char *until)
{
    uint32_t began = r->at, depth = 0, cases = 0;
    for (; !r->failed && (depth || cases || !pl_at(r, until)); r->at++) {
        const struct pl_token *token = pl_peek(r, 0);
        int code = token->code;
        bool closes = code == TK_RPAREN || code == TK_RBRACKET, ends = !code || code == TK_SEMI;
        if ((closes && !depth) || (ends && depth)) {
            pl_fail_near(r, "mismatched parentheses");
        } else if (ends && cases) {
            /* The CASE is not closed. Rescan this token and let the SQL grammar report the error.
             */
            cases = 0;
            r->at--;
        } else if (ends) {
            char wanted[16] = {0};
            for (size_t i = 0; i + 1 < sizeof wanted && until[i] && until[i] != ' '; i++)
                wanted[i] = (char)(until[i] >= 'a' && until[i] <= 'z' ? until[i] - 32 : until[i]);
            pl_fail(r, token, ERR_SYNTAX_ERROR, "missing \"%s\" at end of SQL expression", wanted);
        }
        depth += (code == TK_LPAREN || code == TK_LBRACKET) - closes;
        if (!depth && r->at && r->tokens[r->at - 1].code != TK_DOT)
            cases += (code == TK_CASE) - (code == TK_END && cases);
    }
    uint32_t found = r->failed ? began : r->at;
    r->at = began;
    return found;
}

/* Marks the trigger variables that the SQL may refer to. Setting NEW and the others has a cost on
 * each firing, so only the marked ones are set. */
static void note_mentions(struct pl_reader *r, const struct pl_piece *piece)
{
    struct pl_var *vars = r->routine->vars + r->routine->first_trigger_var;
    for (uint32_t at = piece->from; r->head->is_trigger && at < piece->to; at++) {
        const struct pl_token *token = &r->tokens[at];
        for (uint32_t i = 0; (token->is_word || token->is_quoted) && i < PL_TG_COUNT; i++)
            vars[i].mentioned |= strcmp(vars[i].name, token->t.text) == 0;
    }
}

static bool is_operator(int code)
{
    return code == TK_OP || code == TK_PLUS || code == TK_MINUS || code == TK_STAR ||
           code == TK_SLASH || code == TK_PERCENT || code == TK_CARET || code == TK_LT ||
           code == TK_GT || code == TK_EQ || code == TK_LESS_EQUALS || code == TK_GREATER_EQUALS ||
           code == TK_NOT_EQUALS;
}

static void note_queries_and_calls(struct pl_reader *r, const struct pl_piece *piece)
{
    struct pl_routine *routine = r->routine;
    for (uint32_t at = piece->from; r->head->is_trigger && at < piece->to; at++) {
        const struct pl_token *token = &r->tokens[at];
        routine->names_xmin |= (token->is_word || token->is_quoted) && token[-1].code == TK_DOT &&
                               strcmp(token->t.text, "xmin") == 0;
    }

    routine->has_queries |= !piece->is_expression || routine->names_xmin;
    for (uint32_t at = piece->from; r->head->is_trigger && !routine->has_queries && at < piece->to;
         at++) {
        const struct pl_token *token = &r->tokens[at];
        bool calls = (token->is_word || token->is_quoted) && token[1].code == TK_LPAREN;
        bool elsewhere = calls && token[-1].code == TK_DOT && !pl_is(r, &token[-2], "pg_catalog");
        routine->has_queries = elsewhere || token->code == TK_SELECT || token->code == TK_TABLE ||
                               (token->code == TK_FROM && !pl_is(r, &token[-1], "distinct"));
        struct ast_list **names = calls ? &routine->called : &routine->operators;
        if (calls || is_operator(token->code))
            *names = ast_list_add(r->arena, *names,
                                  ast_new_string(r->arena, arena_strdup(r->arena, token->t.text)));
    }
}

static void check_sql(struct pl_reader *r, const struct pl_sql *sql, uint32_t start, size_t prefix)
{
    struct arena arena;
    struct parse_result parsed;
    arena_init(&arena, r->arena->account);
    if (parse_sql(sql->text, sql->len, &arena, NULL, &parsed, r->err)) {
        int32_t inside = r->err->position - (int32_t)prefix;
        r->err->position =
            parse_position(r->scan.text, r->scan.len, start) + (inside > 0 ? inside - 1 : 0);
        r->failed = true;
    }
    arena_done(&arena);
}

const struct pl_sql *pl_make_sql(struct pl_reader *r, const struct pl_piece *piece)
{
    if (piece->from == piece->to)
        pl_fail_near(r, piece->is_expression ? "missing expression" : "missing SQL statement");
    if (r->failed)
        return NULL;
    uint32_t start = r->tokens[piece->from].t.start, end = r->tokens[piece->to - 1].t.end;
    size_t prefix = strlen(piece->prefix);
    char *text = arena_printf(r->arena, "%s%.*s%s", piece->prefix, (int)(end - start),
                              r->scan.text + start, piece->suffix ? piece->suffix : "");
    size_t len = strlen(text);
    /* Overwrite the skipped tokens with spaces so that error positions stay correct. */
    if (piece->skip_end) {
        uint32_t from = r->tokens[piece->skip].t.start, to = r->tokens[piece->skip_end - 1].t.end;
        memset(text + prefix + from - start, ' ', to - from);
        while (len && text[len - 1] == ' ')
            text[--len] = 0;
    }
    struct pl_sql *sql = arena_new(r->arena, struct pl_sql);
    *sql = (struct pl_sql){.text = text,
                           .len = (uint32_t)len,
                           .number = r->routine->n_sql++,
                           .is_expression = piece->is_expression,
                           .scope = r->scope};
    note_mentions(r, piece);
    note_queries_and_calls(r, piece);
    check_sql(r, sql, start, prefix);
    check_interrupts(r, 10);
    r->at = piece->to;
    return sql;
}

const struct pl_sql *pl_expression(struct pl_reader *r, const char *until)
{
    struct pl_piece piece = {"SELECT ", .from = r->at, .to = pl_find(r, until),
                             .is_expression = true};
    return pl_make_sql(r, &piece);
}

const struct pl_sql *pl_query(struct pl_reader *r, const char *until)
{
    struct pl_piece piece = {"", .from = r->at, .to = pl_find(r, until)};
    return pl_make_sql(r, &piece);
}

/* ---- starting and finishing a parse ---- */

static void add_trigger_vars(struct pl_reader *r)
{
    static const char *const vars[PL_TG_COUNT - PL_TG_NAME][2] = {
        {"tg_name", "name"},       {"tg_when", "text"},         {"tg_level", "text"},
        {"tg_op", "text"},         {"tg_relid", "oid"},         {"tg_relname", "name"},
        {"tg_table_name", "name"}, {"tg_table_schema", "name"}, {"tg_nargs", "int4"},
        {"tg_argv", "_text"}};
    r->routine->first_trigger_var = r->routine->n_vars;
    pl_add_name(r, "new", pl_add_var(r, "new", PL_TYPE_GIVEN));
    pl_add_name(r, "old", pl_add_var(r, "old", PL_TYPE_GIVEN));
    for (size_t i = 0; i < sizeof vars / sizeof *vars; i++)
        (void)pl_add_typed(r, vars[i][0], vars[i][1]);
}

void pl_begin(struct pl_reader *r, const char *text, size_t len, const struct pl_head *head,
              struct arena *arena, struct pl_routine *out, struct err *err)
{
    *r = (struct pl_reader){.arena = arena, .err = err, .head = head, .routine = out};
    *out = (struct pl_routine){.n_params = head->n_params};
    arena_init(&r->scratch, arena->account);
    scan_init(&r->scan, text, (uint32_t)len, &r->scratch, err);
    pl_add_label(r, arena_strdup(arena, head->name), NULL);
    for (uint32_t i = 0; i < head->n_params; i++) {
        const char *name = head->param_names[i] ? arena_strdup(arena, head->param_names[i]) : NULL;
        uint32_t var = pl_add_var(r, name, PL_TYPE_GIVEN);
        if (name)
            pl_add_name(r, name, var);
    }
    out->result_var = pl_add_var(r, "$0", PL_TYPE_GIVEN);
    if (head->is_trigger)
        add_trigger_vars(r);
    if (head->is_event_trigger) {
        out->first_trigger_var = out->n_vars;
        (void)pl_add_typed(r, "tg_event", "text");
        (void)pl_add_typed(r, "tg_tag", "text");
    }
}

int pl_end(struct pl_reader *r)
{
    arena_done(&r->scratch);
    return r->failed ? r->err->code : 0;
}
