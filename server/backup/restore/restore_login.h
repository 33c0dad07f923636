/* restore_login.h: keeps a restored database from escaping the login rules of its original. */
#ifndef CAIRN_SERVER_BACKUP_RESTORE_RESTORE_LOGIN_H
#define CAIRN_SERVER_BACKUP_RESTORE_RESTORE_LOGIN_H

#include "server/backup/restore/restore_plan.h"

/* Lists the login rules as a loss if those for the new name, in this cluster, may admit a role from
 * other addresses or by other methods. The roles of the plan must have been matched. */
void restore_login_check(struct restore_plan *p);

#endif
