/* balance_int.h: what the files that implement balance.h share. */
#ifndef CAIRN_STORAGE_PLACEMENT_BALANCE_INT_H
#define CAIRN_STORAGE_PLACEMENT_BALANCE_INT_H

#include "storage/placement/balance.h"

/* The most bytes that a node should store, as a percentage of the mean. */
enum { BYTES_PERCENT_MAX = 110 };

struct cluster_load {
    const struct balance_view *view;
    struct balance_share of[NODE_SET_MAX + 1];
    bool is_for_ranges; /* The leaderships are only those of the groups with ranges. */
};

/* Returns how much the larger of two amounts shrinks if `moved` goes from one to the other. */
static inline int64_t gain_of(uint64_t giver, uint64_t taker, int64_t moved)
{
    int64_t left = (int64_t)giver - moved;
    int64_t reached = (int64_t)taker + moved;
    return (int64_t)(giver > taker ? giver : taker) - (left > reached ? left : reached);
}

/* Returns the node in `among` with the fewest replicas, breaking ties by fewest bytes. Returns 0 if
 * the set is empty. */
uint32_t balance_find_emptiest(const struct cluster_load *s, struct node_set among);
struct node_set balance_targets(const struct balance_view *view);
/* Returns whether `from` has a replica that `to` lacks, and the zones allow it to move. */
bool balance_may_move(const struct balance_view *view, const struct balance_group *g, uint32_t from,
                      uint32_t to);
bool balance_has_room(const struct balance_view *view, const struct balance_group *g, uint32_t to);
/* Returns whether the group's leader must not be moved merely to even out counts or load. */
bool balance_is_pinned(const struct balance_view *v, const struct balance_group *g);

/* Applies rules 3 and 4, or moves a group to its model. Returns whether it has filled in a step. */
bool balance_replicas(const struct cluster_load *s, struct balance_step *step);

#endif
