/* parse.c: tokens become a tree. */
#include <string.h>

#include "base/hashmap.h"
#include "base/runtime/compute.h"
#include "base/runtime/stack.h"
#include "types/regex/letters.h"
#include "types/regex/lex.h"
#include "types/type/collator.h"
#include "types/type/collator_tag.h"
#include "types/type/scalar/text.h"

enum {
    PATTERN_CHARS_MAX = 1 << 19,
    WORK_A_UNIT = 32 /* ranges handled in 100 ns */
};

struct parser {
    struct lexer lex;
    struct arena *arena;
    struct arena work; /* of the item at hand */
    struct regex_tree *out;
    struct hashmap sets; /* by their ranges */
    const struct icu_library *library;
    uint32_t worked;
    uint32_t groups_cap, sets_cap;
    /* Sets that are asked for again and again. */
    const struct char_set *singles[128], *classes[CLASS_COUNT][2], *any;
};

struct kids {
    struct regex_node **nodes;
    uint32_t n, cap;
};

static struct regex_node *parse_altern(struct parser *p, uint32_t stop, bool in_look);

static bool sees(const struct parser *p, uint32_t token)
{
    return p->lex.token == token;
}
static bool eats(struct parser *p, uint32_t token)
{
    bool yes = sees(p, token);
    if (yes)
        lex_next(&p->lex);
    return yes;
}

/* An array of pointers that grows in the arena: room for one more. */
static void *grow(struct arena *arena, void *old, uint32_t n, uint32_t *cap)
{
    if (n < *cap)
        return old;
    *cap = *cap ? *cap * 2 : 4;
    void **more = arena_zalloc(arena, *cap * sizeof *more);
    if (old)
        memcpy(more, old, n * sizeof *more);
    return more;
}

static struct regex_node *make_node(struct parser *p, enum regex_kind kind)
{
    struct regex_node *node = arena_new(p->arena, struct regex_node);
    node->kind = (uint8_t)kind;
    return node;
}

static void add_kid(struct parser *p, struct kids *kids, struct regex_node *node)
{
    kids->nodes = grow(p->arena, kids->nodes, kids->n, &kids->cap);
    kids->nodes[kids->n++] = node;
}

static struct regex_node *make_parent(struct parser *p, enum regex_kind kind,
                                      const struct kids *kids)
{
    struct regex_node *node = make_node(p, kind);
    node->kids = kids->nodes;
    node->n_kids = kids->n;
    return node;
}

static struct regex_node *make_over(struct parser *p, enum regex_kind kind, struct regex_node *kid)
{
    struct kids kids = {0};
    add_kid(p, &kids, kid);
    return make_parent(p, kind, &kids);
}

/* ---- sets of characters -------------------------------------------------------------------- */

/* The tree's own set that is like this one. */
static const struct char_set *keep_set(struct parser *p, struct char_set *set)
{
    char_set_close(set);
    size_t bytes = set->n * sizeof *set->ranges;
    p->worked += set->n + WORK_A_UNIT;
    if (p->worked > 1000 * WORK_A_UNIT) {
        compute_tick(p->worked / WORK_A_UNIT);
        p->worked = 0;
    }
    struct char_set *kept = hashmap_get(&p->sets, set->ranges, bytes);
    if (kept)
        return kept;
    if (p->out->n_sets > SYMBOLS_MAX)
        lex_fail(&p->lex, FAULT_SYMBOLS);
    kept = arena_memdup(p->arena, set, sizeof *set);
    kept->ranges = bytes ? arena_memdup(p->arena, set->ranges, bytes) : NULL;
    hashmap_put(&p->sets, kept->ranges, bytes, kept);
    p->out->sets = grow(p->arena, p->out->sets, p->out->n_sets, &p->sets_cap);
    kept->index = p->out->n_sets;
    p->out->sets[p->out->n_sets++] = kept;
    return kept;
}

static uint8_t letters_of(const struct parser *p)
{
    return (uint8_t)(p->lex.flags >> REGEX_LETTERS_SHIFT);
}

static void add_char(struct parser *p, struct char_set *set, uint32_t c)
{
    if (!(p->lex.flags & REGEX_ICASE) || c > letters_last_cased(letters_of(p))) {
        char_set_add(set, &p->work, c, c);
        return;
    }
    uint32_t lower = text_lower_char(c), upper = text_upper_char(c);
    char_set_add(set, &p->work, lower, lower);
    if (upper != lower)
        char_set_add(set, &p->work, upper, upper);
}

