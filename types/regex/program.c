/* program.c: trees become instructions, from the last to the first: each piece is told where the
 * text behind it goes on and returns where it begins itself. */
#include "types/regex/program.h"

#include <string.h>

#include "base/runtime/compute.h"
#include "base/runtime/stack.h"
#include "types/regex/lex.h"
#include "types/type/scalar/text.h"

enum { INSTS_MAX = 1 << 19, DEPTH_LOOKED = 32 };

/* Sets that places ask for. */
enum place_set { SET_EDGE, SET_LINE, SET_WORD, SET_NO_WORD, PLACE_SETS };

struct builder {
    struct program *p;
    const struct regex_tree *tree;
    struct arena *arena, *scratch;
    uint32_t *made; /* by set of the tree: an instruction's op and arg, + 1 */
    uint32_t n_sets, cap_sets;
    uint32_t places[PLACE_SETS]; /* + 1 */
    uint32_t loose;              /* > 0: a reference's text: places do not matter there */
    enum regex_fault fault;
};

static uint32_t put(struct builder *b, enum inst_op op, uint32_t arg, uint32_t next)
{
    struct program *p = b->p;
    p->has_places |= op == INST_BEHIND || op == INST_AHEAD || op == INST_LOOK;
    if (p->n_insts == p->cap_insts) {
        if (p->n_insts >= INSTS_MAX) {
            b->fault = FAULT_TOO_COMPLEX;
            return next;
        }
        p->cap_insts = p->cap_insts ? p->cap_insts * 2 : 64;
        struct inst *more = arena_alloc(b->arena, p->cap_insts * sizeof *more);
        if (p->n_insts)
            memcpy(more, p->insts, p->n_insts * sizeof *more);
        p->insts = more;
    }
    if (p->n_insts % 4096 == 4095)
        compute_tick(400);
    p->insts[p->n_insts] = (struct inst){.op = op, .arg = arg, .next = next};
    return p->n_insts++;
}

/* ---- sets of symbols ----------------------------------------------------------------------- */

static uint32_t *add_set(struct builder *b)
{
    struct program *p = b->p;
    if (b->n_sets == b->cap_sets) {
        b->cap_sets = b->cap_sets ? b->cap_sets * 2 : 8;
        uint32_t *more = arena_zalloc(b->arena, (size_t)b->cap_sets * p->set_words * sizeof *more);
        if (b->n_sets)
            memcpy(more, p->sets, (size_t)b->n_sets * p->set_words * sizeof *more);
        p->sets = more;
    }
    return p->sets + (size_t)b->n_sets++ * p->set_words;
}

/* Returns how many symbols the set has, the last one in *symbol. */
static uint32_t fill_set(const struct alphabet *a, const struct char_set *set, uint32_t *bits,
                         uint32_t *symbol)
{
    uint32_t n = 0;
    for (uint32_t r = 0; r < set->n; r++) {
        for (uint32_t s = alphabet_span(a, set->ranges[r].first);
             s < a->n_spans && a->starts[s] <= set->ranges[r].last; s++) {
            uint32_t k = a->symbols[s], bit = 1u << (k % 32);
            n += !(bits[k / 32] & bit);
            bits[k / 32] |= bit;
            *symbol = k;
        }
    }
    return n;
}

static uint32_t put_chars(struct builder *b, const struct char_set *set, uint32_t next)
{
    uint32_t *made = &b->made[set->index];
    if (!*made) {
        uint32_t symbol = 0, *bits = add_set(b), index = b->n_sets - 1;
        if (fill_set(&b->p->alphabet, set, bits, &symbol) == 1) {
            memset(bits, 0, b->p->set_words * sizeof *bits);
            b->n_sets--;
            *made = symbol * 2 + 1;
        } else {
            *made = index * 2 + 2;
        }
    }
    uint32_t value = *made - 1;
    return put(b, value & 1 ? INST_SET : INST_SYMBOL, value / 2, next);
}

