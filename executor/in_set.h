/* in_set.h: the rows of an uncorrelated subquery, for `x IN (subquery)` within an expression.
 *
 * The rows are kept in a hash table while memory lasts, and further ones in a sorted_set.h. Keys
 * are in canonical form (keys_canon), dense and flat. exec_int.h declares in_set_close.
 */
#ifndef CAIRN_EXECUTOR_IN_SET_H
#define CAIRN_EXECUTOR_IN_SET_H

#include "executor/exec_int.h"

enum in_result { IN_FALSE, IN_TRUE, IN_NULL };

struct in_set *in_set_create(struct exec *x);
/* Adds the rows of a batch of keys. The batch's selection is changed. */
MUST_CHECK int in_set_add(struct in_set *set, struct batch *keys, struct err *err);
/* Ends the additions, and adds the size of the set's temporary files to *spilled_bytes. */
MUST_CHECK int in_set_finish(struct in_set *set, uint64_t *spilled_bytes, struct err *err);
/* Sets an enum in_result for each row of a batch of keys. An empty set gives IN_FALSE even for
 * nulls. The batch's selection is changed. */
MUST_CHECK int in_set_test(struct in_set *set, struct batch *keys, uint8_t *results,
                           struct err *err);

#endif
