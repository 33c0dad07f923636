/* extension_member.c: finds the members of an extension, and the extension of a member. */
#include "planner/catalog/extension_member.h"

#include <stdlib.h>

#include "planner/catalog/collation.h"
#include "planner/catalog/dependency.h"

/* All memberships have the same name, so the uniqueness of names gives an object at most one. */
static const char membership_name[] = "extension membership";

const char *extension_script_version(const struct cat_object *extension)
{
    return cat_attribute(extension, "version");
}

struct cat_object *extension_membership_create(uint32_t oid, const struct cat_object *member,
                                               uint32_t extension_oid)
{
    struct cat_object *membership =
        cat_object_create(CLASS_EXTENSION_MEMBER, oid, member->db_oid, membership_name);
    membership->namespace_oid = membership->parent_oid = member->oid;
    cat_uses_add(membership, extension_oid);
    return membership;
}

const struct cat_object *extension_membership_find(const struct catalog_view *v, uint32_t oid)
{
    return catalog_view_named(v, CLASS_EXTENSION_MEMBER, oid, membership_name);
}

const struct cat_object *extension_of_member(const struct catalog_view *v, uint32_t oid)
{
    const struct cat_object *membership = extension_membership_find(v, oid);
    return membership && membership->n_uses ? catalog_view_object(v, membership->uses[0]) : NULL;
}

const struct cat_object *extension_membership_next(const struct catalog_view *v,
                                                   uint32_t extension_oid, uint64_t *at)
{
    const struct cat_object *obj;
    do
        obj = catalog_view_next_dependant(v, extension_oid, at);
    while (obj && obj->class_oid != CLASS_EXTENSION_MEMBER);
    return obj;
}

uint64_t extension_membership_position(const struct cat_object *membership)
{
    const char *position = cat_attribute(membership, "position");
    return position ? strtoull(position, NULL, 10) : 0;
}
