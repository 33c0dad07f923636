/* session_admission.h: puts a session's statements under admission control
 * (base/runtime/admit_queue.h). */
#ifndef CAIRN_SERVER_SQL_SESSION_ADMISSION_H
#define CAIRN_SERVER_SQL_SESSION_ADMISSION_H

#include "server/sql/session/session.h"

/* Puts the statement that the fiber is running under admission control, which may make it wait for
 * CPU or memory. Does nothing if that has already been done. */
void session_admission_begin(struct task *task, struct session *s);
/* Returns statement_mem_limit in bytes, or the node's memory limit for all statements if that is
 * lower. */
uint64_t session_statement_limit(const struct session *s);

#endif
