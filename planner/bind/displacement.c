/* displacement.c: compares the owner of a function with the roles on whose behalf it is called. */
#include "planner/bind/displacement.h"

#include "planner/bind/bind_routine.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/privilege/role_compare.h"
#include "planner/catalog/search_path.h"

bool displacement_is_allowed(const struct binder *b, const struct cat_object *obj)
{
    uint32_t author = b->opt->variables ? b->opt->variables->routine_owner : 0;
    return search_path_precedes(b->view, obj->namespace_oid, OID_PG_CATALOG) ||
           (author && !role_has_more_rights(b->view, author, obj->owner)) ||
           !role_has_more_rights(b->view, b->view->role_oid, obj->owner);
}

bool displacement_is_refused(struct binder *b, const char *name)
{
    for (const struct stored_func *f = bind_find_routines(b, NULL, name); f; f = f->next)
        if (!displacement_is_allowed(b, f->object))
            return true;
    uint32_t type = catalog_type_named(b->view, NULL, name);
    return type_is_user_range(type) &&
           !displacement_is_allowed(b, catalog_type_object(b->view, type));
}
