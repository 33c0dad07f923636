/* jsonpath_parse.c: an operator precedence parser for jsonpath. Parentheses can contain either a
 * value or a predicate, so both are parsed the same way and each operator then checks the kind of
 * its operands. */
#include <strings.h>

#include "base/runtime/compute.h"
#include "base/runtime/stack.h"
#include "types/type/collator_tag.h"
#include "types/type/module/jsonpath.h"
#include "types/type/module/jsonpath_lex.h"
#include "types/type/numeric/numeric.h"
#include "types/type/scalar/scalar_io.h"
#include "types/type/scalar/text.h"

/* The parser state. After an error, the current token stays PATH_END and no more input is consumed,
 * so the parsing functions need not check for errors. */
struct parser {
    struct path_lexer lex;
    struct arena *arena;
    struct err *err;
    int rc;
    /* The number of filters and subscripts that enclose the current position. */
    uint32_t filters, subscripts;
    uint32_t n_regexes;
};

static struct path_node *parse_operators(struct parser *p, enum path_class least);
static struct path_node *parse_literal(struct parser *p);

static void check(struct parser *p, int rc)
{
    p->rc = p->rc ? p->rc : rc;
    if (p->rc)
        p->lex.token = PATH_END;
}

static void require(struct parser *p, bool holds)
{
    if (!holds && !p->rc)
        check(p, path_lex_error(&p->lex, "syntax error", p->err));
}

static void refuse(struct parser *p, enum err_code code, const char *message)
{
    if (!p->rc)
        check(p, err_set(p->err, code, "%s", message));
}

static void advance(struct parser *p)
{
    if (!p->rc)
        check(p, path_lex(&p->lex, p->err));
    if (!p->rc)
        check(p, type_check_room(p->arena, 0, p->err));
}

/* Returns true if the current token is the punctuation or keyword `text`, ignoring case. */
static bool is_at(struct parser *p, const char *text)
{
    return (p->lex.token == PATH_SIGN || p->lex.token == PATH_WORD) &&
           strcasecmp(buf_text(&p->lex.value), text) == 0;
}

static bool take(struct parser *p, const char *text)
{
    bool found = is_at(p, text);
    if (found)
        advance(p);
    return found;
}

static struct path_node *make(struct parser *p, enum path_kind kind, struct path_node *left)
{
    struct path_node *node = arena_new(p->arena, struct path_node);
    *node = (struct path_node){.kind = kind, .left = left};
    return node;
}

/* Copies the current token's text into `node`, advances to the next token and returns `node`. */
static struct path_node *take_text(struct parser *p, struct path_node *node)
{
    node->len = (uint32_t)p->lex.value.len;
    node->text = arena_strndup(p->arena, buf_text(&p->lex.value), node->len);
    advance(p);
    return node;
}

static struct path_node *as_predicate(struct parser *p, struct path_node *node, bool wanted)
{
    require(p, (path_is_predicate(node->kind) && !node->next) == wanted);
    return node;
}

static struct path_node *parse_enclosed(struct parser *p, bool predicate)
{
    require(p, take(p, "("));
    struct path_node *node = as_predicate(p, parse_operators(p, PATH_IS_OR), predicate);
    require(p, take(p, ")"));
    return node;
}

/* ---- steps ----------------------------------------------------------------------------------- */

static uint32_t parse_level(struct parser *p)
{
    int64_t level = 0;
    if (take(p, "last"))
        return PATH_LAST_LEVEL;
    require(p, p->lex.token == PATH_NUMBER);
    if (!p->rc)
        check(p, scalar_int_in(buf_text(&p->lex.value), p->lex.value.len, 0, INT32_MAX, "integer",
                               &level, p->err));
    advance(p);
    return (uint32_t)level;
}

static void negate_literal(struct parser *p, struct path_node *node)
{
    struct datum d = jsonb_scalar(node->value);
    struct numeric n;
    numeric_open(&d, p->arena, &n);
    n.neg ^= !numeric_is_zero(&n);
    d = numeric_close_num(&n, p->arena);
    struct jsonb_value value = jsonb_value_number(&d, p->arena);
    node->value = (struct jsonb){value.at, value.len};
}

/* Parses a precision or a scale, which is an integer. */
static struct path_node *parse_argument(struct parser *p, bool may_have_sign)
{
    bool is_negative = may_have_sign && !take(p, "+") && take(p, "-");
    const char *text = buf_text(&p->lex.value);
    require(p, p->lex.token == PATH_NUMBER && (strpbrk(text, "xX") || !strpbrk(text, ".eE")));
    struct path_node *node = parse_literal(p);
    if (is_negative && !p->rc)
        negate_literal(p, node);
    return node;
}

