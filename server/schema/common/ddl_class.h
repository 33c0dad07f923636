/* ddl_class.h: generic handling of objects other than relations, such as types and functions.
 *
 * DROP, RENAME, SET SCHEMA, OWNER TO and COMMENT ON work the same way for all of these objects.
 * planner/catalog/object_class.def maps the object kinds of the grammar to the classes.
 * Dependencies between objects are in planner/catalog/dependency.h.
 */
#ifndef CAIRN_SERVER_SCHEMA_COMMON_DDL_CLASS_H
#define CAIRN_SERVER_SCHEMA_COMMON_DDL_CLASS_H

#include "planner/catalog/dependency.h"
#include "planner/catalog/object_class.h"
#include "server/schema/common/ddl_int.h"

/* What is special about a class. Every callback may be NULL. */
struct ddl_class {
    /* Executes CREATE or ALTER with a list of attributes (define_stmt). */
    int (*define)(struct ddl *d, const struct ast_define_stmt *stmt, struct err *err);
    /* Does the work of ddl_look_up_object for a class whose objects have more than a plain name, or
     * can be built in. */
    int (*find)(struct ddl *d, enum ast_object_kind kind, const struct ast_node *name,
                bool missing_ok, const struct cat_object **out, struct err *err);
    /* Fails if the object's new name is taken. The default is ddl_check_name_free. */
    int (*check_name)(struct ddl *d, const struct cat_object *obj, uint32_t namespace_oid,
                      const char *name, struct err *err);
    /* Does what must happen before the object is dropped, such as locking its table. */
    int (*before_drop)(struct ddl *d, const struct cat_object *obj, struct err *err);
};

#define KIND(kind, class, commands) extern const struct ddl_class commands;
#include "planner/catalog/object_class.def"

/* Returns the class of an object kind, or NULL for relations and for unsupported kinds. */
const struct ddl_class *ddl_class_of_kind(enum ast_object_kind kind);
const struct ddl_class *ddl_class_of(const struct cat_object *obj);
/* Looks up an object by name without locking it. The kind must have a class. If the object does not
 * exist and `missing_ok` is set, sends a notice and sets *out to NULL. */
int ddl_look_up_object(struct ddl *d, enum ast_object_kind kind, const struct ast_node *name,
                       bool missing_ok, const struct cat_object **out, struct err *err) MUST_CHECK;
/* Fails with duplicate_object (42710) if an object of the class has this name. */
int ddl_check_name_free(struct ddl *d, uint32_t class_oid, uint32_t namespace_oid, const char *name,
                        struct err *err) MUST_CHECK;
/* Finds and locks the object that a statement names, and checks that the user owns it. The kind
 * must have a class. */
int ddl_find_object(struct ddl *d, enum ast_object_kind kind, const struct ast_node *name,
                    enum kv_table_lock mode, bool missing_ok, const struct cat_object **out,
                    struct err *err) MUST_CHECK;
/* Renames an object or moves it to another schema. The caller must have locked the object. */
int ddl_move_object(struct ddl *d, const struct cat_object *obj, uint32_t namespace_oid,
                    const char *name, struct err *err) MUST_CHECK;
/* Describes any object for a message, for example as "table s.t" or "type mood". */
const char *ddl_describe(struct ddl *d, const struct cat_object *obj);
/* Splits the name of a trigger, rule or policy. Stores the table's qualified name in *table and
 * returns the object's own name. */
const char *ddl_split_table_name(const struct ast_node *name, struct ast_range_var *table);
/* Reports that a trigger, rule or policy does not exist on `table`. With `missing_ok` it sends a
 * notice and returns 0, and otherwise it fails with undefined_object. `noun` is "trigger", "rule"
 * or "policy". */
int ddl_report_missing_on_table(struct ddl *d, const char *noun, const char *name,
                                const struct cat_object *table, bool missing_ok,
                                struct err *err) MUST_CHECK;
/* Handles an object that depends on a dropped one. With CASCADE it sends a notice, and otherwise it
 * fails with dependent_objects_still_exist (2BP01). */
int ddl_cascade_to(struct ddl *d, const char *dependant, const char *dropped, bool cascade,
                   struct err *err) MUST_CHECK;
/* Returns the name of the column, constraint or index that `use` refers to, or NULL if it was
 * dropped. */
const char *ddl_part_name(struct ddl *d, const struct cat_object *obj, const struct cat_use *use);
/* Describes a part of an object for a message, for example as "default value for column a of table
 * t". */
const char *ddl_describe_part(struct ddl *d, const struct cat_object *obj,
                              const struct cat_use *use);
/* Drops a column, default, constraint or index, if it still exists, together with its dependents.
 * The caller must have locked the object that it belongs to. */
int ddl_drop_part(struct ddl *d, uint32_t oid, const struct cat_use *use,
                  struct err *err) MUST_CHECK;
/* Validates the catalog object `new` before it is stored. Checks that the software version of every
 * node can read it, and locks its new dependencies so that they cannot be dropped concurrently. */
int ddl_admit(struct ddl *d, const struct cat_object *old, const struct cat_object *new,
              struct err *err) MUST_CHECK;
/* Returns whether two relations have the same column names and types. */
bool ddl_has_same_row(const struct cat_relation *a, const struct cat_relation *b);

/* Handles a trigger, policy or publication entry `user` of a column. If the column is dropped, it
 * acts as ddl_cascade_to and drops `user`. Otherwise the column's type is to change, which fails
 * with feature_not_supported (0A000) and a message that ends in `usage`. */
int ddl_free_column_of(struct ddl *d, const struct cat_object *user, const char *usage,
                       const struct cat_object *table, const struct cat_column *column, bool drops,
                       bool cascade, struct err *err) MUST_CHECK;

/* Stores a new version of the relation, if it exists. Cached plans track the versions of relations,
 * but not their triggers, rules and policies. */
int ddl_invalidate_plans(struct ddl *d, uint32_t oid, struct err *err) MUST_CHECK;

/* Returns whether two objects have the same stored form. `stored` may be NULL. */
bool ddl_is_stored_as(const struct cat_object *stored, const struct cat_object *known);

#endif
