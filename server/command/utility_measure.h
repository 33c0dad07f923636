/* utility_measure.h: records utility commands in the statement statistics and progress views. */
#ifndef CAIRN_SERVER_COMMAND_UTILITY_MEASURE_H
#define CAIRN_SERVER_COMMAND_UTILITY_MEASURE_H

#include "server/query/portal/portal.h"

typedef int utility_fn(struct task *task, struct utility_run *u, struct err *err);

/* Runs the command with `execute` and returns its result. */
int utility_measure(struct task *task, struct utility_run *u, utility_fn *execute,
                    struct err *err) MUST_CHECK;

#endif
