/* filter_input.h: the rows that a filter has received but not yet tested.
 *
 * A condition that can fail or have an effect is tested only until the requested rows are found.
 * A cursor may request them one by one, so the untested rows must not be copied each time. */
#ifndef CAIRN_EXECUTOR_OP_FILTER_INPUT_H
#define CAIRN_EXECUTOR_OP_FILTER_INPUT_H

#include "executor/exec_int.h"

struct filter_input {
    struct batch *next;  /* The rows to test next, or NULL. The operator stores a new batch here. */
    struct batch *rest;  /* The rows after those, or NULL. */
    uint32_t piece_rows; /* The number of rows to move from `rest` to `next` at a time. */
};

static inline bool filter_input_is_empty(const struct filter_input *input)
{
    return !input->next && !input->rest;
}

/* Tests some rows of an input that is not empty, and returns those that pass, which may be none.
 * An error in `err` is deferred with op_fail_later. */
struct batch *filter_input_test(struct op *op, struct program *condition,
                                struct filter_input *input, uint32_t rows_max, struct err *err);
void filter_input_clear(struct filter_input *input);

#endif
