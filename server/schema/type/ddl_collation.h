/* ddl_collation.h: reads the attribute lists of CREATE COLLATION and of similar statements. */
#ifndef CAIRN_SERVER_SCHEMA_TYPE_DDL_COLLATION_H
#define CAIRN_SERVER_SCHEMA_TYPE_DDL_COLLATION_H

#include "planner/catalog/collation.h"
#include "server/schema/common/ddl_class.h"

/* Sets out[i] to the attribute called names[i] in `list`, or to NULL if it is absent. Fails with
 * syntax_error (42601) if an attribute is repeated or unknown. `what` names the kind of object in
 * that error, for example "collation". */
int ddl_read_attributes(struct ddl *d, const struct ast_list *list, const char *what,
                        const char *const *names, uint32_t n, const struct ast_def_elem **out,
                        struct err *err) MUST_CHECK;
/* Returns the value of the attribute `e` as text, or "true" if it has no value. If `schema` is not
 * NULL, *schema receives the schema of a qualified name, or NULL. */
const char *ddl_attribute_text(struct ddl *d, const struct ast_def_elem *e, const char **schema);
/* Parses `text` as the Boolean value of the attribute `name`. Fails with syntax_error (42601) if it
 * is not one. */
int ddl_read_boolean(const char *name, const char *text, bool *out, struct err *err) MUST_CHECK;

#endif
