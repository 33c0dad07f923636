/* resolved_setting.h: SET and set_config, which resolve a value that names a catalog object. */
#ifndef CAIRN_SERVER_BUILTIN_RESOLVED_SETTING_H
#define CAIRN_SERVER_BUILTIN_RESOLVED_SETTING_H

#include "server/session/session.h"

/* Sets a setting as setting_set does. The value of default_text_search_config is kept with its
 * schema, so that a later search path does not change its meaning. If there is no such
 * configuration, version 18 fails with invalid_parameter_value (22023). Version 15 keeps the name
 * as it was given, as released versions do. */
int resolved_setting_set(struct session *s, const char *name, const char *text, bool local,
                         struct err *err) MUST_CHECK;

#endif
