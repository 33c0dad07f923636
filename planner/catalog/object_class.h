/* object_class.h: the properties of the classes in object_class.def. */
#ifndef CAIRN_PLANNER_CATALOG_OBJECT_CLASS_H
#define CAIRN_PLANNER_CATALOG_OBJECT_CLASS_H

#include "planner/catalog/catalog.h"

/* An object of OBJECT_IN_TABLE has its table as both parent and namespace. */
enum object_scope { OBJECT_IN_CLUSTER, OBJECT_IN_DATABASE, OBJECT_IN_SCHEMA, OBJECT_IN_TABLE };

struct object_class {
    uint32_t oid;
    const char *noun;
    enum object_scope scope;
    bool has_owner;
    uint32_t version;
};

/* Returns NULL if there is no such class. */
const struct object_class *object_class_find(uint32_t class_oid);

#endif
