/* reserved_name.h: keeps the markers of stored text out of the SQL that users write. */
#ifndef CAIRN_SERVER_SESSION_RESERVED_NAME_H
#define CAIRN_SERVER_SESSION_RESERVED_NAME_H

#include "server/session/session.h"

/* These functions fail with reserved_name (42939) if a name in the text has the form of a marker
 * (types/stored/stored_name.h). The node's own sessions may use markers. */
int reserved_name_check(struct task *task, struct session *s, const char *text, size_t len,
                        struct err *err) MUST_CHECK;
int reserved_name_check_body(struct session *s, const char *body, struct err *err) MUST_CHECK;

#endif
