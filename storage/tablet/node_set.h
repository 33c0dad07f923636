/* node_set.h: a set of cluster nodes, stored as a bit map and passed by value. Node IDs range from
 * 1 to NODE_SET_MAX. A set that is all zero is empty. To iterate over a set:
 *
 *     for (uint32_t node = 0; (node = node_set_next(set, node));)
 */
#ifndef CAIRN_STORAGE_TABLET_NODE_SET_H
#define CAIRN_STORAGE_TABLET_NODE_SET_H

#include <stdatomic.h>
#include <stdint.h>

struct buf;
struct buf_reader;

enum {
    /* This is enough for 256 nodes and for 64 replacements at the same time. */
    NODE_SET_MAX = 320,
    /* The highest node ID in the formats that hold a set as a 64-bit mask. */
    NODE_MASK_MAX = 64,
    NODE_SET_WORDS = NODE_SET_MAX / 64,
};

struct node_set {
    uint64_t words[NODE_SET_WORDS];
};

#define NODE_SET_EMPTY ((struct node_set){{0}})

static inline bool node_id_is_valid(uint32_t node)
{
    return node >= 1 && node <= NODE_SET_MAX;
}

/* The functions that take a node ignore one that is not a valid ID, such as 0. */
static inline bool node_set_has(struct node_set set, uint32_t node)
{
    return node_id_is_valid(node) && (set.words[(node - 1) / 64] >> (node - 1) % 64 & 1);
}

void node_set_add(struct node_set *set, uint32_t node);
void node_set_remove(struct node_set *set, uint32_t node);
struct node_set node_set_with(struct node_set set, uint32_t node);
struct node_set node_set_without(struct node_set set, uint32_t node);
/* Returns the set that contains only `node`. */
struct node_set node_set_of(uint32_t node);
/* Returns the set of the nodes 1 to `last`. */
struct node_set node_set_upto(uint32_t last);

struct node_set node_set_union(struct node_set a, struct node_set b);
struct node_set node_set_intersect(struct node_set a, struct node_set b);
/* Returns the nodes of `a` that are not in `b`. */
struct node_set node_set_minus(struct node_set a, struct node_set b);
/* Returns the nodes that are in exactly one of the sets. */
struct node_set node_set_toggle(struct node_set a, struct node_set b);

bool node_set_is_empty(struct node_set set);
bool node_set_equal(struct node_set a, struct node_set b);
bool node_set_overlaps(struct node_set a, struct node_set b);
bool node_set_is_subset(struct node_set some, struct node_set all);
/* Returns whether `some` contains more than half of the nodes in `all`. */
bool node_set_is_majority(struct node_set some, struct node_set all);
uint32_t node_set_count(struct node_set set);

/* Returns the lowest ID in the set that is greater than `after`, or 0 if there is none. */
uint32_t node_set_next(struct node_set set, uint32_t after);
/* Returns the next ID in the set after `after`, wrapping around from the highest to the lowest.
 * Returns 0 if the set is empty. */
uint32_t node_set_next_round(struct node_set set, uint32_t after);

/* Converts from and to a mask in which bit 0 stands for node 1. A set can be converted only if it
 * has no node above NODE_MASK_MAX. */
struct node_set node_set_from_mask(uint64_t mask);
/* Encodes any set as varints: the number of nodes, and then their IDs in ascending order. Any other
 * input marks the reader as bad. */
void node_set_put(struct buf *out, struct node_set set);
struct node_set node_set_take(struct buf_reader *in);

/* A set that any thread can read and replace as a whole. It is a sequence lock, so a reader writes
 * nothing. */
struct shared_node_set {
    _Atomic uint64_t sequence; /* Odd while the set is being replaced. */
    _Atomic uint64_t words[NODE_SET_WORDS];
};

struct node_set node_set_load(const struct shared_node_set *shared);
void node_set_store(struct shared_node_set *shared, struct node_set set);

#endif
