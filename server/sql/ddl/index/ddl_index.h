/* ddl_index.h: the shape of an index, for the statements that make one. */
#ifndef CAIRN_SERVER_SQL_DDL_INDEX_DDL_INDEX_H
#define CAIRN_SERVER_SQL_DDL_INDEX_DDL_INDEX_H

#include "planner/catalog/index_kind.h"
#include "server/sql/ddl/common/ddl_int.h"

/* ---- ddl_index.c ---- */

/* Appends the index that stmt describes to the table being built or changed, without a storage. If
 * stmt has no name, the one that is chosen ends in `label`. */
int ddl_shape_index(struct ddl *d, struct cat_object *table, const struct ast_index_stmt *stmt,
                    const char *label, struct cat_index **out, struct err *err) MUST_CHECK;
const char *ddl_name_index(struct ddl *d, const struct cat_object *table, const struct cat_index *x,
                           const char *label);
/* Gives the table an index like x of `from`, over the columns of the same names. */
int ddl_copy_index(struct ddl *d, const struct cat_object *from, const struct cat_index *x,
                   struct cat_object *table, struct err *err) MUST_CHECK;

/* ---- ddl_index_key.c ---- */

/* Appends a key to x, whose method is set and whose keys have room. */
int ddl_index_add_key(struct ddl *d, struct cat_object *table, struct cat_index *x,
                      const struct ast_index_elem *elem, struct err *err) MUST_CHECK;
int ddl_index_set_predicate(struct ddl *d, struct cat_object *table, struct cat_index *x,
                            const struct ast_node *where, struct err *err) MUST_CHECK;
/* Fails unless x may have a key of this type under its method and class. */
int ddl_index_check_key(struct ddl *d, const struct cat_index *x, const struct cat_key_part *key,
                        struct err *err) MUST_CHECK;
/* When all keys are there. */
void ddl_index_set_form(struct cat_index *x);
/* The column has another type now: indexes that use it are bound anew, or it is refused. */
int ddl_index_retype(struct ddl *d, struct cat_object *table, int32_t attnum,
                     struct err *err) MUST_CHECK;

/* ---- ddl_constraint.c ---- */

/* NULL = none. A deferrable one is not what the table is stored by. */
const struct cat_constraint *ddl_primary_key(const struct cat_relation *r);

/* ---- ddl_exclusion.c ---- */

/* Appends the index of an EXCLUDE constraint. */
int ddl_shape_exclusion(struct ddl *d, struct cat_object *table, const struct ast_constraint *c,
                        struct cat_index **out, struct err *err) MUST_CHECK;
/* Makes the index of a key that of a deferrable one. */
int ddl_defer_key(struct ddl *d, struct cat_index *x, struct err *err) MUST_CHECK;
/* Its keys have other types now. */
int ddl_retype_operators(struct ddl *d, struct cat_index *x, struct err *err) MUST_CHECK;

/* ---- ddl_index_option.c ---- */

/* WITH (...), SET (...) and RESET (...). */
int ddl_index_set_options(struct ddl *d, struct cat_object *table, struct cat_index *x,
                          const struct ast_list *options, bool reset, struct err *err) MUST_CHECK;
/* Those in brackets behind an operator class. */
int ddl_index_set_class_options(struct ddl *d, struct cat_object *table, struct cat_index *x,
                                const struct ast_list *options, struct err *err) MUST_CHECK;

/* ---- ddl_index_alter.c ---- */

int ddl_alter_constraint(struct ddl *d, const struct cat_object *old,
                         const struct ast_alter_table_cmd *cmd, struct err *err) MUST_CHECK;
int ddl_alter_index(struct ddl *d, const struct ast_alter_table_stmt *stmt,
                    struct err *err) MUST_CHECK;

#endif
