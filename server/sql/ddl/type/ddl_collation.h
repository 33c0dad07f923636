/* ddl_collation.h: CREATE and ALTER COLLATION, and what collations mean for tables and indexes. */
#ifndef CAIRN_SERVER_SQL_DDL_TYPE_DDL_COLLATION_H
#define CAIRN_SERVER_SQL_DDL_TYPE_DDL_COLLATION_H

#include "planner/catalog/collation.h"
#include "server/sql/ddl/common/ddl_class.h"

int ddl_define_collation(struct ddl *d, const struct ast_define_stmt *stmt,
                         struct err *err) MUST_CHECK;
/* ---- for all statements with a list of attributes ---- */

/* The values of the attributes called names[i], NULL where one is left out. 42601 for one that is
 * there twice, or unknown to `what` ("collation"). */
int ddl_read_attributes(struct ddl *d, const struct ast_list *list, const char *what,
                        const char *const *names, uint32_t n, const struct ast_def_elem **out,
                        struct err *err) MUST_CHECK;
/* A value as a name and its schema, which may be NULL. Without a value "true". */
const char *ddl_attribute_text(struct ddl *d, const struct ast_def_elem *e, const char **schema);
/* Of the attribute `name`. */
int ddl_read_truth(const char *name, const char *text, bool *out, struct err *err) MUST_CHECK;

#endif
