/* setting_restore.h: returns a session to earlier settings, at the end of a transaction or a
 * savepoint and for RESET ALL. */
#ifndef CAIRN_SERVER_SESSION_SETTING_RESTORE_H
#define CAIRN_SERVER_SESSION_SETTING_RESTORE_H

struct session;
struct session_settings;

/* Makes `in_force` the current settings, and `kept` those that outlast the transaction. As in
 * PostgreSQL, a custom setting that they lack stays defined, with an empty value. The caller keeps
 * its references. */
void session_settings_restore(struct session *s, struct session_settings *in_force,
                              struct session_settings *kept);

#endif
