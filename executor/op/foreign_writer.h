/* foreign_writer.h: INSERT, UPDATE and DELETE on a foreign table (plan_foreign_write.h). */
#ifndef CAIRN_EXECUTOR_OP_FOREIGN_WRITER_H
#define CAIRN_EXECUTOR_OP_FOREIGN_WRITER_H

#include "executor/exec_int.h"

int foreign_writer_open(struct exec *x, const struct plan_fire *plan, struct op **out,
                        struct err *err) MUST_CHECK;

#endif
