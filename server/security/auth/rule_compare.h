/* rule_compare.h: compares what two lists of login rules admit. */
#ifndef CAIRN_SERVER_SECURITY_AUTH_RULE_COMPARE_H
#define CAIRN_SERVER_SECURITY_AUTH_RULE_COMPARE_H

#include "server/security/auth/hba.h"

/* The rules under which one role logs in to one database. */
struct database_rules {
    const struct rule *rules;
    const char *maps;          /* The text of the user name maps. */
    struct rule_client client; /* Only its database, role and memberships count. */
};

/* Returns a rule of `copy` that may admit a connection that `original` refuses, or that demands
 * another proof, or NULL if there is none. It errs toward returning a rule, for example if only
 * several networks together cover another. */
const struct rule *rule_compare_find_wider(const struct database_rules *copy,
                                           const struct database_rules *original);

#endif
