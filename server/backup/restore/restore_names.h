/* restore_names.h: chooses the schemas and names of restored tables and of what comes with them.
 *
 * A table that was asked for gets exactly its name. Any other object gets a number after a name
 * that is taken. Missing schemas join the plan.
 */
#ifndef CAIRN_SERVER_BACKUP_RESTORE_RESTORE_NAMES_H
#define CAIRN_SERVER_BACKUP_RESTORE_RESTORE_NAMES_H

#include "server/backup/restore/restore_plan.h"

/* Fails with duplicate_table (42P07) if the name of a table is taken. */
int restore_names_choose(struct restore_plan *p, struct err *err) MUST_CHECK;

#endif