/* The set, or all others and the text's edge. */
static uint32_t neighbour_set(struct builder *b, const struct char_set *set, bool others)
{
    uint32_t *bits = add_set(b), symbol;
    if (set)
        fill_set(&b->p->alphabet, set, bits, &symbol);
    if (others)
        for (uint32_t k = 0; k < b->p->alphabet.n_symbols; k++)
            bits[k / 32] ^= 1u << (k % 32);
    return b->n_sets - 1;
}

static uint32_t place_set(struct builder *b, enum place_set which)
{
    if (!b->places[which]) {
        uint32_t set = neighbour_set(b,
                                     which == SET_LINE   ? b->tree->newline
                                     : which == SET_EDGE ? NULL
                                                         : b->tree->word,
                                     which == SET_NO_WORD);
        if (which == SET_EDGE || which == SET_LINE)
            b->p->sets[(size_t)set * b->p->set_words] |= 1u << SYMBOL_EDGE;
        b->places[which] = set + 1;
    }
    return b->places[which] - 1;
}

/* ---- places and lookarounds ---------------------------------------------------------------- */

static uint32_t put_between(struct builder *b, enum place_set behind, enum place_set ahead,
                            uint32_t next)
{
    next = put(b, INST_AHEAD, place_set(b, ahead), next);
    return put(b, INST_BEHIND, place_set(b, behind), next);
}

static uint32_t put_place(struct builder *b, enum regex_place place, uint32_t next)
{
    uint32_t other;
    switch (place) {
    case PLACE_TEXT_BEGIN:
        return put(b, INST_BEHIND, place_set(b, SET_EDGE), next);
    case PLACE_TEXT_END:
        return put(b, INST_AHEAD, place_set(b, SET_EDGE), next);
    case PLACE_LINE_BEGIN:
        return put(b, INST_BEHIND, place_set(b, SET_LINE), next);
    case PLACE_LINE_END:
        return put(b, INST_AHEAD, place_set(b, SET_LINE), next);
    case PLACE_WORD_BEGIN:
        return put_between(b, SET_NO_WORD, SET_WORD, next);
    case PLACE_WORD_END:
        return put_between(b, SET_WORD, SET_NO_WORD, next);
    case PLACE_WORD_EDGE:
        other = put_between(b, SET_NO_WORD, SET_WORD, next);
        return put(b, INST_SPLIT, other, put_between(b, SET_WORD, SET_NO_WORD, next));
    default:
        other = put_between(b, SET_WORD, SET_WORD, next);
        return put(b, INST_SPLIT, other, put_between(b, SET_NO_WORD, SET_NO_WORD, next));
    }
}

static uint32_t put_node(struct builder *b, const struct regex_node *node, uint32_t next);

/* One character to look at is a question about a neighbour, anything else an automaton. Copies of a
 * repeated node share what was made of it. */
static uint32_t put_look(struct builder *b, struct regex_node *node, uint32_t next)
{
    const struct regex_node *in = node->kids[0];
    struct program *p = b->p;
    if (in->kind == REGEX_CONCAT && in->n_kids == 1 && in->kids[0]->kind == REGEX_CHARS) {
        if (!node->made)
            node->made = neighbour_set(b, in->kids[0]->chars, node->negative) + 1;
        return put(b, node->ahead ? INST_AHEAD : INST_BEHIND, node->made - 1, next);
    }
    if (!node->made) {
        uint32_t stop = put(b, INST_STOP, 0, 0), entry = put_node(b, in, stop);
        if (p->n_looks == p->cap_looks) {
            p->cap_looks = p->cap_looks ? p->cap_looks * 2 : 4;
            struct look *more = arena_alloc(b->arena, p->cap_looks * sizeof *more);
            if (p->n_looks)
                memcpy(more, p->looks, p->n_looks * sizeof *more);
            p->looks = more;
        }
        p->looks[p->n_looks] = (struct look){entry, stop, node->ahead, node->negative};
        node->made = ++p->n_looks;
    }
    return put(b, INST_LOOK, node->made - 1, next);
}

/* ---- the rest of a tree -------------------------------------------------------------------- */

