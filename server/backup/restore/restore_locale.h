/* restore_locale.h: adapts a table that is restored into a database with another locale. */
#ifndef CAIRN_SERVER_BACKUP_RESTORE_RESTORE_LOCALE_H
#define CAIRN_SERVER_BACKUP_RESTORE_RESTORE_LOCALE_H

#include "server/backup/restore/restore_plan.h"

/* Gives the index keys of a planned table the order of the new locale. */
void restore_locale_adapt_keys(struct restore_plan *p, struct cat_object *table);
/* Returns true if the restore puts tables into a database with another locale. */
bool restore_locale_differs(const struct restore_plan *p);
/* Appends the new OIDs, as a u32 each, of the tables that may have been written under another ICU
 * library. A backup from before cluster version 14 does not name its library. */
void restore_locale_list_doubtful(const struct restore_plan *p, struct buf *out);
/* Checks such a table after the commit. Fails if its rows or its bounds are invalid under the
 * library of its database. */
MUST_CHECK int restore_locale_verify(struct ddl *d, uint32_t table_oid, struct err *err);

#endif
