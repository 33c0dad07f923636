/* ddl_temp_dependency.h: what others have done to the things that one of a session's own objects
 * uses. ddl_temp_propagate.c draws the consequences. */
#ifndef CAIRN_SERVER_SQL_DDL_COMMON_DDL_TEMP_DEPENDENCY_H
#define CAIRN_SERVER_SQL_DDL_COMMON_DDL_TEMP_DEPENDENCY_H

#include "planner/catalog/dependency.h"

struct ddl;

struct concern {
    struct concern *next;
    uint32_t oid;
    uint32_t n_altered;
    const struct cat_object **altered; /* relations with other columns now, as they were */
    uint32_t n_defaults;
    const struct cat_use *defaults; /* whose sequence is gone */
};

/* Since `fitted`: among what it uses or belongs to, and the types that those are made of. NULL: all
 * is as it was. */
struct concern *concern_find(const struct catalog_view *v, const struct cat_object *obj,
                             const struct catalog *fitted, struct arena *arena);
bool concern_is_gone(const struct catalog_view *v, uint32_t oid);
/* Its schema is gone, or the object that it belongs to. */
bool concern_has_lost_place(const struct catalog_view *v, const struct cat_object *obj);

/* With what an own object uses locked: ddl_again if a row type among that has got other fields
 * since the statement began, which the session has to follow first. */
int ddl_temp_check_followed(struct ddl *d, const struct cat_object *obj,
                            struct err *err) MUST_CHECK;

#endif
