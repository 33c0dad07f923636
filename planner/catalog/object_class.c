#include "planner/catalog/object_class.h"

static const struct object_class classes[] = {
#define CLASS(name, oid, noun, scope, has_owner, version)                                          \
    {oid, noun, OBJECT_IN_##scope, has_owner, version},
#include "planner/catalog/object_class.def"
};

const struct object_class *object_class_find(uint32_t class_oid)
{
    for (size_t i = 0; i < sizeof classes / sizeof *classes; i++)
        if (classes[i].oid == class_oid)
            return &classes[i];
    return NULL;
}
