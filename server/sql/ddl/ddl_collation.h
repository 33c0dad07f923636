/* ddl_collation.h: CREATE and ALTER COLLATION, and what collations mean for tables and indexes. */
#ifndef CAIRN_SERVER_SQL_DDL_COLLATION_H
#define CAIRN_SERVER_SQL_DDL_COLLATION_H

#include "planner/catalog/collation.h"
#include "server/sql/ddl/ddl_class.h"

extern const struct ddl_class ddl_class_collation;

int ddl_define_collation(struct ddl *d, const struct ast_define_stmt *stmt,
                         struct err *err) MUST_CHECK;
/* Of any object that is about to be stored: every node knows the collations it names, and its keys
 * can keep what these promise. */
int ddl_check_collations(struct ddl *d, const struct cat_object *obj, struct err *err) MUST_CHECK;
/* The index gets a new storage: its sort keys will be those of this node's library. */
void ddl_stamp_keys(struct ddl *d, const struct cat_index *index);
/* Takes that back for storages that receive the stored keys of `from` unchanged. */
void ddl_keep_stamps(const struct cat_relation *from, struct cat_relation *to);

enum key_stamp {
    KEY_STAMP_CURRENT,      /* this node's library made the sort keys, or there are none */
    KEY_STAMP_WITHOUT_HASH, /* an earlier release recorded only ICU's version, which matches */
    KEY_STAMP_OTHER,        /* the index cannot be used on this node */
};
/* Compares the stamps of the index's own keys with this node's library. `index` may be NULL. */
enum key_stamp ddl_compare_stamps(const struct catalog_view *view, const struct cat_index *index);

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
