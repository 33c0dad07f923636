/* convert.h: writes and removes the rows of the new table of an online rewrite.
 *
 * The writes are ordinary ones, through all indexes. They fire no trigger and check no foreign key.
 */
#ifndef CAIRN_EXECUTOR_WRITE_CONVERT_H
#define CAIRN_EXECUTOR_WRITE_CONVERT_H

#include "executor/exec.h"

enum convert_action {
    CONVERT_INSERT, /* Converts, checks and inserts rows of the old table. */
    CONVERT_LOCATE, /* Only computes the new keys of rows of the old table. */
    CONVERT_REMOVE, /* Removes rows of the new table. */
};

/* Performs `action` on the full rows `take_rows`, with a plan from plan_conversion. Unless `keys`
 * is NULL, it receives the new key of each row in order, as sized bytes. A violated constraint is
 * reported as ALTER TABLE does. An exclusion constraint needs the caller to be the only writer. */
MUST_CHECK int exec_convert(struct exec_plan *plan, const struct exec_env *env,
                            enum convert_action action, struct batch *take_rows, struct buf *keys,
                            struct err *err);

#endif
