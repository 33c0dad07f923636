/* span_array.h: turns the key spans of a long IN list into one span over an array.
 *
 * An IN list stays a list while the statement is planned, so that estimates, partition pruning,
 * partial indexes and EXPLAIN see its items. Only the emitted plan has the array, which saves
 * compiling, storing and opening a program for each item.
 */
#ifndef CAIRN_PLANNER_OPT_EMIT_SPAN_ARRAY_H
#define CAIRN_PLANNER_OPT_EMIT_SPAN_ARRAY_H

#include "planner/opt/node/opt.h"

/* Stores in *out a span that reads the same keys as one or more spans of `scan`, starting at number
 * `first`. Returns how many spans it replaces. */
uint32_t span_array_merge(struct planner *p, const struct pnode *scan, uint32_t first,
                          struct pspan *out);

#endif
