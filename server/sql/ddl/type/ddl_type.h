/* ddl_type.h: CREATE and ALTER of enums, domains and composite types.
 *
 *     ddl_type.c       their names
 *     ddl_enum.c, ddl_domain.c, ddl_composite.c, ddl_range.c, ddl_cast.c
 *     ddl_reshape.c    stored rows follow their type
 *
 * How they are kept: planner/catalog/catalog_type.h. The rest of their statements: ddl_class.h.
 */
#ifndef CAIRN_SERVER_SQL_DDL_TYPE_DDL_TYPE_H
#define CAIRN_SERVER_SQL_DDL_TYPE_DDL_TYPE_H

#include "base/hashmap.h"
#include "planner/catalog/catalog_type.h"
#include "server/sql/ddl/common/ddl_class.h"

/* The schema and a new OID for a type of this name, which is not taken. */
int ddl_place_type(struct ddl *d, const struct ast_list *name, uint32_t *namespace_oid,
                   uint32_t *oid, struct err *err) MUST_CHECK;
/* An enum ('e') or domain ('d') without a body yet. */
int ddl_new_type(struct ddl *d, const struct ast_list *name, char kind, struct cat_object **out,
                 struct err *err) MUST_CHECK;
/* A name as ddl_find_object takes it. */
const struct ast_node *ddl_name_node(struct ddl *d, const struct ast_list *name);
/* "s.mood", as the session would write it. */
const char *ddl_type_name(struct ddl *d, uint32_t type);

int ddl_create_enum(struct ddl *d, const struct ast_create_enum_stmt *stmt,
                    struct err *err) MUST_CHECK;
int ddl_alter_enum(struct ddl *d, const struct ast_alter_enum_stmt *stmt,
                   struct err *err) MUST_CHECK;
int ddl_create_domain(struct ddl *d, const struct ast_create_domain_stmt *stmt,
                      struct err *err) MUST_CHECK;
int ddl_alter_domain(struct ddl *d, const struct ast_alter_domain_stmt *stmt,
                     struct err *err) MUST_CHECK;
int ddl_rename_domain_constraint(struct ddl *d, const struct ast_rename_stmt *stmt,
                                 struct err *err) MUST_CHECK;
int ddl_comment_domain_constraint(struct ddl *d, const struct ast_comment_stmt *stmt,
                                  struct err *err) MUST_CHECK;
/* Of a domain that is locked. */
int ddl_drop_domain_constraint(struct ddl *d, const struct cat_object *domain, uint32_t oid,
                               struct err *err) MUST_CHECK;
int ddl_create_range(struct ddl *d, const struct ast_create_range_stmt *stmt,
                     struct err *err) MUST_CHECK;
/* Draws a new OID for a range type and adds it to `numbers` (catalog_renumber.h). The entry also
 * covers the multirange type and the array types. */
int ddl_renumber_range(struct ddl *d, const struct cat_object *range, struct intmap *numbers,
                       struct err *err) MUST_CHECK;
int ddl_create_cast(struct ddl *d, const struct ast_create_cast_stmt *stmt,
                    struct err *err) MUST_CHECK;
int ddl_create_composite(struct ddl *d, const struct ast_composite_type_stmt *stmt,
                         struct err *err) MUST_CHECK;
int ddl_alter_composite(struct ddl *d, const struct ast_alter_table_stmt *stmt,
                        struct err *err) MUST_CHECK;
/* At the end of a statement: values follow the row types that it has changed. */
int ddl_reshape(struct ddl *d, struct err *err) MUST_CHECK;
/* The same for one table, whose values of a row type have the fields that `old` had. */
int ddl_reshape_table(struct ddl *d, const struct cat_object *table, const struct cat_object *old,
                      struct err *err) MUST_CHECK;
/* Do the checks and foreign keys of a column still hold, now that it has other values? */
int ddl_check_retyped(struct ddl *d, uint32_t oid, int32_t attnum, struct err *err) MUST_CHECK;
/* Of a composite type that is locked. */
int ddl_drop_attribute(struct ddl *d, const struct cat_object *composite, int32_t attnum,
                       struct err *err) MUST_CHECK;

#endif
