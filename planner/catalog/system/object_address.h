/* object_address.h: the class and the OID under which the system catalogs show an object. */
#ifndef CAIRN_PLANNER_CATALOG_SYSTEM_OBJECT_ADDRESS_H
#define CAIRN_PLANNER_CATALOG_SYSTEM_OBJECT_ADDRESS_H

#include "planner/catalog/object_class.h"

/* How pg_depend and pg_description refer to an object. `column` is 0 for a whole object. */
struct object_address {
    uint32_t class_oid, oid;
    int32_t column;
};

/* Returns the address under which SQL knows a stored object. Operators, composite types and large
 * objects are stored under other classes. */
struct object_address object_address_of(const struct cat_object *obj);

#endif
