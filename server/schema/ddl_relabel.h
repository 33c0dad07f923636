/* ddl_relabel.h: type changes that keep every stored value, and so need no rewrite of the table.
 * Only the indexes and constraints whose meaning changes are built or verified again. */
#ifndef CAIRN_SERVER_SCHEMA_DDL_RELABEL_H
#define CAIRN_SERVER_SCHEMA_DDL_RELABEL_H

#include "server/schema/common/ddl_int.h"

/* Sets *is_free if `declared` is no domain, or if neither it nor a domain below it has a
 * constraint. Locks the domains, so that this stays true. */
int ddl_relabel_check_domain(struct ddl *d, uint32_t declared, bool *is_free,
                             struct err *err) MUST_CHECK;

/* Sets *keeps_rows if the column `from` of `table` can get the type and collation of `to` without a
 * change to the table's stored rows. `using` is the USING expression, or NULL. */
int ddl_relabel_check(struct ddl *d, const struct cat_object *table, const struct cat_column *from,
                      const struct cat_column *to, const struct ast_node *using, bool *keeps_rows,
                      struct err *err) MUST_CHECK;

/* Returns whether the values of two versions of a column compare in the same way. */
bool ddl_relabel_compares_alike(const struct cat_column *a, const struct cat_column *b);

/* Stores `take_new`, which is `old` with column types that ddl_relabel_check has accepted. Fails if
 * a row now violates a CHECK or a unique index. The caller verifies foreign keys. */
int ddl_relabel(struct ddl *d, const struct cat_object *old, struct cat_object *take_new,
                struct err *err) MUST_CHECK;

#endif