static void add_class(struct parser *p, struct char_set *set, enum char_class class)
{
    bool cased = class == CLASS_LOWER || class == CLASS_UPPER;
    if (cased && (p->lex.flags & REGEX_ICASE))
        class = CLASS_ALPHA;
    letters_add_class(letters_of(p), p->library, set, &p->work, class);
}

static const struct char_set *single_char(struct parser *p, uint32_t c)
{
    const struct char_set **slot = c < 128 ? &p->singles[c] : NULL, *set = slot ? *slot : NULL;
    if (!set) {
        struct char_set new = {0};
        add_char(p, &new, c);
        set = keep_set(p, &new);
    }
    if (slot)
        *slot = set;
    return set;
}

static const struct char_set *class_chars(struct parser *p, enum char_class class, bool negative)
{
    const struct char_set **slot = &p->classes[class][negative];
    if (!*slot) {
        struct char_set set = {0};
        add_class(p, &set, class);
        char_set_close(&set);
        if (negative)
            char_set_invert(&set, &p->work);
        *slot = keep_set(p, &set);
    }
    return *slot;
}

static const struct char_set *any_char(struct parser *p)
{
    if (!p->any) {
        struct char_set set = {0};
        if (p->lex.flags & REGEX_LINE_STOPS)
            char_set_add(&set, &p->work, '\n', '\n');
        char_set_invert(&set, &p->work);
        p->any = keep_set(p, &set);
    }
    return p->any;
}

/* The name in [.name.] and the like, behind which the lexer then stands. */
static const uint32_t *read_name(struct parser *p, size_t *len)
{
    struct lexer *l = &p->lex;
    const uint32_t *name = l->at, *end = name;
    lex_next(l);
    while (l->token == TOKEN_CHAR) {
        end = l->at;
        lex_next(l);
    }
    lex_next(l);
    *len = (size_t)(end - name);
    return name;
}

static uint32_t read_element(struct parser *p)
{
    size_t len;
    const uint32_t *name = read_name(p, &len);
    uint32_t c = len == 1 ? *name : char_named(name, len);
    if (len == 0 || c == UINT32_MAX)
        lex_fail(&p->lex, FAULT_COLLATE);
    return c;
}

/* The end of a range whose first character is read and whose dash is seen. */
static void parse_range(struct parser *p, struct char_set *set, uint32_t first)
{
    struct lexer *l = &p->lex;
    uint32_t last = first;
    if (eats(p, TOKEN_RANGE)) {
        if (l->token == TOKEN_CHAR || l->token == TOKEN_RANGE) {
            last = l->value;
            lex_next(l);
        } else if (l->token == TOKEN_COLLATE) {
            last = read_element(p);
        } else {
            lex_fail(l, FAULT_RANGE);
        }
    }
    if (l->fault)
        return;
    if (last < first) {
        lex_fail(l, FAULT_RANGE);
        return;
    }
    char_set_add(set, &p->work, first, last);
    uint32_t last_cased = letters_last_cased(letters_of(p));
    if (l->flags & REGEX_ICASE)
        char_set_add_cases(set, &p->work, first, last < last_cased ? last : last_cased);
}

static void parse_bracket_part(struct parser *p, struct char_set *set)
{
    struct lexer *l = &p->lex;
    uint32_t value = l->value;
    size_t len;
    switch (l->token) {
    case TOKEN_CHAR:
        lex_next(l);
        if (l->token == TOKEN_RANGE)
            parse_range(p, set, value);
        else
            add_char(p, set, value);
        break;
    case TOKEN_COLLATE:
        value = read_element(p);
        if (!l->fault)
            parse_range(p, set, value);
        break;
    case TOKEN_EQUAL:
        value = read_element(p);
        if (!l->fault)
            add_char(p, set, value);
        break;
    case TOKEN_CLASS: {
        const uint32_t *name = read_name(p, &len);
        enum char_class class = char_class_find(name, len);
        if (len == 0 || class == CLASS_COUNT)
            lex_fail(l, FAULT_CLASS);
        else
            add_class(p, set, class);
        break;
    }
    case TOKEN_SHORT:
    case TOKEN_SHORT_NOT:
        char_set_add_set(set, &p->work, class_chars(p, value, l->token == TOKEN_SHORT_NOT));
        lex_next(l);
        break;
    default: /* a dash that begins or ends nothing */
        lex_fail(l, FAULT_RANGE);
    }
}

