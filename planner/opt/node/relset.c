/* relset.c: operations on sets of relations. */
#include "planner/opt/node/relset.h"

#include <assert.h>

static bool has_word(const struct relset *s, uint32_t i)
{
    return i == 0 || (i < RELSET_WORDS && s->blocks[i]);
}

static uint64_t get_block(const struct relset *s, uint32_t block)
{
    for (uint32_t i = 0; has_word(s, i); i++)
        if (s->blocks[i] == block)
            return s->w[i];
    return 0;
}

static void add_to_block(struct relset *s, uint32_t block, uint64_t bits)
{
    if (!bits)
        return;

    uint32_t i = 0;
    while (has_word(s, i) && s->blocks[i] != block)
        i++;
    assert(i < RELSET_WORDS);
    s->blocks[i] = (uint16_t)block;
    s->w[i] |= bits;
}

void relset_add(struct relset *s, uint32_t rel)
{
    add_to_block(s, rel / 64, UINT64_C(1) << (rel % 64));
}

bool relset_has(const struct relset *s, uint32_t rel)
{
    return get_block(s, rel / 64) >> (rel % 64) & 1;
}

uint32_t relset_count_words(const struct relset *s)
{
    uint32_t count = 0;
    while (has_word(s, count))
        count++;
    return count;
}

uint32_t relset_next(const struct relset *s, uint32_t from)
{
    uint32_t lowest = REL_MAX;
    for (uint32_t i = 0; has_word(s, i); i++) {
        uint64_t bits = s->blocks[i] == from / 64 ? s->w[i] & UINT64_MAX << (from % 64) : s->w[i];
        if (!bits || s->blocks[i] < from / 64)
            continue;

        uint32_t rel = 64 * s->blocks[i] + (uint32_t)__builtin_ctzll(bits);
        lowest = rel < lowest ? rel : lowest;
    }
    return lowest;
}

struct relset relset_intersect(const struct relset *a, const struct relset *b)
{
    struct relset common = {0};
    for (uint32_t i = 0; has_word(a, i); i++)
        add_to_block(&common, a->blocks[i], a->w[i] & get_block(b, a->blocks[i]));
    return common;
}

bool relset_subset(const struct relset *a, const struct relset *of)
{
    for (uint32_t i = 0; has_word(a, i); i++)
        if (a->w[i] & ~get_block(of, a->blocks[i]))
            return false;
    return true;
}

bool relset_overlap(const struct relset *a, const struct relset *b)
{
    for (uint32_t i = 0; has_word(a, i); i++)
        if (a->w[i] & get_block(b, a->blocks[i]))
            return true;
    return false;
}

bool relset_empty(const struct relset *s)
{
    return !s->w[0] && !has_word(s, 1);
}

void relset_join(struct relset *a, const struct relset *b)
{
    for (uint32_t i = 0; has_word(b, i); i++)
        add_to_block(a, b->blocks[i], b->w[i]);
}

static bool add_rel(const struct expr *e, void *arg, bool *stop)
{
    if (e->op == EXPR_COLUMN && e->rel < REL_MAX)
        relset_add(arg, e->rel);
    return true;
}

struct relset relset_of(const struct expr *e)
{
    struct relset s = {0};
    expr_walk(e, add_rel, &s);
    return s;
}

void relset_add_join(struct relset *s, const struct join_node *j)
{
    if (!j)
        return;
    if (j->is_leaf)
        relset_add(s, j->rel);
    relset_add_join(s, j->left);
    if (j->type != PLAN_JOIN_SEMI && j->type != PLAN_JOIN_ANTI)
        relset_add_join(s, j->right);
}
