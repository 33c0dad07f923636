/* nearest_search.h: finds the entries of an index of shapes in the order of their distance from a
 * box (types/index/grid.h).
 *
 * One queue holds the cells that are still unread, and another the entries that were read. Each is
 * ordered by the gap to the box. A round reads the nearest cells with one scan of all shards, after
 * dividing those that are wider than `step`. The step starts from the spacing of the entries near
 * the box. It grows after a round with few entries. A round with too many is given up. Near the
 * box, the step then shrinks. Farther away, the fullest cell is divided and its parts are read one
 * at a time, so a search far from dense data reads only its nearest edge.
 *
 * Invariant: every row that nearest_search_take has not returned is at least nearest_search_floor
 * away.
 */
#ifndef CAIRN_EXECUTOR_NEAREST_SEARCH_H
#define CAIRN_EXECUTOR_NEAREST_SEARCH_H

#include "base/hashmap.h"
#include "base/heap.h"
#include "executor/key_stream.h"
#include "types/index/grid.h"

struct nearest_search {
    struct item_source source; /* The arena of its streams holds the cells and entries. */
    const struct grid_space *space;
    struct datum shape;
    struct grid_box box;
    struct heap cells, entries;
    struct hashmap taken; /* A row can have several entries. */
    double step, entries_max;
    uint32_t empty_rounds;
    uint64_t work; /* The number of entries read, plus the equivalent of the scans and spans. */
};

/* Starts a search around a finite result of grid_widen, for about `wanted` rows. The caller sets
 * `source`, `space` and `shape`, and zeroes the rest. */
MUST_CHECK int nearest_search_start(struct nearest_search *search, const struct grid_box *box,
                                    uint32_t wanted, struct err *err);
void nearest_search_done(struct nearest_search *search);
/* Returns infinity if no row is left. */
double nearest_search_floor(const struct nearest_search *search);
/* Returns the table's key of the row with the nearest entry. Returns NULL if no row is left, or if
 * the caller must first call nearest_search_read. */
const struct bytes_view *nearest_search_take(struct nearest_search *search);
/* Runs one round. There must be unread cells. */
MUST_CHECK int nearest_search_read(struct nearest_search *search, struct err *err);

#endif
