/* restore_locale.h: adapts a table that is restored into a database with another locale. */
#ifndef CAIRN_SERVER_SQL_DDL_RESTORE_RESTORE_LOCALE_H
#define CAIRN_SERVER_SQL_DDL_RESTORE_RESTORE_LOCALE_H

#include "server/sql/ddl/restore/restore_plan.h"

/* Gives the index keys of a planned table the order of the new locale. */
void restore_locale_adapt_keys(struct restore_plan *p, struct cat_object *table);
/* Returns true if the restore puts tables into a database with another locale. */
bool restore_locale_differs(const struct restore_plan *p);

#endif
