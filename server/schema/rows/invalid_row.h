/* invalid_row.h: finds the rows that another locale, library or release has made invalid. */
#ifndef CAIRN_SERVER_SCHEMA_ROWS_INVALID_ROW_H
#define CAIRN_SERVER_SCHEMA_ROWS_INVALID_ROW_H

#include "server/schema/common/ddl_domain_value.h"

/* Returns whether the table's expressions, domains or partition keys may depend on ICU. It does not
 * look into the routines that they call. */
bool invalid_row_depends_on_icu(struct ddl *d, const struct cat_object *table);
/* Sets *is_found if a row contradicts a valid check, a generated column, the partition bounds or a
 * domain of texts. The expressions run as the table's owner. */
MUST_CHECK int invalid_row_find(struct ddl *d, const struct cat_object *table, bool *is_found,
                                struct err *err);
/* Does the same for the generated columns and the partition bounds. */
MUST_CHECK int invalid_row_find_computed(struct ddl *d, const struct cat_object *table,
                                         bool *is_found, struct err *err);
/* Does the same for one check constraint. */
MUST_CHECK int invalid_row_find_for_check(struct ddl *d, const struct cat_object *table,
                                          const struct cat_constraint *check, bool *is_found,
                                          struct err *err);
/* Does the same for one check of a column's domain. */
MUST_CHECK int invalid_row_find_for_domain(struct ddl *d, const struct cat_object *table,
                                           const struct cat_column *column, struct domain_rule rule,
                                           bool *is_found, struct err *err);

#endif