static const struct char_set *parse_brackets(struct parser *p)
{
    struct char_set set = {0};
    bool negative = !p->lex.value;
    lex_next(&p->lex);
    while (!sees(p, ']') && !sees(p, TOKEN_END))
        parse_bracket_part(p, &set);
    if (negative && (p->lex.flags & REGEX_LINE_STOPS))
        char_set_add(&set, &p->work, '\n', '\n');
    char_set_close(&set);
    if (negative)
        char_set_invert(&set, &p->work);
    lex_next(&p->lex);
    return keep_set(p, &set);
}

/* ---- items --------------------------------------------------------------------------------- */

struct within {
    struct parser *p;
    bool in_look;
    struct regex_node *out;
};

static int parse_on(void *arg)
{
    struct within *w = arg;
    w->out = parse_altern(w->p, ')', w->in_look);
    return 0;
}

/* What is in parentheses, up to the closing one and past it. */
static struct regex_node *parse_within(struct parser *p, bool in_look)
{
    struct within w = {.p = p, .in_look = in_look};
    if (stack_left() >= STACK_RESERVE)
        parse_on(&w);
    else if (stack_call(parse_on, &w, NULL))
        lex_fail(&p->lex, FAULT_TOO_COMPLEX);
    lex_next(&p->lex);
    return w.out;
}

static struct regex_node *parse_group(struct parser *p, bool in_look)
{
    if (!p->lex.value || in_look) {
        lex_next(&p->lex);
        return parse_within(p, in_look);
    }
    uint32_t number = ++p->lex.n_groups;
    struct regex_tree *t = p->out;
    t->n_groups = number;
    t->groups = grow(p->arena, t->groups, number, &p->groups_cap);
    t->groups[number] = NULL;
    lex_next(&p->lex);
    struct regex_node *inner = parse_within(p, in_look);
    if (p->lex.fault)
        return inner;
    struct regex_node *group = make_over(p, REGEX_GROUP, inner);
    group->number = number;
    t->groups[number] = group;
    return group;
}

static struct regex_node *parse_reference(struct parser *p, bool in_look)
{
    uint32_t number = p->lex.value;
    struct regex_node *node = make_node(p, REGEX_BACKREF);
    node->number = number;
    if (in_look || number > p->out->n_groups || !p->out->groups[number])
        lex_fail(&p->lex, FAULT_BACKREF);
    else
        lex_next(&p->lex);
    return node;
}

static struct regex_node *parse_look(struct parser *p)
{
    uint32_t look = p->lex.value;
    lex_next(&p->lex);
    struct regex_node *inner = parse_within(p, true);
    struct regex_node *node = make_over(p, REGEX_LOOK, inner);
    node->ahead = look & LOOK_AHEAD;
    node->negative = look & LOOK_NEGATIVE;
    return node;
}

static struct regex_node *parse_place(struct parser *p)
{
    struct regex_node *node = make_node(p, REGEX_PLACE);
    node->place = (uint8_t)p->lex.value;
    if (node->place == PLACE_LINE_BEGIN || node->place == PLACE_LINE_END) {
        if (!p->out->newline) {
            struct char_set set = {0};
            char_set_add(&set, &p->work, '\n', '\n');
            p->out->newline = keep_set(p, &set);
        }
    } else if (node->place >= PLACE_WORD_BEGIN) {
        p->out->word = class_chars(p, CLASS_WORD, false);
    }
    lex_next(&p->lex);
    return node;
}

static struct regex_node *parse_chars(struct parser *p)
{
    struct regex_node *node = make_node(p, REGEX_CHARS);
    struct lexer *l = &p->lex;
    if (l->token == '[') {
        node->chars = parse_brackets(p);
        return node;
    }
    if (l->token == '.')
        node->chars = any_char(p);
    else if (l->token == TOKEN_CHAR || l->token == ')')
        node->chars = single_char(p, l->value);
    else
        node->chars = class_chars(p, l->value, l->token == TOKEN_SHORT_NOT);
    lex_next(l);
    return node;
}

/* ---- quantifiers --------------------------------------------------------------------------- */

static uint16_t parse_count(struct parser *p)
{
    uint32_t n = 0;
    while (sees(p, TOKEN_DIGIT) && n < REGEX_COUNT_MAX) {
        n = n * 10 + p->lex.value;
        lex_next(&p->lex);
    }
    if (sees(p, TOKEN_DIGIT) || n > REGEX_COUNT_MAX) {
        lex_fail(&p->lex, FAULT_COUNT);
        return 0;
    }
    return (uint16_t)n;
}

