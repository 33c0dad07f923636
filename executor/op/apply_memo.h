/* apply_memo.h: the rows that an APPLY's inner plan gave for outer values that may come again.
 *
 * Only rows that were read to their end are known. It stops learning at a share of the statement's
 * memory, and stops looking when hardly any values have come again.
 */
#ifndef CAIRN_EXECUTOR_OP_APPLY_MEMO_H
#define CAIRN_EXECUTOR_OP_APPLY_MEMO_H

#include "executor/exec_int.h"
#include "executor/rows/row_store.h"

struct memo_rows {
    uint32_t first, n;
    bool is_whole;
};

struct apply_memo {
    struct arena arena;
    struct row_table values;
    struct memo_rows *answers; /* by entry of values */
    uint32_t cap;
    struct row_store rows;
    uint64_t n_asked, n_known;
    /* Of the outer row at hand. */
    struct memo_rows *learning; /* NULL: its rows are not kept */
    struct memo_rows rest;      /* is_whole: they are known, and these still to be given */
};

void apply_memo_init(struct apply_memo *m, uint32_t n_cols, struct mem_account *account);
/* Empty again; also its end. */
void apply_memo_clear(struct apply_memo *m);
/* Turns to another outer row. False: the inner plan must be started for it. */
bool apply_memo_begin(struct apply_memo *m, const struct datum *values, uint32_t n,
                      struct arena *scratch);
/* op_next, or what it gave before. */
int apply_memo_next(struct apply_memo *m, struct op *inner, uint32_t rows_max, struct batch **out,
                    struct err *err) MUST_CHECK;

#endif
