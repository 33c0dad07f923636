/* ddl_domain_value.h: the query that finds the values of a column that violate their domain. */
#ifndef CAIRN_SERVER_SCHEMA_COMMON_DDL_DOMAIN_VALUE_H
#define CAIRN_SERVER_SCHEMA_COMMON_DDL_DOMAIN_VALUE_H

#include "server/schema/common/ddl_int.h"

struct domain_rule {
    const struct cat_object *domain;
    const char *check; /* The stored check expression, or NULL for NOT NULL. */
    const char *name;
};

/* Sets *out to valid check `number` of the domains on which a column is built, counting from 0.
 * Returns false if there are fewer. */
bool ddl_domain_value_rule(const struct ddl *d, const struct cat_column *column, uint32_t number,
                           struct domain_rule *out);
/* Sets *sql to a SELECT with one row for each value of the column that violates the rule. The
 * column's type must be the domain, or be built on it by domains and arrays. The query reads
 * `table`, or the row of an enclosing query if that is NULL. */
MUST_CHECK int ddl_domain_value_query(struct ddl *d, struct domain_rule rule,
                                      const struct cat_object *table,
                                      const struct cat_column *column, const char **sql,
                                      struct err *err);

#endif
