/* scan.h: SCAN, for the operators above it that know more than the plan did. */
#ifndef CAIRN_EXECUTOR_OP_SCAN_H
#define CAIRN_EXECUTOR_OP_SCAN_H

#include "executor/key_filter.h"

/* Rows whose column fails the filter may be left out. Before the first row is asked for; the filter
 * is not looked at after the next rewind. */
void scan_add_filter(struct op *op, uint32_t column, const struct key_filter *filter);

#endif
