/* relset.h: sets of a statement's relations, stored as bitmaps of relation numbers. */
#ifndef CAIRN_PLANNER_OPT_NODE_RELSET_H
#define CAIRN_PLANNER_OPT_NODE_RELSET_H

#include <stdbool.h>
#include <stdint.h>

#include "planner/bind/query.h"

struct relset {
    uint64_t w[REL_MAX / 64];
};
static inline void relset_add(struct relset *s, uint32_t rel)
{
    s->w[rel / 64] |= (uint64_t)1 << (rel % 64);
}
static inline bool relset_has(const struct relset *s, uint32_t rel)
{
    return s->w[rel / 64] >> (rel % 64) & 1;
}
bool relset_subset(const struct relset *a, const struct relset *of);
bool relset_overlap(const struct relset *a, const struct relset *b);
bool relset_empty(const struct relset *s);
/* Adds the members of `b` to `a`. */
void relset_join(struct relset *a, const struct relset *b);
/* Returns the set of relations whose columns `e` reads. */
struct relset relset_of(const struct expr *e);
/* Adds to `s` the relations whose columns the join tree `j` outputs. This excludes the right side
 * of a semi-join or anti-join. */
void relset_add_join(struct relset *s, const struct join_node *j);

#endif
