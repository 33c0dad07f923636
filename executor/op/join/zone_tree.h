/* zone_tree.h: finds the next interval of a sequence that overlaps a given one.
 *
 * A zone has the least start and the greatest end of a stretch of intervals. Level 0 has the
 * intervals themselves, and a zone of each further level covers ZONE_FAN_OUT zones of the level
 * below. A search takes logarithmic time if the intervals are sorted by their start, or if it
 * restricts only the starts or only the ends.
 *
 * Zones only shrink after zone_tree_finish, and each stays a superset of the intervals below it.
 * Cores may therefore search a tree and remove intervals from it at the same time.
 */
#ifndef CAIRN_EXECUTOR_OP_JOIN_ZONE_TREE_H
#define CAIRN_EXECUTOR_OP_JOIN_ZONE_TREE_H

#include <stdatomic.h>

#include "base/arena.h"

enum { ZONE_FAN_OUT_BITS = 2, ZONE_FAN_OUT = 1 << ZONE_FAN_OUT_BITS, ZONE_LEVELS_MAX = 16 };

struct zone_bounds {
    _Atomic int64_t start, end;
};

struct zone_tree {
    uint32_t level_count;
    uint32_t counts[ZONE_LEVELS_MAX];
    struct zone_bounds *levels[ZONE_LEVELS_MAX];
};

/* Allocates a tree of 1 to 2^30 intervals. The caller sets them all and then finishes the tree. */
void zone_tree_init(struct zone_tree *tree, uint32_t count, struct arena *arena);
void zone_tree_set(const struct zone_tree *tree, uint32_t position, int64_t start, int64_t end);
void zone_tree_finish(const struct zone_tree *tree);

/* Returns the first position in [from, to) whose interval starts at or before `start_max` and ends
 * at or after `end_min`. Returns `to` if there is none. */
uint32_t zone_tree_find(const struct zone_tree *tree, uint32_t from, uint32_t to, int64_t start_max,
                        int64_t end_min);
/* Replaces an interval by one that only a search without any restriction finds. */
void zone_tree_remove(const struct zone_tree *tree, uint32_t position);

#endif
