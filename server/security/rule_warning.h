/* rule_warning.h: finds login rules that are valid but probably do not do what was meant.
 *
 * A rule that could admit the wrong clients is refused when it is set, although stored rules may
 * have such a form. The other findings are warnings, because rules and maps are set one after the
 * other in either order.
 */
#ifndef CAIRN_SERVER_SECURITY_RULE_WARNING_H
#define CAIRN_SERVER_SECURITY_RULE_WARNING_H

#include "base/err.h"

struct session;

/* Fails with feature_not_supported (0A000) if a rule has a word that only PostgreSQL interprets,
 * and with invalid_parameter_value (22023) if it would send passwords in clear by default. */
int rule_warning_refuse(const char *rules_text, struct err *err) MUST_CHECK;
/* Sends the session a WARNING for each finding in the texts of login_rules and login_maps. */
void rule_warning_send(struct session *s, const char *rules_text, const char *maps_text);

#endif
