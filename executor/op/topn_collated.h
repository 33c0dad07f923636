/* topn_collated.h: drops rows below a top-N sort by an ICU collation, before their sort keys are
 * built. A heap holds the N best texts so far, and a row that sorts after all of them is dropped.
 */
#ifndef CAIRN_EXECUTOR_OP_TOPN_COLLATED_H
#define CAIRN_EXECUTOR_OP_TOPN_COLLATED_H

#include "executor/exec_int.h"

struct topn_collated;

struct topn_collated_spec {
    struct bytes_view rules;
    uint32_t column; /* The column with the text. */
    uint64_t keep;
    bool is_descending;
};

/* Returns NULL if too many rows are to be kept, or none. */
struct topn_collated *topn_collated_create(const struct topn_collated_spec *spec,
                                           struct mem_account *account);
void topn_collated_destroy(struct topn_collated *top); /* Does nothing for NULL. */
/* Narrows the selection of `b` to the rows that may be among the first N. */
MUST_CHECK int topn_collated_apply(struct topn_collated *top, struct batch *b, struct err *err);

/* Tells the input of a sort how many rows are needed, where 0 means all. This has an effect only
 * on a PROJECT (row_ops.c) that makes the sort's first key from a column and is otherwise pure. */
void project_expect_top_rows(struct op *op, const struct plan_sort_key *key, uint64_t keep);

#endif
