/* ddl_temp_dependency.h: detects changes by other sessions to the objects that a temporary object
 * depends on. The result is a struct concern, on which ddl_temp_propagate.c acts. */
#ifndef CAIRN_SERVER_SCHEMA_COMMON_DDL_TEMP_DEPENDENCY_H
#define CAIRN_SERVER_SCHEMA_COMMON_DDL_TEMP_DEPENDENCY_H

#include "planner/catalog/dependency.h"

struct ddl;

struct concern {
    struct concern *next;
    uint32_t oid;
    uint32_t n_altered;
    /* The old versions of the relations whose columns have changed. */
    const struct cat_object **altered;
    uint32_t n_defaults;
    const struct cat_use *defaults; /* The column defaults whose sequence has been dropped. */
};

/* Returns which dependencies of the temporary object `obj` have changed between `fitted`, the
 * catalog version against which `obj` was last checked, and the current view `v`. Returns NULL if
 * none has. It examines the objects that `obj` uses or belongs to, and the types that those are
 * composed of. */
struct concern *temp_dependency_find_changes(const struct catalog_view *v,
                                             const struct cat_object *obj,
                                             const struct catalog *fitted, struct arena *arena);
/* Returns whether `oid` no longer identifies any object, extension or constraint. */
bool temp_dependency_is_dropped(const struct catalog_view *v, uint32_t oid);
/* Returns whether the schema of `obj`, or the object that it belongs to, has been dropped. */
bool temp_dependency_lost_container(const struct catalog_view *v, const struct cat_object *obj);

/* Restarts the statement with ddl_again if another transaction has changed the fields of a row type
 * that the temporary object `obj` uses since the statement began. The session must update its
 * temporary objects first. The caller must have locked the dependencies of `obj`. */
int ddl_temp_check_followed(struct ddl *d, const struct cat_object *obj,
                            struct err *err) MUST_CHECK;

#endif