/* x{2,4} is xx(x(x)?)?, x{2,} is xxx*. */
static uint32_t put_repeat(struct builder *b, const struct regex_node *node, uint32_t next)
{
    const struct regex_node *kid = node->kids[0];
    uint32_t at = next, copies = node->min;
    if (node->max == REGEX_ENDLESS) {
        uint32_t loop = put(b, INST_SPLIT, next, next), body = put_node(b, kid, loop);
        if (b->fault)
            return next;
        b->p->insts[loop].arg = body;
        at = copies ? body : loop;
        copies -= copies > 0;
    } else {
        for (uint32_t i = node->min; i < node->max && !b->fault; i++)
            at = put(b, INST_SPLIT, put_node(b, kid, at), next);
    }
    while (copies-- > 0 && !b->fault)
        at = put_node(b, kid, at);
    return at;
}

static uint32_t put_inner(struct builder *b, const struct regex_node *node, uint32_t next)
{
    uint32_t at = next;
    if (node->kind == REGEX_CONCAT) {
        for (uint32_t i = node->n_kids; i-- > 0 && !b->fault;)
            at = put_node(b, node->kids[i], at);
        return at;
    }
    at = put_node(b, node->kids[node->n_kids - 1], next);
    for (uint32_t i = node->n_kids - 1; i-- > 0 && !b->fault;)
        at = put(b, INST_SPLIT, put_node(b, node->kids[i], next), at);
    return at;
}

struct put_call {
    struct builder *b;
    const struct regex_node *node;
    struct cut *cut;
    uint32_t next, out;
};

static int put_inner_on(void *arg)
{
    struct put_call *c = arg;
    c->out = put_inner(c->b, c->node, c->next);
    return 0;
}

/* fn here, or on more stack. */
static uint32_t call_deeper(struct put_call *c, stack_fn *fn)
{
    if (stack_left() >= STACK_RESERVE)
        fn(c);
    else if (stack_call(fn, c, NULL))
        c->b->fault = FAULT_TOO_COMPLEX;
    return c->out;
}

/* A reference is matched by what could be its group's text. */
static uint32_t put_reference(struct builder *b, const struct regex_node *node, uint32_t next)
{
    b->loose++;
    uint32_t at = put_node(b, b->tree->groups[node->number], next);
    b->loose--;
    return at;
}

static uint32_t put_node(struct builder *b, const struct regex_node *node, uint32_t next)
{
    switch (node->kind) {
    case REGEX_CHARS:
        return put_chars(b, node->chars, next);
    case REGEX_REPEAT:
        return put_repeat(b, node, next);
    case REGEX_GROUP:
        return put_node(b, node->kids[0], next);
    case REGEX_BACKREF:
        return put_reference(b, node, next);
    case REGEX_PLACE:
        return b->loose ? next : put_place(b, node->place, next);
    case REGEX_LOOK:
        return b->loose ? next : put_look(b, (struct regex_node *)node, next);
    default:
        return call_deeper(&(struct put_call){b, node, NULL, next, next}, put_inner_on);
    }
}

/* ---- cuts ---------------------------------------------------------------------------------- */

static uint32_t put_cut(struct builder *b, struct cut *cut, uint32_t next);

static uint32_t put_kids(struct builder *b, struct cut *cut, uint32_t next)
{
    uint32_t at;
    switch (cut->op) {
    case CUT_CONCAT:
        return put_cut(b, cut->kids, put_cut(b, cut->kids->sibling, next));
    case CUT_ALTERN:
        at = put_cut(b, cut->kids, next);
        for (struct cut *kid = cut->kids->sibling; kid && !b->fault; kid = kid->sibling)
            at = put(b, INST_SPLIT, put_cut(b, kid, next), at);
        return at;
    case CUT_OUTER:
        return put_cut(b, cut->kids, next);
    case CUT_REPEAT: /* one repetition is matched on its own */
        put_cut(b, cut->kids, put(b, INST_STOP, 0, 0));
        break;
    }
    return put_node(b, cut->is, next);
}

