/* restore_tablespace.h: chooses the tablespaces of restored tables and databases.
 *
 * A whole cluster gets the backup's tablespaces. A smaller restore creates none, and uses this
 * cluster's tablespaces of the same names. A table that was in its database's tablespace goes to
 * that of its new database.
 */
#ifndef CAIRN_SERVER_BACKUP_RESTORE_RESTORE_TABLESPACE_H
#define CAIRN_SERVER_BACKUP_RESTORE_RESTORE_TABLESPACE_H

#include "server/backup/restore/restore_plan.h"

/* Sets the tablespaces in the planned objects. Fails if one is missing, or if the nodes cannot meet
 * its policy. It changes nothing in the cluster. */
MUST_CHECK int restore_tablespace_plan(struct restore_plan *p, struct err *err);
/* Has the groups of the planned tablespaces created. It can be repeated. */
MUST_CHECK int restore_tablespace_define(struct restore_plan *p, struct err *err);

#endif
