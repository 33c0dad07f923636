/* restore_foreign.h: the foreign keys between restored tables and existing ones.
 *
 * The two sides are from different points in time, so their rows need not match. Such a key is
 * created as NOT VALID, and is validated in a later transaction that blocks no writer.
 */
#ifndef CAIRN_SERVER_BACKUP_RESTORE_RESTORE_FOREIGN_H
#define CAIRN_SERVER_BACKUP_RESTORE_RESTORE_FOREIGN_H

#include "server/backup/restore/restore_plan.h"

/* Adds the foreign key `key` of `child` to the plan, or notes why it is left out. Both belong to
 * the backup, and exactly one of the key's two tables is in the plan. */
void restore_foreign_plan(struct restore_plan *p, const struct cat_object *child,
                          const struct cat_constraint *key);
/* Creates the planned keys after the tables have been stored. For each key that was valid in the
 * backup, it appends the OIDs of the table and of the key to `unchecked`, as a u32 each. */
int restore_foreign_create(struct restore_plan *p, struct buf *unchecked,
                           struct err *err) MUST_CHECK;
/* Checks the rows of a key, if it still exists, and marks it as valid. */
int restore_foreign_validate(struct ddl *d, uint32_t table_oid, uint32_t key_oid,
                             struct err *err) MUST_CHECK;

#endif
