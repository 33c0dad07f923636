/* ddl_publication_member.h: the tables and schemas that a publication lists. */
#ifndef CAIRN_SERVER_SCHEMA_PUBLICATION_DDL_PUBLICATION_MEMBER_H
#define CAIRN_SERVER_SCHEMA_PUBLICATION_DDL_PUBLICATION_MEMBER_H

#include "server/schema/common/ddl_int.h"

/* Adds, drops or sets the items of `stmt`. The publication must be locked. */
int ddl_publication_change_members(struct ddl *d, const struct cat_object *publication,
                                   const struct ast_publication_stmt *stmt,
                                   struct err *err) MUST_CHECK;
/* Fails if a row filter or a column list has a column that is dropped or changes its type. DROP
 * COLUMN ... CASCADE removes the table from those publications instead. */
int ddl_publication_free_column(struct ddl *d, const struct cat_object *table,
                                const struct cat_column *column, bool drops, bool cascade,
                                struct err *err) MUST_CHECK;
/* Fails unless a user who is not a superuser may give the publication to `owner`. */
int ddl_publication_check_owner(struct ddl *d, const struct cat_object *publication, uint32_t owner,
                                struct err *err) MUST_CHECK;

#endif
