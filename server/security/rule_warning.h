/* rule_warning.h: warns about login rules that are valid but probably do not do what was meant.
 *
 * They cannot be refused. Stored rules may have these forms, and rules and maps are set one after
 * the other in either order.
 */
#ifndef CAIRN_SERVER_SECURITY_RULE_WARNING_H
#define CAIRN_SERVER_SECURITY_RULE_WARNING_H

struct session;

/* Sends the session a WARNING for each finding in the texts of login_rules and login_maps. */
void rule_warning_send(struct session *s, const char *rules_text, const char *maps_text);

#endif
