/* relset.h: sets of a statement's relations, stored as sparse bitmaps of relation numbers. */
#ifndef CAIRN_PLANNER_OPT_NODE_RELSET_H
#define CAIRN_PLANNER_OPT_NODE_RELSET_H

#include <stdint.h>

#include "planner/bind/query.h"

enum { RELSET_WORDS = 12 };

/* Bit b of w[i] stands for relation 64 * blocks[i] + b. blocks[0] is always 0. The other words are
 * in no order, are not empty, and end before the next block number of 0. */
struct relset {
    uint64_t w[RELSET_WORDS];
    uint16_t blocks[RELSET_WORDS];
};

/* Adds a relation. The set must have room, which rewrite/join_width.h ensures. */
void relset_add(struct relset *s, uint32_t rel);
bool relset_has(const struct relset *s, uint32_t rel);
uint32_t relset_count_words(const struct relset *s);
/* Returns the lowest member that is at least `from`, or REL_MAX if there is none. */
uint32_t relset_next(const struct relset *s, uint32_t from);
struct relset relset_intersect(const struct relset *a, const struct relset *b);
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
