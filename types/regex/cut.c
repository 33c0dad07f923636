/* cut.c: where a match is to be divided, and which part of it is served first.
 *
 * PostgreSQL's rule: a quantifier prefers the longest or the shortest match; a branch takes the
 * preference of its first quantified atom, for all of it; an alternation prefers the longest.
 * Within that, parts to the left take what they prefer first. This holds for parts that can be told
 * apart: as long as items want the same and hold no group, they are one LEAF, matched as a whole.
 * The first item of another kind cuts its branch in three: what was before, itself, and the rest,
 * which is cut in the same way. Which parts are whole decides where groups land, so the division
 * here is PostgreSQL's to the letter.
 */
#include "base/runtime/compute.h"
#include "base/runtime/stack.h"
#include "types/regex/program.h"

enum {
    WISHES = PREFER_LONGER | PREFER_SHORTER,
    INNARDS = CUT_MIXED | CUT_GROUPS | CUT_BACKREFS, /* a reason to look inside */
};

struct cutter {
    struct arena *arena;   /* cuts */
    struct arena *scratch; /* parts of the tree put together anew */
    bool too_deep;
};

/* What a cut with both these flags passes on upwards. */
static uint8_t outward(uint8_t flags)
{
    return (flags & INNARDS) | ((flags & WISHES) == WISHES ? CUT_MIXED : 0);
}
/* Two in a row: the first one's wish counts. */
static uint8_t joined(uint8_t first, uint8_t second)
{
    return outward(first | second) | (first & WISHES ? first & WISHES : second & WISHES);
}

static struct cut *make_cut(struct cutter *c, enum cut_op op, uint8_t flags)
{
    struct cut *cut = arena_new(c->arena, struct cut);
    cut->op = (uint8_t)op;
    cut->flags = flags;
    return cut;
}

static struct cut *make_leaf(struct cutter *c, uint8_t flags, const struct regex_node *is)
{
    struct cut *leaf = make_cut(c, CUT_LEAF, flags);
    leaf->is = is;
    return leaf;
}

static struct cut *make_pair(struct cutter *c, uint8_t flags, struct cut *left, struct cut *right)
{
    struct cut *pair = make_cut(c, CUT_CONCAT, flags);
    pair->kids = left;
    left->sibling = right;
    return pair;
}

/* Items from..to of a branch as a branch. */
static const struct regex_node *slice(struct cutter *c, const struct regex_node *branch,
                                      uint32_t from, uint32_t to)
{
    struct regex_node *node = arena_new(c->scratch, struct regex_node);
    node->kind = REGEX_CONCAT;
    node->kids = branch->kids + from;
    node->n_kids = to - from;
    return node;
}

/* All but the last of the repetitions. */
static const struct regex_node *one_less(struct cutter *c, const struct regex_node *repeat)
{
    struct regex_node *node = arena_memdup(c->scratch, repeat, sizeof *repeat);
    node->min--;
    node->max -= node->max != REGEX_ENDLESS;
    return node;
}

static struct cut *cut_any(struct cutter *c, const struct regex_node *node);

static struct cut *cut_group(struct cutter *c, const struct regex_node *group)
{
    struct cut *cut = cut_any(c, group->kids[0]);
    if (cut->group) { /* ((a)): both are this text */
        struct cut *outer = make_cut(c, CUT_OUTER, cut->flags);
        outer->kids = cut;
        cut = outer;
    }
    cut->flags |= CUT_GROUPS;
    cut->group = group->number;
    return cut;
}

/* An item without its quantifier; NULL: one character. */
static struct cut *cut_atom(struct cutter *c, const struct regex_node *atom)
{
    if (atom->kind == REGEX_CHARS)
        return NULL;
    if (atom->kind == REGEX_GROUP)
        return cut_group(c, atom);
    if (atom->kind != REGEX_BACKREF)
        return cut_any(c, atom);
    struct cut *cut = make_cut(c, CUT_BACKREF, CUT_BACKREFS);
    cut->reference = atom->number;
    cut->min = cut->max = 1;
    return cut;
}

