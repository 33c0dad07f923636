/* restore_table.h: plans the restore of a set of tables with their partitions, or of a schema.
 *
 * A complete table keeps every part whose dependencies exist. Under its old name, it also gets back
 * the views and foreign keys that were dropped with it. A bare table refers to no other table.
 * Each part that is left out gets a note.
 */
#ifndef CAIRN_SERVER_BACKUP_RESTORE_RESTORE_TABLE_H
#define CAIRN_SERVER_BACKUP_RESTORE_RESTORE_TABLE_H

#include "server/backup/restore/restore_plan.h"

/* Fails if a table's name is taken, or if its columns or indexes need an object that cannot be
 * provided (restore_uses.h). */
int restore_table_plan(struct restore_plan *p, struct err *err) MUST_CHECK;

#endif
