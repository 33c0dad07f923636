/* restore_access.h: finds the ways in which a restore of less than a cluster would give a role more
 * access than it had, and notes each as a loss (restore_plan.h). */
#ifndef CAIRN_SERVER_BACKUP_RESTORE_RESTORE_ACCESS_H
#define CAIRN_SERVER_BACKUP_RESTORE_RESTORE_ACCESS_H

#include "server/backup/restore/restore_plan.h"

/* Checks the existing role `here`, which gets the privileges of the backup's role `saved`. */
void restore_access_check_role(struct restore_plan *p, const struct cat_object *saved,
                               const struct cat_object *here);
/* Checks the policies, schemas and login rules, once the plan has its objects and roles. */
void restore_access_check(struct restore_plan *p);

#endif
