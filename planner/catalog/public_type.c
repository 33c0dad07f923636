/* public_type.c: maps between the compiled-in and the public OIDs of types. */
#include "planner/catalog/public_type.h"

#include "planner/catalog/catalog_extension.h"
#include "planner/catalog/collation.h"
#include "types/type/array.h"
#include "types/type/user_type.h"

static const char for_arrays[] = "public_array_oids", for_all[] = "public_type_oids";

void public_type_raise_arrays(struct cat_object *extension)
{
    cat_set_attribute(extension, for_arrays, "true");
}

void public_type_set_high(struct cat_object *extension, bool is_high)
{
    cat_set_attribute(extension, for_all, is_high ? "true" : NULL);
}

uint32_t public_type_oid(const struct catalog_view *view, uint32_t type)
{
    const struct cat_object *extension = extension_has(type) ? catalog_extension(view, type) : NULL;
    if (!extension)
        return type;
    uint32_t element = array_element_type(type);
    if (cat_attribute(extension, for_all))
        return element ? element | USER_TYPE_ARRAY : type | USER_TYPE_ENUM;
    return element && cat_attribute(extension, for_arrays) ? element | USER_TYPE_ARRAY : type;
}
