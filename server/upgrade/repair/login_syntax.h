/* login_syntax.h: rewrites the login rules of cluster version 13 and earlier, in which no space had
 * to follow a closing quote. */
#ifndef CAIRN_SERVER_UPGRADE_REPAIR_LOGIN_SYNTAX_H
#define CAIRN_SERVER_UPGRADE_REPAIR_LOGIN_SYNTAX_H

#include "planner/catalog/catalog.h"

/* Rewrites such rules in the cluster's settings, which must be the caller's own copy. Returns
 * whether it has changed them. */
bool login_syntax_repair(struct cat_object *cluster);

#endif
