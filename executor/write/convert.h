/* convert.h: writes and removes the rows of the new table of a rewrite.
 *
 * The writes go through all indexes. They fire no trigger and check no foreign key.
 */
#ifndef CAIRN_EXECUTOR_WRITE_CONVERT_H
#define CAIRN_EXECUTOR_WRITE_CONVERT_H

#include "executor/exec.h"

enum convert_action {
    CONVERT_INSERT, /* Converts, checks and inserts rows of the old table. */
    CONVERT_LOCATE, /* Only computes the new keys of rows of the old table. */
    CONVERT_REMOVE, /* Removes rows of the new table. */
};

struct convert_request {
    enum convert_action action;
    bool is_bulk;     /* Only this transaction can see the new table (storage/kv_bulk.h). */
    struct buf *keys; /* Unless it is NULL, it receives the new key of each row, as sized bytes. */
    /* These enclose the work on indexes, whose expressions have other privileges than the new
     * values. The second one gets the result of that work, and returns the final result. */
    void (*enter_indexes)(void *arg);
    int (*leave_indexes)(void *arg, int rc, struct err *err);
    void *arg;
};

/* Performs the request on the full rows `take_rows`, with a plan from plan_conversion. A violated
 * constraint is reported as ALTER TABLE does. An exclusion constraint needs the caller to be the
 * only writer. */
MUST_CHECK int exec_convert(struct exec_plan *plan, const struct exec_env *env,
                            struct convert_request request, struct batch *take_rows,
                            struct err *err);

#endif