static void parse_bound(struct parser *p, struct regex_node *repeat)
{
    lex_next(&p->lex);
    repeat->min = repeat->max = parse_count(p);
    if (eats(p, ',')) {
        repeat->max = sees(p, TOKEN_DIGIT) ? parse_count(p) : REGEX_ENDLESS;
        /* Even {2,2} prefers something, {2} does not. */
        repeat->prefer = p->lex.value ? PREFER_LONGER : PREFER_SHORTER;
    }
    if (repeat->min > repeat->max || !sees(p, '}'))
        lex_fail(&p->lex, FAULT_COUNT);
}

static struct regex_node *parse_quantifier(struct parser *p, struct regex_node *atom)
{
    uint32_t token = p->lex.token;
    if (p->lex.fault || (token != '*' && token != '+' && token != '?' && token != '{'))
        return atom;
    struct regex_node *repeat = make_over(p, REGEX_REPEAT, atom);
    if (token == '{') {
        parse_bound(p, repeat);
    } else {
        repeat->min = token == '+';
        repeat->max = token == '?' ? 1 : REGEX_ENDLESS;
        repeat->prefer = p->lex.value ? PREFER_LONGER : PREFER_SHORTER;
    }
    lex_next(&p->lex);
    return repeat;
}

static struct regex_node *parse_item(struct parser *p, bool in_look)
{
    struct regex_node *atom = NULL;
    arena_reset(&p->work);
    switch (p->lex.token) {
    case '^':
    case TOKEN_PLACE:
        return parse_place(p);
    case TOKEN_LOOK:
        return parse_look(p);
    case ')': /* an ERE takes one without its partner for a character */
        if ((p->lex.flags & REGEX_ARE) != REGEX_EXTENDED) {
            lex_fail(&p->lex, FAULT_PARENS);
            return NULL;
        }
        /* fall through */
    case TOKEN_CHAR:
    case TOKEN_SHORT:
    case TOKEN_SHORT_NOT:
    case '[':
    case '.':
        atom = parse_chars(p);
        break;
    case '(':
        atom = parse_group(p, in_look);
        break;
    case TOKEN_BACKREF:
        atom = parse_reference(p, in_look);
        break;
    default: /* * + ? { */
        lex_fail(&p->lex, FAULT_OPERAND);
        return NULL;
    }
    return parse_quantifier(p, atom);
}

static struct regex_node *parse_altern(struct parser *p, uint32_t stop, bool in_look)
{
    struct kids branches = {0};
    do {
        struct kids items = {0};
        while (!sees(p, '|') && !sees(p, stop) && !sees(p, TOKEN_END))
            add_kid(p, &items, parse_item(p, in_look));
        add_kid(p, &branches, make_parent(p, REGEX_CONCAT, &items));
    } while (eats(p, '|'));
    if (!sees(p, stop))
        lex_fail(&p->lex, FAULT_PARENS);
    return branches.n == 1 ? branches.nodes[0] : make_parent(p, REGEX_ALTERN, &branches);
}

int regex_parse(const uint8_t *pattern, size_t len, uint32_t flags, struct arena *arena,
                struct regex_tree *out, struct err *err)
{
    uint32_t skipped = collator_tag_length(pattern, len);
    const struct icu_library *library = NULL;
    if (skipped && collator_find_library((const char *)pattern + 1, &library, err))
        return err->code;
    struct arena scratch;
    arena_init(&scratch, arena->account);
    uint32_t *chars = arena_alloc(&scratch, (len + 1) * sizeof *chars);
    size_t n = 0;
    flags |= skipped ? (uint32_t)pattern[1] << REGEX_LETTERS_SHIFT : 0;
    for (const uint8_t *c = pattern + skipped, *end = pattern + len; c < end;) {
        uint32_t bytes;
        chars[n++] = text_decode(c, end, &bytes);
        c += bytes;
    }
    struct parser *p = arena_new(&scratch, struct parser);
    *out = (struct regex_tree){0};
    p->arena = arena;
    arena_init(&p->work, arena->account);
    hashmap_init(&p->sets);
    p->out = out;
    p->library = library;
    lex_start(&p->lex, chars, n, flags);
    if (n > PATTERN_CHARS_MAX)
        lex_fail(&p->lex, FAULT_TOO_COMPLEX);
    out->root = parse_altern(p, TOKEN_END, false);
    out->flags = p->lex.flags;
    enum regex_fault fault = p->lex.fault;
    hashmap_done(&p->sets);
    arena_done(&p->work);
    arena_done(&scratch);
    return fault ? regex_fault_set(fault, err) : 0;
}
