/* row_stamp.h: the values of the stamps that a session writes (docs/internals/row-stamps.md).
 *
 * A birth is a time of the node's hybrid clock, in eighths of a microsecond. A node gives no birth
 * twice, and each one is above those that it has given before.
 */
#ifndef CAIRN_SERVER_SESSION_ROW_STAMP_H
#define CAIRN_SERVER_SESSION_ROW_STAMP_H

#include "base/runtime/task.h"

/* These implement exec_env.draw_births and exec_env.get_writer. */
int64_t row_stamp_draw_births(void *session, int64_t wanted, uint32_t count);
int row_stamp_get_writer(struct task *task, void *session, uint32_t *xid,
                         struct err *err) MUST_CHECK;

#endif
