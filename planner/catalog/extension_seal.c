/* extension_seal.c: finds sealed routines, and the routines that they must not see. */
#include "planner/catalog/extension_seal.h"

#include "planner/catalog/catalog_extension.h"
#include "planner/catalog/extension_member.h"

uint32_t extension_seal_of(const struct catalog_view *v, uint32_t routine_oid)
{
    const struct cat_object *extension = extension_of_member(v, routine_oid);
    return extension && cat_extension_number(extension) ? extension->oid : 0;
}

bool extension_seal_hides(const struct catalog_view *v, uint32_t extension_oid,
                          const struct cat_object *routine)
{
    const struct cat_object *extension = extension_of_member(v, routine->oid);
    return !extension || extension->oid != extension_oid;
}
