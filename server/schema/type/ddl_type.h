/* ddl_type.h: CREATE and ALTER for user-defined types and casts.
 *
 *     ddl_type.c         type names and lookup
 *     ddl_enum.c, ddl_domain.c, ddl_composite.c, ddl_range.c, ddl_cast.c
 *                        the commands for each kind of object
 *     ../ddl_reshape.c   rewrites stored values after their row type has changed
 *
 * planner/catalog/catalog_type.h describes how types are stored. Generic commands such as DROP and
 * RENAME reach types through common/ddl_class.h.
 */
#ifndef CAIRN_SERVER_SCHEMA_TYPE_DDL_TYPE_H
#define CAIRN_SERVER_SCHEMA_TYPE_DDL_TYPE_H

#include "base/hashmap.h"
#include "planner/catalog/catalog_type.h"
#include "server/schema/common/ddl_class.h"

/* Determines the schema for a new type called `name` and allocates its OID. Fails if the name is
 * taken. */
int ddl_place_type(struct ddl *d, const struct ast_list *name, uint32_t *namespace_oid,
                   uint32_t *oid, struct err *err) MUST_CHECK;
/* Creates the catalog object for a new type, with an empty definition, and does not store it yet.
 * `kind` is 'e' (enum), 'd' (domain), 'r' (range) or 'm' (multirange). */
int ddl_new_type(struct ddl *d, const struct ast_list *name, char kind, struct cat_object **out,
                 struct err *err) MUST_CHECK;
/* Wraps a qualified name in the kind of node that ddl_find_object expects. */
const struct ast_node *ddl_name_node(struct ddl *d, const struct ast_list *name);
/* Returns the name of `type` as the session would write it, for example "s.mood" if schema s is not
 * in the search path. */
const char *ddl_type_name(struct ddl *d, uint32_t type);

/* Removes a label from the enum, which must be locked in ACCESS EXCLUSIVE mode. Fails with
 * feature_not_supported (0A000) if a row or a definition has the label. */
int ddl_enum_remove_label(struct ddl *d, const struct cat_object *type, uint32_t index,
                          struct err *err) MUST_CHECK;
/* Returns whether a removed label had this sort position. Old row versions may still have it. */
bool ddl_enum_was_removed(struct ddl *d, const struct cat_object *type, int64_t place);

int ddl_rename_domain_constraint(struct ddl *d, const struct ast_rename_stmt *stmt,
                                 struct err *err) MUST_CHECK;
int ddl_comment_domain_constraint(struct ddl *d, const struct ast_comment_stmt *stmt,
                                  struct err *err) MUST_CHECK;
/* Drops the constraint `oid` from `domain`, which must be locked. */
int ddl_drop_domain_constraint(struct ddl *d, const struct cat_object *domain, uint32_t oid,
                               struct err *err) MUST_CHECK;
/* Allocates a new OID for a range type and adds the mapping to `numbers` (catalog_renumber.h). The
 * entry also covers the multirange type and the array types. */
int ddl_renumber_range(struct ddl *d, const struct cat_object *range, struct intmap *numbers,
                       struct err *err) MUST_CHECK;
int ddl_alter_composite(struct ddl *d, const struct ast_alter_table_stmt *stmt,
                        struct err *err) MUST_CHECK;
/* Called at the end of a statement. Rewrites the tables that store values of the row types that the
 * statement has changed. */
int ddl_reshape(struct ddl *d, struct err *err) MUST_CHECK;
/* Rewrites `table` if it stores values of a changed row type. `old` is the earlier version of that
 * type, whose fields the stored values still have. */
int ddl_reshape_table(struct ddl *d, const struct cat_object *table, const struct cat_object *old,
                      struct err *err) MUST_CHECK;
/* Revalidates the check constraints and foreign keys on column `attnum` of the table `oid` after
 * its values have been rewritten. */
int ddl_check_retyped(struct ddl *d, uint32_t oid, int32_t attnum, struct err *err) MUST_CHECK;
/* Drops the attribute `attnum` from the composite type, which must be locked. */
int ddl_drop_attribute(struct ddl *d, const struct cat_object *composite, int32_t attnum,
                       struct err *err) MUST_CHECK;

#endif
