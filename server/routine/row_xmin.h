/* row_xmin.h: tells statements and triggers which rows their transaction has written. */
#ifndef CAIRN_SERVER_ROUTINE_ROW_XMIN_H
#define CAIRN_SERVER_ROUTINE_ROW_XMIN_H

#include "executor/trigger_host.h"
#include "server/routine/frame_int.h"

/* The kernel of FN_IS_OWN_ROW. It asks storage once for each run of rows of one table. */
int row_xmin_test_rows(struct func_call *call, struct err *err) MUST_CHECK;
/* Sets NEW.xmin and OLD.xmin for a trigger of the given type, after NEW and OLD have been set. The
 * value is 0 for a row that is not stored. In a table without stamps, it is the transaction's ID
 * for its own row, and the digest for a committed row. */
int row_xmin_set_fields(struct frame *f, const struct cat_object *table, uint32_t type,
                        const struct trigger_call *call, struct err *err) MUST_CHECK;

#endif
