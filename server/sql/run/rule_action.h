/* rule_action.h: running one of the statements that rules have made of a statement. */
#ifndef CAIRN_SERVER_SQL_RUN_RULE_ACTION_H
#define CAIRN_SERVER_SQL_RUN_RULE_ACTION_H

#include "executor/trigger_host.h"

/* trigger_host.run_step. The statement around it holds the locks of all that the plan uses, and is
 * the one that is run again. */
int statement_run_step(void *session, struct task *task, struct step_call *call,
                       struct err *err) MUST_CHECK;

#endif
