/* public_type.c: maps between the compiled-in and the public OIDs of array types. */
#include "planner/catalog/public_type.h"

#include "planner/catalog/catalog_extension.h"
#include "planner/catalog/collation.h"
#include "types/type/array.h"
#include "types/type/user_type.h"

static const char attribute[] = "public_array_oids";

void public_type_enable(struct cat_object *extension)
{
    cat_set_attribute(extension, attribute, "true");
}

uint32_t public_type_oid(const struct catalog_view *view, uint32_t type)
{
    uint32_t element = extension_has(type) ? array_element_type(type) : 0;
    const struct cat_object *extension = element ? catalog_extension(view, type) : NULL;
    return extension && cat_attribute(extension, attribute) ? element | USER_TYPE_ARRAY : type;
}

uint32_t public_type_resolve(uint32_t oid)
{
    uint32_t element = oid ^ USER_TYPE_ARRAY;
    const struct type_info *info = extension_has(element) ? type_info(element) : NULL;
    return info && info->array ? info->array : oid;
}
