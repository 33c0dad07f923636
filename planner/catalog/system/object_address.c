#include "planner/catalog/system/object_address.h"

#include "planner/catalog/catalog_type.h"
#include "planner/catalog/privilege/acl.h"
#include "planner/catalog/relkind.h"
#include "planner/catalog/routine.h"

struct object_address object_address_of(const struct cat_object *obj)
{
    if (obj->relation && obj->relation->kind == RELKIND_COMPOSITE)
        return (struct object_address){CLASS_TYPE, cat_object_type(obj), 0};
    if (obj->function && obj->function->kind == PROKIND_OPERATOR)
        return (struct object_address){CLASS_OPERATOR, obj->oid, 0};
    if (acl_holder_large(obj))
        return (struct object_address){CLASS_LARGE_OBJECT, acl_holder_large(obj), 0};
    return (struct object_address){obj->class_oid, obj->oid, 0};
}
