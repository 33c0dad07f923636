/* ddl_index.h: builds and changes the catalog definition of an index. It is shared by all
 * statements that create or alter one. */
#ifndef CAIRN_SERVER_SCHEMA_INDEX_DDL_INDEX_H
#define CAIRN_SERVER_SCHEMA_INDEX_DDL_INDEX_H

#include "planner/catalog/index_kind.h"
#include "server/schema/common/ddl_int.h"

/* ---- ddl_index.c ---- */

/* Appends the index that `stmt` describes to `table`, which must be a modifiable copy. It does not
 * create the physical table. If `stmt` has no index name, the generated name ends in `label`. */
int ddl_shape_index(struct ddl *d, struct cat_object *table, const struct ast_index_stmt *stmt,
                    const char *label, struct cat_index **out, struct err *err) MUST_CHECK;
/* Returns an unused name for the index `x` of `table` that ends in `label`. */
const char *ddl_name_index(struct ddl *d, const struct cat_object *table, const struct cat_index *x,
                           const char *label);
/* Adds to `table` a copy of the index `x` of the table `from`. Columns are matched by name. */
int ddl_copy_index(struct ddl *d, const struct cat_object *from, const struct cat_index *x,
                   struct cat_object *table, struct err *err) MUST_CHECK;

/* ---- ddl_index_key.c ---- */

/* Appends the key column `elem` to `x`. The access method of `x` must be set, and x->keys must have
 * room for the key. */
int ddl_index_add_key(struct ddl *d, struct cat_object *table, struct cat_index *x,
                      const struct ast_index_elem *elem, struct err *err) MUST_CHECK;
/* Binds `where`, which may be NULL, and stores it as the predicate of `x`. */
int ddl_index_set_predicate(struct ddl *d, struct cat_object *table, struct cat_index *x,
                            const struct ast_node *where, struct err *err) MUST_CHECK;
/* Fails unless the type of `key` is supported by the access method of `x` and by the key's operator
 * class. */
int ddl_index_check_key(struct ddl *d, const struct cat_index *x, const struct cat_key_part *key,
                        struct err *err) MUST_CHECK;
/* Sets x->form, and checks what the access method requires of the whole index. Call it after the
 * keys and options have been added. */
int ddl_index_set_form(struct cat_index *x, struct err *err) MUST_CHECK;
/* Rebinds the indexes that use column `attnum` after its type has changed. Fails if an index does
 * not support the new type. */
int ddl_index_retype(struct ddl *d, struct cat_object *table, int32_t attnum,
                     struct err *err) MUST_CHECK;

/* ---- ddl_constraint.c ---- */

/* Returns the primary key constraint of `r`, or NULL if there is none. A deferrable primary key is
 * not the key by which the table is stored. */
const struct cat_constraint *ddl_primary_key(const struct cat_relation *r);

/* ---- ddl_exclusion.c ---- */

/* Appends the index for the EXCLUDE constraint `c` to `table`, and returns it in *out. */
int ddl_shape_exclusion(struct ddl *d, struct cat_object *table, const struct ast_constraint *c,
                        struct cat_index **out, struct err *err) MUST_CHECK;
/* Converts the index of a unique or primary key into that of a deferrable one, which allows
 * duplicate entries and detects conflicts with "=". */
int ddl_defer_key(struct ddl *d, struct cat_index *x, struct err *err) MUST_CHECK;
/* Resolves the exclusion operators of `x` again after the types of its keys have changed. */
int ddl_retype_operators(struct ddl *d, struct cat_index *x, struct err *err) MUST_CHECK;

/* ---- ddl_index_option.c ---- */

/* Applies the storage parameters of a WITH (...) or SET (...) clause to the index `x`, or removes
 * them if `reset` is set. */
int ddl_index_set_options(struct ddl *d, struct cat_object *table, struct cat_index *x,
                          const struct ast_list *options, bool reset, struct err *err) MUST_CHECK;
/* Validates and stores the operator class parameters, such as siglen, of the most recently added
 * key of `x`. */
int ddl_index_set_class_options(struct ddl *d, struct cat_object *table, struct cat_index *x,
                                const struct ast_list *options, struct err *err) MUST_CHECK;

/* ---- ddl_index_alter.c ---- */

int ddl_alter_index(struct ddl *d, const struct ast_alter_table_stmt *stmt,
                    struct err *err) MUST_CHECK;

#endif
