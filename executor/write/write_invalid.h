/* write_invalid.h: lets statements update and delete existing rows while an index is invalid, that
 * is, while CREATE INDEX CONCURRENTLY has not completed it. */
#ifndef CAIRN_EXECUTOR_WRITE_WRITE_INVALID_H
#define CAIRN_EXECUTOR_WRITE_WRITE_INVALID_H

#include "executor/write/write_int.h"

/* The build of an index fails on a row for which an expression of the index raises an error. Such a
 * row has no entry, and it must remain possible to update or delete it. This function replaces
 * *pick (NULL: all rows) by a selection without those rows, allocated in `arena`. It does nothing
 * for a valid index, and fails only with errors that are not caused by the values of a row. */
int target_pick_indexable(struct target *t, uint32_t index, struct batch *old, const bool **pick,
                          struct arena *arena, struct err *err) MUST_CHECK;

#endif
