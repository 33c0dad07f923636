/* invalid_row.h: finds the rows that another locale, library or release has made invalid. */
#ifndef CAIRN_SERVER_SCHEMA_ROWS_INVALID_ROW_H
#define CAIRN_SERVER_SCHEMA_ROWS_INVALID_ROW_H

#include "server/schema/common/ddl_domain_value.h"

/* Returns whether the table's expressions, domains or partition keys may depend on ICU. It does not
 * look into the routines that they call. */
bool invalid_row_depends_on_icu(struct ddl *d, const struct cat_object *table);

struct row_condition {
    enum : uint8_t {
        ROW_ALL, /* The valid checks, generated columns, bounds and domains of texts. */
        ROW_CHECK,
        ROW_DOMAIN, /* One rule of a column's domain. */
        ROW_GENERATED,
        ROW_BOUNDS,
    } kind;
    const struct cat_constraint *check;
    const struct cat_column *column;
    struct domain_rule rule;
};

/* Sets *is_found if a row contradicts the condition. The expressions run as the table's owner. */
MUST_CHECK int invalid_row_find(struct ddl *d, const struct cat_object *table,
                                struct row_condition condition, bool *is_found, struct err *err);

#endif
