/* key_report.h: reports updated and deleted rows to the execution's watch (key_watch.h). */
#ifndef CAIRN_EXECUTOR_WRITE_KEY_REPORT_H
#define CAIRN_EXECUTOR_WRITE_KEY_REPORT_H

#include "executor/write/write_int.h"

/* Reports the selected rows of `old`, if they are watched. `new_rows` is NULL for a delete. */
MUST_CHECK int key_report_rows(struct target *t, const struct batch *old,
                               const struct batch *new_rows, struct err *err);

#endif
