/* start_settings.h: applies the settings with which a session starts.
 *
 * In increasing order of precedence, they are those of the database, of the role, of the role in
 * this database, of a tool's session (base/config/tool_session.h), and the client's options.
 */
#ifndef CAIRN_SERVER_SESSION_START_SETTINGS_H
#define CAIRN_SERVER_SESSION_START_SETTINGS_H

#include "server/session/session.h"

/* `options` has `count` entries, which are alternating names and values. Fails if an option is
 * invalid or if the role may not set it. */
MUST_CHECK int start_settings_apply(struct session *s, const char *const *options, uint32_t count,
                                    struct err *err);

#endif