static struct path_node *parse_after_dot(struct parser *p)
{
    if (take(p, "*"))
        return make(p, PATH_ANY_KEY, NULL);
    if (take(p, "**")) {
        struct path_node *node = make(p, PATH_DESCEND, NULL);
        node->last = PATH_LAST_LEVEL;
        if (take(p, "{")) {
            node->first = parse_level(p);
            node->last = take(p, "to") ? parse_level(p) : node->first;
            require(p, take(p, "}"));
        }
        return node;
    }
    enum path_kind method = PATH_TYPE;
    while (method < PATH_KIND_COUNT && !is_at(p, path_kinds[method].text))
        method++;
    require(p, p->lex.token == PATH_WORD || p->lex.token == PATH_STRING);
    struct path_node *node = take_text(p, make(p, PATH_KEY, NULL));
    if (method == PATH_KIND_COUNT || !take(p, "("))
        return node;
    *node = (struct path_node){.kind = method};
    if (method == PATH_DATETIME && p->lex.token == PATH_STRING)
        take_text(p, node);
    if ((method == PATH_TO_DECIMAL || method >= PATH_TO_TIME) && !is_at(p, ")"))
        node->left = parse_argument(p, method == PATH_TO_DECIMAL);
    if (method == PATH_TO_DECIMAL && take(p, ","))
        node->right = parse_argument(p, true);
    require(p, take(p, ")"));
    return node;
}

static struct path_node *parse_subscripts(struct parser *p)
{
    struct path_node *node = make(p, take(p, "*") ? PATH_ANY_ITEM : PATH_SUBSCRIPTS, NULL);
    p->subscripts++;
    for (struct path_node **at = &node->left; node->kind == PATH_SUBSCRIPTS; at = &(*at)->next) {
        *at = make(p, PATH_RANGE, as_predicate(p, parse_operators(p, PATH_IS_SUM), false));
        if (take(p, "to"))
            (*at)->right = as_predicate(p, parse_operators(p, PATH_IS_SUM), false);
        if (!take(p, ","))
            break;
    }
    p->subscripts--;
    require(p, take(p, "]"));
    return node;
}

/* Parses one accessor or filter step. Returns NULL if no step follows. */
static struct path_node *parse_step(struct parser *p)
{
    if (take(p, "."))
        return parse_after_dot(p);
    if (take(p, "["))
        return parse_subscripts(p);
    if (!take(p, "?"))
        return NULL;
    p->filters++;
    struct path_node *node = make(p, PATH_FILTER, parse_enclosed(p, true));
    p->filters--;
    return node;
}

/* ---- operands -------------------------------------------------------------------------------- */

static struct path_node *parse_literal(struct parser *p)
{
    struct path_node *node = make(p, PATH_LITERAL, NULL);
    const char *text = buf_text(&p->lex.value);
    size_t len = p->lex.value.len;
    struct jsonb_value value = {0};
    struct datum d;
    if (p->lex.token == PATH_STRING) {
        value = jsonb_value_string(text, len, p->arena);
    } else if (p->lex.token == PATH_NUMBER) {
        check(p, numeric_in(text, len, -1, p->arena, &d, p->err));
        value = p->rc ? value : jsonb_value_number(&d, p->arena);
    } else {
        uint8_t kind = !strcmp(text, "null")    ? JSON_NULL
                       : !strcmp(text, "true")  ? JSON_TRUE
                       : !strcmp(text, "false") ? JSON_FALSE
                                                : JSON_DONE;
        require(p, kind != JSON_DONE);
        value = (struct jsonb_value){.at = arena_memdup(p->arena, &kind, 1), .len = 1};
    }
    node->value = (struct jsonb){value.at, value.len};
    advance(p);
    return node;
}

static struct path_node *parse_primary(struct parser *p)
{
    if (p->lex.token == PATH_NAMED)
        return take_text(p, make(p, PATH_VARIABLE, NULL));
    if (take(p, "$"))
        return make(p, PATH_ROOT, NULL);
    if (take(p, "@")) {
        if (!p->filters)
            refuse(p, ERR_SYNTAX_ERROR, "@ is not allowed in root expressions");
        return make(p, PATH_CURRENT, NULL);
    }
    if (take(p, "last")) {
        if (!p->subscripts)
            refuse(p, ERR_SYNTAX_ERROR, "LAST is allowed only in array subscripts");
        return make(p, PATH_LAST, NULL);
    }
    if (!take(p, "("))
        return parse_literal(p);
    struct path_node *node = parse_operators(p, PATH_IS_OR);
    require(p, take(p, ")"));
    if (!take(p, "is"))
        return node;
    require(p, take(p, "unknown"));
    return make(p, PATH_IS_UNKNOWN, as_predicate(p, node, true));
}

/* Parses the operand of a unary plus or minus. The sign is folded into a numeric literal. */
static struct path_node *parse_signed(struct parser *p, enum path_kind sign)
{
    struct path_node *node = as_predicate(p, parse_operators(p, PATH_IS_SIGN), false);
    if (p->rc || node->kind != PATH_LITERAL || node->next || jsonb_kind(node->value) != JSON_NUMBER)
        return make(p, sign, node);
    if (sign == PATH_MINUS)
        negate_literal(p, node);
    return node;
}

