/* rule_options.h: parses and checks the options of a login rule, which rule_option.def lists. */
#ifndef CAIRN_SERVER_SECURITY_AUTH_RULE_OPTIONS_H
#define CAIRN_SERVER_SECURITY_AUTH_RULE_OPTIONS_H

#include "server/security/auth/hba.h"

/* Reads the remaining fields of the line as options of a rule whose method is set. The last value
 * of a repeated option counts. Fails like rule_line_refuse. */
MUST_CHECK int rule_options_take(struct rule_line *l, struct rule *rule, struct err *err);
const char *rule_option_name(enum rule_option option);

#endif
