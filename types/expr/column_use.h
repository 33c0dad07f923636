/* column_use.h: tells how a compiled filter uses its columns. */
#ifndef CAIRN_TYPES_EXPR_COLUMN_USE_H
#define CAIRN_TYPES_EXPR_COLUMN_USE_H

/* Returns whether a valid program computes a value from a column, as in lower(a) = 'x', instead of
 * only testing columns as they are. */
bool column_use_is_computed(const void *program);

#endif
