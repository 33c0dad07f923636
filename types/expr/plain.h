/* plain.h: programs that compute nothing: their only output is one of their inputs. Most of a short
 * statement's are such, and making an execution for each would cost more than its rows do. */
#ifndef CAIRN_TYPES_EXPR_PLAIN_H
#define CAIRN_TYPES_EXPR_PLAIN_H

#include "types/expr/expr.h"

struct expr_plain {
    uint8_t op;     /* EXPR_COLUMN, EXPR_PARAM or EXPR_OUTER; 0: the program is none such */
    uint32_t index; /* as in that node; not checked */
    uint32_t type;
};

struct expr_plain expr_program_plain(const void *program, size_t len);
/* What such a program gives for a column that `in` has. */
struct vec expr_plain_column(struct expr_plain plain, struct batch *in);

#endif
