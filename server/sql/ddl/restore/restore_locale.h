/* restore_locale.h: checks a table that is restored into a database with another locale.
 *
 * The functions fail with object_not_in_prerequisite_state (55000) if the table would be invalid
 * there. They do nothing if the locales are alike.
 */
#ifndef CAIRN_SERVER_SQL_DDL_RESTORE_RESTORE_LOCALE_H
#define CAIRN_SERVER_SQL_DDL_RESTORE_RESTORE_LOCALE_H

#include "server/sql/ddl/restore/restore_plan.h"

/* Gives the index keys of a planned table the order of the new locale. */
MUST_CHECK int restore_locale_adapt_keys(struct restore_plan *p, struct cat_object *table,
                                         struct err *err);
/* Checks the rows of the stored tables against their CHECK constraints, domains, generation
 * expressions and partition bounds. An error in such an expression is passed on. */
MUST_CHECK int restore_locale_check_rows(struct restore_plan *p, struct err *err);
/* Returns true if the restore puts tables into a database with another locale. */
bool restore_locale_differs(const struct restore_plan *p);

#endif