static int put_cut_on(void *arg)
{
    struct put_call *c = arg;
    c->out = put_kids(c->b, c->cut, c->next);
    return 0;
}

static uint32_t put_cut(struct builder *b, struct cut *cut, uint32_t next)
{
    if (b->fault)
        return next;
    compute_tick(5);
    cut->index = b->p->n_cuts++;
    cut->stop = next;
    cut->entry = call_deeper(&(struct put_call){b, NULL, cut, next, next}, put_cut_on);
    cut->is = NULL;
    cut->first_group = cut->group ? cut->group : UINT32_MAX;
    cut->last_group = cut->group;
    for (const struct cut *kid = cut->kids; kid; kid = kid->sibling) {
        if (kid->first_group < cut->first_group)
            cut->first_group = kid->first_group;
        if (kid->last_group > cut->last_group)
            cut->last_group = kid->last_group;
    }
    return cut->entry;
}

/* ---- what every match begins with ---------------------------------------------------------- */

/* Appends the characters the node begins with; true if it is nothing but them. */
static bool take_prefix(struct program *p, const struct regex_node *node, uint32_t depth)
{
    if (depth == DEPTH_LOOKED)
        return false;
    switch (node->kind) {
    case REGEX_CONCAT:
        for (uint32_t i = 0; i < node->n_kids; i++)
            if (!take_prefix(p, node->kids[i], depth + 1))
                return false;
        return true;
    case REGEX_GROUP:
        return take_prefix(p, node->kids[0], depth + 1);
    case REGEX_REPEAT:
        if (node->min > 0)
            take_prefix(p, node->kids[0], depth + 1);
        return node->max == 0;
    case REGEX_CHARS: {
        const struct char_set *set = node->chars;
        bool one = set->n == 1 && set->ranges[0].first == set->ranges[0].last;
        if (!one || set->ranges[0].first > 0x10ffff || p->n_prefix + 4 > PREFIX_MAX)
            return false;
        p->n_prefix += text_encode(set->ranges[0].first, p->prefix + p->n_prefix);
        return true;
    }
    case REGEX_PLACE:
    case REGEX_LOOK:
        return true;
    default:
        return false;
    }
}

static bool is_anchored(const struct regex_node *node, uint32_t depth)
{
    if (depth >= DEPTH_LOOKED)
        return false;
    if (node->kind == REGEX_ALTERN) {
        uint32_t i = 0;
        while (i < node->n_kids && is_anchored(node->kids[i], depth + 1))
            i++;
        return i == node->n_kids;
    }
    if (node->kind == REGEX_GROUP)
        return is_anchored(node->kids[0], depth + 1);
    return node->kind == REGEX_CONCAT
               ? node->n_kids > 0 && is_anchored(node->kids[0], depth + 1)
               : node->kind == REGEX_PLACE && node->place == PLACE_TEXT_BEGIN;
}

int program_build(struct program *p, const struct regex_tree *tree, struct arena *arena,
                  struct arena *scratch, struct err *err)
{
    *p = (struct program){.n_groups = tree->n_groups,
                          .icase = tree->flags & REGEX_ICASE,
                          .letters = (uint8_t)(tree->flags >> REGEX_LETTERS_SHIFT)};
    if (!alphabet_build(&p->alphabet, tree->sets, tree->n_sets, arena, scratch))
        return regex_fault_set(FAULT_SYMBOLS, err);
    p->set_words = (p->alphabet.n_symbols + 31) / 32;
    struct builder b = {.p = p, .tree = tree, .arena = arena, .scratch = scratch};
    b.made = arena_array(scratch, uint32_t, tree->n_sets + 1);
    p->cuts = cut_tree(tree->root, arena, scratch);
    if (!p->cuts)
        return regex_fault_set(FAULT_TOO_COMPLEX, err);
    p->stop = put(&b, INST_STOP, 0, 0);
    p->entry = put_cut(&b, p->cuts, p->stop);
    if (b.fault)
        return regex_fault_set(b.fault, err);
    p->anchored = is_anchored(tree->root, 0);
    take_prefix(p, tree->root, 0);
    return 0;
}
