/* type_family.h: recognizes types of an extension that are different views of the same values. */
#ifndef CAIRN_TYPES_FUNC_TYPE_FAMILY_H
#define CAIRN_TYPES_FUNC_TYPE_FAMILY_H

#include "types/func/func.h"
#include "types/type/extension.h"

/* Returns true if a value of one type can be compared, hashed and looked up as one of the other.
 * This holds for types of an extension that have TYPE_PHYS_ORDER, the same physical kind, and
 * default operator classes in one B-tree family. The value need not be valid for the other type. */
static inline bool type_family_shares_values(uint32_t a, uint32_t b)
{
    enum { BTREE = 403 };
    if (!extension_has(a) || !extension_has(b))
        return false;
    const struct type_info *x = type_info(a), *y = type_info(b);
    const struct opclass_info *x_class = opclass_default(BTREE, a);
    const struct opclass_info *y_class = opclass_default(BTREE, b);
    return x && y && (x->flags & y->flags & TYPE_PHYS_ORDER) && x->phys == y->phys && x_class &&
           y_class && x_class->family == y_class->family;
}

#endif
