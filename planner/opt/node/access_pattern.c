/* access_pattern.c: finds the range of strings that a pattern can match.
 *
 * A prefix corresponds to one contiguous range of an index whose keys are in bytewise order.
 */
#include <ctype.h>
#include <string.h>

#include "base/config/optimization.h"
#include "base/utf8.h"
#include "planner/opt/node/access_term.h"
#include "types/func/func_oid.h"
#include "types/regex/prefix.h"
#include "types/type/collator.h"
#include "types/type/like_prefix.h"

enum pattern_kind { NO_PATTERN, PREFIX, LIKE, ILIKE, REGEX, REGEX_IGNORING_CASE };

static enum pattern_kind classify(const struct expr *term)
{
    uint32_t func = term->op == EXPR_FUNC ? term->func : 0;
    if (func == FN_TEXTLIKE || func == FN_STARTS_WITH)
        return func == FN_TEXTLIKE ? LIKE : PREFIX;

    switch (OPTIMIZATION(derived_bounds) ? func : 0) {
    case FN_LIKE_TEXT_TEXT:
    case FN_NAMELIKE:
    case FN_LIKE_NAME_TEXT:
    case FN_BPCHARLIKE:
    case FN_BYTEALIKE:
    case FN_LIKE_BYTEA_BYTEA:
        return LIKE;
    case FN_TEXTICLIKE:
    case FN_NAMEICLIKE:
    case FN_BPCHARICLIKE:
        return ILIKE;
    case FN_TEXTREGEXEQ:
    case FN_NAMEREGEXEQ:
    case FN_BPCHARREGEXEQ:
    case FN_REGEXP_LIKE_TEXT_TEXT:
        return REGEX;
    case FN_TEXTICREGEXEQ:
    case FN_NAMEICREGEXEQ:
    case FN_BPCHARICREGEXEQ:
        return REGEX_IGNORING_CASE;
    default:
        return NO_PATTERN;
    }
}

bool matches_fixed_pattern(const struct expr *term)
{
    return classify(term) != NO_PATTERN && !(expr_traits(term->args[1]) & EXPR_HAS_COLUMN);
}

enum plan_bound_form find_pattern_form(const struct expr *term)
{
    static const uint8_t forms[REGEX_IGNORING_CASE + 1] = {
        [PREFIX] = PLAN_BOUND_PREFIX, [LIKE] = PLAN_BOUND_LIKE_PATTERN, [REGEX] = PLAN_BOUND_REGEX};
    return (enum plan_bound_form)forms[classify(term)];
}

static bool has_wildcard(const struct bytes_view *pattern, uint32_t prefix_length)
{
    const uint8_t *at = view_data(pattern), *end = at + pattern->len;
    for (uint32_t i = 0; i < prefix_length; i++)
        at += *at == '\\' ? 2 : 1;
    return at != end;
}

/* Returns a prefix of all strings that match. Sets *is_whole if no other string does. */
static struct datum find_prefix(struct planner *p, enum pattern_kind kind,
                                const struct bytes_view *pattern, bool *is_whole)
{
    if (kind >= REGEX)
        return regex_prefix(pattern, kind == REGEX_IGNORING_CASE, p->arena, is_whole);

    struct datum ends[2];
    like_prefix_range(pattern, kind != PREFIX, p->arena, ends);
    const uint8_t *prefix = view_data(&ends[0].u.bytes);
    uint32_t length = 0;
    while (length < ends[0].u.bytes.len &&
           (kind != ILIKE || (isascii(prefix[length]) && !isalpha(prefix[length]))))
        length++;

    *is_whole = kind != PREFIX && !has_wildcard(pattern, length) && OPTIMIZATION(derived_bounds);
    return datum_bytes(arena_memdup(p->arena, prefix, length), length);
}

static struct expr *make_string(struct planner *p, uint32_t type, const uint8_t *bytes,
                                uint32_t length)
{
    struct datum d = datum_bytes(arena_memdup(p->arena, bytes, length), length);
    return expr_const(p->arena, type, -1, &d);
}

/* Returns the least string after all that have the prefix, or NULL if there is none. */
static struct expr *make_successor(struct planner *p, uint32_t type, const uint8_t *prefix,
                                   uint32_t length)
{
    /* Drop trailing characters whose last byte cannot be incremented, within UTF-8 for a text. */
    while (length && type == TYPE_BYTEA && prefix[length - 1] == UINT8_MAX)
        length--;
    while (length && type != TYPE_BYTEA &&
           (prefix[length - 1] == 0x7f || prefix[length - 1] == 0xbf))
        length = (uint32_t)utf8_cut(prefix, length, length - 1);
    if (!length)
        return NULL;

    uint8_t *next = arena_memdup(p->arena, prefix, length);
    next[length - 1]++;
    bool ends_in_padding = type == TYPE_BPCHAR && next[length - 1] == ' ';
    next[length - 1] += ends_in_padding;
    return make_string(p, type, next, length);
}

static bool find_range(struct planner *p, const struct expr *term, enum pattern_kind kind,
                       struct pattern_range *out)
{
    const struct expr *pattern = expr_bare(term->args[1]);
    if (pattern->op != EXPR_CONST || pattern->value.null)
        return false;

    uint32_t type = expr_bare(out->subject)->type;
    type = type == TYPE_VARCHAR ? TYPE_TEXT : type;
    if (type != TYPE_TEXT && type != TYPE_NAME && type != TYPE_BPCHAR && type != TYPE_BYTEA)
        return false;

    struct datum prefix = find_prefix(p, kind, &pattern->value.u.bytes, &out->is_whole);
    const uint8_t *bytes = view_data(&prefix.u.bytes);
    uint32_t length = prefix.u.bytes.len;
    /* A pattern sees the padding of a char(n), but its order does not. */
    while (type == TYPE_BPCHAR && length && bytes[length - 1] == ' ')
        length--;

    out->low = make_string(p, type, bytes, length);
    out->high = make_successor(p, type, bytes, length);
    return length > 0;
}

bool find_pattern_range(struct planner *p, const struct expr *term, struct pattern_range *out)
{
    enum pattern_kind kind = classify(term);
    if (kind == NO_PATTERN)
        return false;

    *out = (struct pattern_range){.subject = term->args[0]};
    return find_range(p, term, kind, out);
}

bool find_caseless_range(struct planner *p, const struct expr *term, struct pattern_range *out)
{
    const struct expr *mapped = classify(term) == LIKE ? expr_bare(term->args[0]) : NULL;
    if (!mapped || mapped->op != EXPR_FUNC || mapped->func != FN_CAIRN_COLLATED_CASE ||
        mapped->args[2]->op != EXPR_CONST || mapped->args[2]->value.u.i32 != COLLATOR_LOWER ||
        !OPTIMIZATION(derived_bounds))
        return false;

    *out = (struct pattern_range){.subject = mapped->args[0]};
    return find_range(p, term, ILIKE, out);
}
