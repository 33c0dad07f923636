/* scan.h: SCAN, for the operators above it that know more than the plan did. */
#ifndef CAIRN_EXECUTOR_OP_SCAN_H
#define CAIRN_EXECUTOR_OP_SCAN_H

#include "executor/key_filter.h"
#include "storage/kv.h"

/* Rows whose column fails the filter may be left out. Before the first row is asked for; the filter
 * is not looked at after the next rewind. */
void scan_add_filter(struct op *op, uint32_t column, const struct key_filter *filter);

/* For who reads in its place, with spans of his own. What it would ask of storage, but those; it
 * holds until the next call. is_empty: no row can pass. */
int scan_make_spec(struct op *op, struct kv_scan_spec *out, bool *is_empty,
                   struct err *err) MUST_CHECK;
/* Its only span, for the outer values as they are. */
int scan_make_span(struct op *op, struct arena *arena, struct kv_span *out, bool *is_empty,
                   struct err *err) MUST_CHECK;
/* Counts that reading as its own. */
void scan_count(struct op *op, const struct kv_scan *scan);

#endif
