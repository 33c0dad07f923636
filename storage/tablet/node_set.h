/* node_set.h: a set of cluster nodes, stored as a bit mask. Node IDs range from 1 to NODE_SET_MAX.
 * To iterate over a set:
 *
 *     for (uint32_t node = 0; (node = node_set_next(set, node));)
 */
#ifndef CAIRN_STORAGE_TABLET_NODE_SET_H
#define CAIRN_STORAGE_TABLET_NODE_SET_H

#include <stdbool.h>
#include <stdint.h>

enum { NODE_SET_MAX = 64 };

typedef uint64_t node_set;

/* Returns the set that contains only `node`, or the empty set if `node` is not a valid ID. */
static inline node_set node_set_of(uint32_t node)
{
    return node >= 1 && node <= NODE_SET_MAX ? UINT64_C(1) << (node - 1) : 0;
}

/* Returns the set of the nodes 1 to `last`. */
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

/* Returns the lowest ID in the set that is greater than `after`, or 0 if there is none. */
static inline uint32_t node_set_next(node_set set, uint32_t after)
{
    return (uint32_t)__builtin_ffsll((long long)(set & ~node_set_upto(after)));
}

/* Returns the next ID in the set after `after`, wrapping around from the highest to the lowest.
 * Returns 0 if the set is empty. */
static inline uint32_t node_set_next_round(node_set set, uint32_t after)
{
    uint32_t next = node_set_next(set, after);
    return next ? next : node_set_next(set, 0);
}

/* Returns whether `some` contains more than half of the nodes in `all`. */
static inline bool node_set_is_majority(node_set some, node_set all)
{
    return 2 * node_set_count(some & all) > node_set_count(all);
}

#endif