/* The quantified item around its atom's cut. */
static struct cut *cut_repeat(struct cutter *c, const struct regex_node *item, struct cut *atom,
                              uint8_t prefer)
{
    uint8_t flags = joined(prefer, atom->flags), wish = atom->flags & (WISHES | CUT_MIXED);
    bool repeats = item->kind == REGEX_REPEAT;
    if ((repeats ? item->kids[0] : item)->kind == REGEX_BACKREF) {
        atom->is = item;
        atom->flags |= flags;
        if (repeats) {
            atom->min = item->min;
            atom->max = item->max;
        }
        return atom;
    }
    if (!repeats || (item->min == 1 && item->max == 1 && (!prefer || !wish || prefer == wish)))
        return atom;
    if (!(atom->flags & (CUT_GROUPS | CUT_BACKREFS)))
        return make_leaf(c, flags, item);
    if (item->min > 0 && !(atom->flags & CUT_BACKREFS)) /* the last one sets the groups */
        return make_pair(c, flags, make_leaf(c, flags & WISHES, one_less(c, item)), atom);
    struct cut *repeat = make_cut(c, CUT_REPEAT, flags);
    repeat->is = item;
    repeat->min = item->min;
    repeat->max = item->max;
    repeat->kids = atom;
    return repeat;
}

/* Item `at` has something in it: what came before (wishes `flags`), the item, the rest. */
static struct cut *cut_apart(struct cutter *c, const struct regex_node *branch, uint32_t at,
                             uint8_t flags, struct cut *atom)
{
    const struct regex_node *item = branch->kids[at];
    compute_tick(5);
    uint8_t prefer = item->kind == REGEX_REPEAT ? item->prefer : PREFER_NONE;
    if (!atom)
        atom = make_leaf(c, 0, item->kind == REGEX_REPEAT ? item->kids[0] : item);
    uint8_t tail_flags = joined(prefer, atom->flags);
    struct cut *tail = cut_repeat(c, item, atom, prefer);
    if (at + 1 < branch->n_kids) {
        struct cut *rest = cut_any(c, slice(c, branch, at + 1, branch->n_kids));
        tail_flags |= joined(tail_flags, rest->flags);
        bool whole = tail->op == CUT_LEAF && rest->op == CUT_LEAF &&
                     !(outward(tail->flags | rest->flags) & INNARDS);
        if (at > 0 && whole)
            tail = make_leaf(c, joined(tail->flags, rest->flags),
                             slice(c, branch, at, branch->n_kids));
        else
            tail = make_pair(c, tail_flags, tail, rest);
    } else {
        tail_flags = tail->flags;
    }
    if (at == 0)
        return tail;
    struct cut *before = make_leaf(c, flags, slice(c, branch, 0, at));
    return make_pair(c, flags | joined(flags, tail_flags), before, tail);
}

static struct cut *cut_branch(struct cutter *c, const struct regex_node *branch)
{
    uint8_t flags = 0;
    for (uint32_t i = 0; i < branch->n_kids; i++) {
        const struct regex_node *item = branch->kids[i], *atom = item;
        uint8_t prefer = PREFER_NONE;
        if (item->kind == REGEX_PLACE || item->kind == REGEX_LOOK)
            continue;
        if (item->kind == REGEX_REPEAT) {
            if (item->max == 0)
                continue; /* it is not there */
            prefer = item->prefer;
            atom = item->kids[0];
        }
        struct cut *cut = cut_atom(c, atom);
        uint8_t all = flags | prefer | (cut ? cut->flags : 0);
        if (outward(all) & INNARDS || atom->kind == REGEX_GROUP || atom->kind == REGEX_BACKREF)
            return cut_apart(c, branch, i, flags, cut);
        flags = all;
    }
    return make_leaf(c, flags, branch);
}

static struct cut *cut_altern(struct cutter *c, const struct regex_node *node)
{
    struct cut *altern = make_cut(c, CUT_ALTERN, PREFER_LONGER), **last = &altern->kids;
    for (uint32_t i = 0; i < node->n_kids; i++) {
        *last = cut_any(c, node->kids[i]);
        altern->flags |= outward(altern->flags | (*last)->flags);
        last = &(*last)->sibling;
    }
    return altern->flags & INNARDS ? altern : make_leaf(c, altern->flags, node);
}

struct cut_call {
    struct cutter *c;
    const struct regex_node *node;
    struct cut *out;
};

static int cut_on(void *arg)
{
    struct cut_call *call = arg;
    call->out = call->node->kind == REGEX_ALTERN ? cut_altern(call->c, call->node)
                                                 : cut_branch(call->c, call->node);
    return 0;
}

/* An ALTERN or a CONCAT. */
static struct cut *cut_any(struct cutter *c, const struct regex_node *node)
{
    struct cut_call call = {c, node, NULL};
    if (stack_left() >= STACK_RESERVE) {
        cut_on(&call);
    } else if (stack_call(cut_on, &call, NULL)) {
        c->too_deep = true;
        return make_leaf(c, 0, node);
    }
    return call.out;
}

struct cut *cut_tree(const struct regex_node *root, struct arena *arena, struct arena *scratch)
{
    struct cutter c = {.arena = arena, .scratch = scratch};
    struct cut *cut = cut_any(&c, root);
    return c.too_deep ? NULL : cut;
}
