/* standby_call.h: serves the requests of base/encoding/standby_wire.h within CALL cairn_backup().
 * After an error, the caller must end the statement and destroy the call. */
#ifndef CAIRN_SERVER_BACKUP_STANDBY_CALL_H
#define CAIRN_SERVER_BACKUP_STANDBY_CALL_H

#include "server/session/session.h"

struct standby_call;

bool standby_call_serves(uint8_t request);
/* The responses are appended to `answer`. */
struct standby_call *standby_call_create(struct task *task, struct session *s, struct buf *answer);
int standby_call_serve(struct standby_call *c, uint8_t request, struct buf_reader *in,
                       struct err *err) MUST_CHECK;
/* Returns whether a step has begun and is not committed. It accepts NULL. */
bool standby_call_is_in_step(const struct standby_call *c);
void standby_call_destroy(struct standby_call *c); /* Accepts NULL. */

#endif
