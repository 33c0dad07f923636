/* node_set.h: some of the nodes of a cluster, a bit each. Ids are 1 to NODE_SET_MAX.
 *
 *     for (uint32_t node = 0; (node = node_set_next(set, node));)
 */
#ifndef CAIRN_STORAGE_TABLET_NODE_SET_H
#define CAIRN_STORAGE_TABLET_NODE_SET_H

#include <stdbool.h>
#include <stdint.h>

enum { NODE_SET_MAX = 64 };

typedef uint64_t node_set;

/* Empty for what is no id. */
static inline node_set node_set_of(uint32_t node)
{
    return node >= 1 && node <= NODE_SET_MAX ? UINT64_C(1) << (node - 1) : 0;
}

/* 1 to `last`. */
static inline node_set node_set_upto(uint32_t last)
{
    return last < NODE_SET_MAX ? (UINT64_C(1) << last) - 1 : UINT64_MAX;
}

static inline bool node_set_has(node_set set, uint32_t node)
{
    return (set & node_set_of(node)) != 0;
}

static inline uint32_t node_set_count(node_set set)
{
    return (uint32_t)__builtin_popcountll(set);
}

/* The lowest id above `after`; 0: none. */
static inline uint32_t node_set_next(node_set set, uint32_t after)
{
    return (uint32_t)__builtin_ffsll((long long)(set & ~node_set_upto(after)));
}

/* The same, but after the highest comes the lowest. */
static inline uint32_t node_set_next_round(node_set set, uint32_t after)
{
    uint32_t next = node_set_next(set, after);
    return next ? next : node_set_next(set, 0);
}

/* Are more than half of `all` among `some`? */
static inline bool node_set_is_majority(node_set some, node_set all)
{
    return 2 * node_set_count(some & all) > node_set_count(all);
}

#endif