static struct path_node *parse_operand(struct parser *p)
{
    if (take(p, "+"))
        return parse_signed(p, PATH_PLUS);
    if (take(p, "-"))
        return parse_signed(p, PATH_MINUS);
    bool negated = take(p, "!");
    struct path_node *node = take(p, "exists") ? make(p, PATH_EXISTS, parse_enclosed(p, false))
                             : negated         ? parse_enclosed(p, true)
                                               : NULL;
    if (node)
        return negated ? make(p, PATH_NOT, node) : node;
    node = parse_primary(p);
    /* Append the following steps. A parenthesized expression may already have steps of its own. */
    for (struct path_node *last = node; last && !compute_over(1); last = last->next)
        if (!last->next)
            last->next = parse_step(p);
    return node;
}

/* ---- operators ------------------------------------------------------------------------------- */

static struct path_node *parse_like_regex(struct parser *p, struct path_node *left)
{
    require(p, p->lex.token == PATH_STRING);
    struct path_node *node = take_text(p, make(p, PATH_LIKE_REGEX, left));
    node->number = p->n_regexes++;
    if (!take(p, "flag"))
        return node;
    require(p, p->lex.token == PATH_STRING);
    const char *const known = PATH_REGEX_FLAGS, *given = buf_text(&p->lex.value);
    for (const char *c = given; *c && !p->rc && !compute_byte((size_t)(c - given)); c++) {
        const char *letter = strchr(known, *c);
        if (letter) {
            node->flags |= 1U << (letter - known);
            continue;
        }
        refuse(p, ERR_SYNTAX_ERROR, "invalid input syntax for type jsonpath");
        err_detail(p->err, "Unrecognized flag character \"%.*s\" in LIKE_REGEX predicate.",
                   (int)text_char_len((const uint8_t *)c, (const uint8_t *)c + strlen(c)), c);
    }
    if (strchr(given, 'x') && !strchr(given, 'q'))
        refuse(p, ERR_FEATURE_NOT_SUPPORTED,
               "XQuery \"x\" flag (expanded regular expressions) is not implemented");
    advance(p);
    return node;
}

/* Returns the binary operator at the current token, or PATH_PLUS if there is none. */
static enum path_kind find_operator(struct parser *p)
{
    enum path_kind kind = PATH_OR;
    while (kind < PATH_PLUS &&
           !is_at(p, kind == PATH_STARTS_WITH ? "starts" : path_kinds[kind].text))
        kind++;
    return kind;
}

struct level {
    struct parser *p;
    enum path_class least;
    struct path_node *node;
};

static int parse_from_level(void *arg)
{
    struct level *l = arg;
    struct parser *p = l->p;
    for (l->node = parse_operand(p);;) {
        if (l->least <= PATH_IS_COMPARISON && take(p, "like_regex")) {
            l->node = parse_like_regex(p, as_predicate(p, l->node, false));
            continue;
        }
        enum path_kind kind = find_operator(p);
        enum path_class class = path_kinds[kind].class;
        if (kind == PATH_PLUS || class < l->least)
            return p->rc;
        l->node = make(p, kind, as_predicate(p, l->node, class <= PATH_IS_AND));
        advance(p);
        if (kind == PATH_STARTS_WITH)
            require(p,
                    take(p, "with") && (p->lex.token == PATH_STRING || p->lex.token == PATH_NAMED));
        l->node->right = kind == PATH_STARTS_WITH
                             ? parse_primary(p)
                             : as_predicate(p, parse_operators(p, class + 1), class <= PATH_IS_AND);
    }
}

/* Parses an expression whose operators have precedence `least` or higher. Never returns NULL. */
static struct path_node *parse_operators(struct parser *p, enum path_class least)
{
    struct level l = {p, least};
    if (!p->rc)
        check(p, stack_call(parse_from_level, &l, p->err));
    return l.node ? l.node : make(p, PATH_ROOT, NULL);
}

int jsonpath_parse(const char *text, size_t len, struct arena *arena, struct jsonpath *out,
                   struct err *err)
{
    uint32_t skipped = collator_tag_length(text, len);
    bool is_for_index = len > skipped && !text[len - 1];
    len -= is_for_index;
    struct parser p = {
        .lex = {.at = text + skipped, .end = text + len}, .arena = arena, .err = err};
    advance(&p);
    if (!p.rc && p.lex.token == PATH_END)
        check(&p, form_bad_syntax(&(struct type_module_input){.text = text, .len = len}, "jsonpath",
                                  err));
    struct jsonpath path = {.strict = !take(&p, "lax") && take(&p, "strict")};
    path.root = parse_operators(&p, PATH_IS_OR);
    path.letters = skipped ? arena_strdup(arena, text + 1) : NULL;
    path.is_for_index = is_for_index;
    path.n_regexes = p.n_regexes;
    require(&p, p.lex.token == PATH_END);
    buf_done(&p.lex.value);
    p.rc = type_module_outcome(p.rc, err);
    if (!p.rc)
        *out = path;
    return p.rc;
}
