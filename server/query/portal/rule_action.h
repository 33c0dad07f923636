/* rule_action.h: runs one of the statements into which rules (CREATE RULE) have rewritten a
 * statement. */
#ifndef CAIRN_SERVER_QUERY_PORTAL_RULE_ACTION_H
#define CAIRN_SERVER_QUERY_PORTAL_RULE_ACTION_H

#include "executor/trigger_host.h"

/* Runs the plan of one rule action. This is the trigger_host.run_step callback. The enclosing
 * statement holds the locks on everything that the plan uses, and any retry restarts that
 * statement. */
int statement_run_step(void *session, struct task *task, struct step_call *call,
                       struct err *err) MUST_CHECK;

#endif
