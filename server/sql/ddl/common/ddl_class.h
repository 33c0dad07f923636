/* ddl_class.h: objects other than relations, by their class: types, functions, extensions.
 *
 * DROP, RENAME, SET SCHEMA, OWNER TO and COMMENT ON are the same for all of them. A class tells how
 * a statement names one of its objects and how a message does; ddl_class.c lists the classes by the
 * word that statements have for them. What hangs on an object: planner/catalog/dependency.h.
 */
#ifndef CAIRN_SERVER_SQL_DDL_COMMON_DDL_CLASS_H
#define CAIRN_SERVER_SQL_DDL_COMMON_DDL_CLASS_H

#include "planner/catalog/dependency.h"
#include "server/sql/ddl/common/ddl_int.h"

struct ddl_class {
    uint32_t class_oid;
    /* Looks, and locks nothing. With missing_ok *out may be NULL, after a notice. */
    int (*find)(struct ddl *d, enum ast_object_kind kind, const struct ast_node *name,
                bool missing_ok, const struct cat_object **out, struct err *err);
    /* "function f(integer)" */
    const char *(*describe)(struct ddl *d, const struct cat_object *obj);
    /* Refuses a new name or schema that is taken. NULL: its row of names does, in plain words. */
    int (*check_name)(struct ddl *d, const struct cat_object *obj, uint32_t namespace_oid,
                      const char *name, struct err *err);
    /* What else goes when the object is dropped, before it does. May be NULL. */
    int (*before_drop)(struct ddl *d, const struct cat_object *obj, struct err *err);
};

/* The file of each object class defines its entry of the dispatch table. */
extern const struct ddl_class ddl_class_cast;
extern const struct ddl_class ddl_class_collation;
extern const struct ddl_class ddl_class_column_group;
extern const struct ddl_class ddl_class_extension;
extern const struct ddl_class ddl_class_function;
extern const struct ddl_class ddl_class_policy;
extern const struct ddl_class ddl_class_rule;
extern const struct ddl_class ddl_class_search_config;
extern const struct ddl_class ddl_class_search_dictionary;
extern const struct ddl_class ddl_class_trigger;
extern const struct ddl_class ddl_class_type;
extern const struct ddl_class ddl_class_type;

/* NULL: objects of that kind are relations, or there are none. */
const struct ddl_class *ddl_class_of_kind(enum ast_object_kind kind);
const struct ddl_class *ddl_class_of(const struct cat_object *obj);
/* The object that a statement names, locked; the kind has a class. */
int ddl_find_object(struct ddl *d, enum ast_object_kind kind, const struct ast_node *name,
                    enum kv_table_lock mode, bool missing_ok, const struct cat_object **out,
                    struct err *err) MUST_CHECK;
/* RENAME and SET SCHEMA of one that is locked. */
int ddl_move_object(struct ddl *d, const struct cat_object *obj, uint32_t namespace_oid,
                    const char *name, struct err *err) MUST_CHECK;
/* Any object in a message: "table s.t", "type mood". */
const char *ddl_describe(struct ddl *d, const struct cat_object *obj);
/* Triggers, rules and policies are named by their table's names, then their own: returns that. */
const char *ddl_split_table_name(const struct ast_node *name, struct ast_range_var *table);
/* `dependant` goes with what is `dropped`: a notice under CASCADE, else 2BP01. */
int ddl_cascade_to(struct ddl *d, const char *dependant, const char *dropped, bool cascade,
                   struct err *err) MUST_CHECK;
/* Of the column, constraint or index; NULL: it is gone. */
const char *ddl_part_name(struct ddl *d, const struct cat_object *obj, const struct cat_use *use);
/* "default value for column a of table t" */
const char *ddl_describe_part(struct ddl *d, const struct cat_object *obj,
                              const struct cat_use *use);
/* Removes a part, if it is still there, and all that hangs on it. Its object is locked. */
int ddl_drop_part(struct ddl *d, uint32_t oid, const struct cat_use *use,
                  struct err *err) MUST_CHECK;
/* Before `new` is stored: every node can read it, and nobody drops what it has begun to use. */
int ddl_admit(struct ddl *d, const struct cat_object *old, const struct cat_object *new,
              struct err *err) MUST_CHECK;
/* Their columns have the same names and types. */
bool ddl_has_same_row(const struct cat_relation *a, const struct cat_relation *b);

#endif
