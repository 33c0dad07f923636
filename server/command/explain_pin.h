/* explain_pin.h: the EXPLAIN options PIN and UNPIN. Both need a superuser. */
#ifndef CAIRN_SERVER_COMMAND_EXPLAIN_PIN_H
#define CAIRN_SERVER_COMMAND_EXPLAIN_PIN_H

#include "server/query/plan/plan_guard.h"

/* Pins and returns the remembered plan with this ID, or the session's plan if the ID is 0. */
int explain_pin(struct task *task, struct guarded_planning *g, uint64_t plan_id, struct plan *out,
                struct err *err) MUST_CHECK;
/* Removes the pin of the statement with this text. Fails with 42704 if it has none. */
int explain_unpin(struct task *task, struct session *s, const char *text, size_t len,
                  struct err *err) MUST_CHECK;

#endif
