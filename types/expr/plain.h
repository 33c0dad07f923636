/* plain.h: a fast path for trivial programs, whose only output is one of their inputs. Most
 * programs in a short statement are trivial, and creating an execution state for each would cost
 * more than processing the rows. */
#ifndef CAIRN_TYPES_EXPR_PLAIN_H
#define CAIRN_TYPES_EXPR_PLAIN_H

#include "types/expr/expr.h"

struct expr_plain {
    uint8_t op; /* EXPR_COLUMN, EXPR_PARAM or EXPR_OUTER, or 0 if the program is not trivial. */
    /* The column or parameter number, as in the expression node. It is not range-checked. */
    uint32_t index;
    uint32_t type;
};

/* Returns the input that a trivial program passes through. The result's `op` is 0 if the program is
 * not trivial. */
struct expr_plain expr_program_plain(const void *program, size_t len);
/* Returns the output of a trivial EXPR_COLUMN program for batch `in`, which must have that column.
 */
struct vec expr_plain_column(struct expr_plain plain, struct batch *in);

#endif
