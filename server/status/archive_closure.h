/* archive_closure.h: tells the standbys of an archive that the primary stops reading its markers.
 *
 * A standby takes an archive without new files for that of a lost primary. A schedule that archives
 * for standbys therefore ends only after a *closure* has been written (standby.md, SB12).
 */
#ifndef CAIRN_SERVER_STATUS_ARCHIVE_CLOSURE_H
#define CAIRN_SERVER_STATUS_ARCHIVE_CLOSURE_H

#include "server/session/session.h"

/* Must precede a change of backup_schedule to `next`, which is NULL for a removal. It fails with
 * object_not_in_prerequisite_state (55000) if a standby is being promoted. It also fails if the
 * archive does not answer, unless the session has STANDBY_ACCEPT_LOSS_SETTING. */
int archive_closure_write(struct task *task, struct session *s, const char *next,
                          struct err *err) MUST_CHECK;

#endif
