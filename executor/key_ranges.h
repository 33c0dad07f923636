/* key_ranges.h: look-ups of integer keys that lie close together, as ranges.
 *
 * The rows of an hour have neighbouring ids. Finding one row by its key costs as much as passing
 * over dozens, so each run of near keys is read as one span and the rows between are dropped.
 */
#ifndef CAIRN_EXECUTOR_KEY_RANGES_H
#define CAIRN_EXECUTOR_KEY_RANGES_H

#include "storage/kv.h"

struct near_keys {
    struct kv_scan_spec spec; /* what to ask instead */
    struct near_run *runs;    /* by its spans */
    uint32_t key_column;      /* among the spec's */
    uint32_t n_columns;       /* that were asked for */
    bool with_span;           /* likewise */
    uint64_t flip;            /* a value's bits to those of its key */
};

/* points: without locks, and not under SERIALIZABLE: the rows between would count as read.
 * False: they are better asked for as they are. */
bool near_keys_init(struct near_keys *near, const struct kv_scan_spec *points, struct arena *arena);
/* Makes an answer to near->spec one to the points. */
void near_keys_pick(const struct near_keys *near, struct batch *b);

#endif
