/* restore_call.h: serves the requests of a restore within CALL cairn_backup(). */
#ifndef CAIRN_SERVER_BACKUP_RESTORE_CALL_H
#define CAIRN_SERVER_BACKUP_RESTORE_CALL_H

#include "server/session/session.h"

struct restore_call;

/* Responses are appended to `answer`. */
struct restore_call *restore_call_create(struct task *task, struct session *s, struct buf *answer);
/* Serves one request, and sets *has_ended if the statement must end after the response. */
int restore_call_serve(struct restore_call *c, uint8_t request, struct buf_reader *in,
                       bool *has_ended, struct err *err) MUST_CHECK;
/* Writes the audit record. `failure` is the statement's error, or NULL. */
void restore_call_destroy(struct restore_call *c, const struct err *failure);

#endif
