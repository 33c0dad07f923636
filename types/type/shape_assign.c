/* shape_assign.c: replaces a part of a shape that is stored as a fixed number of doubles. */
#include "types/type/shape_assign.h"

#include <string.h>

uint32_t shape_assign_part_type(uint32_t type)
{
    if (type == TYPE_POINT || type == TYPE_LINE)
        return TYPE_FLOAT8;
    return type == TYPE_BOX || type == TYPE_LSEG ? TYPE_POINT : 0;
}

int shape_assign(uint32_t type, struct datum *shape, int64_t at, uint32_t n_subscripts,
                 const struct datum *value, struct arena *arena, struct err *err)
{
    if (shape->null || value->null)
        return 0;
    bool is_number = shape_assign_part_type(type) == TYPE_FLOAT8;
    uint32_t size = shape->u.bytes.len, part_size = sizeof(double) * (is_number ? 1 : 2);
    if (bug_if(!is_number && value->u.bytes.len != part_size, err))
        return err->code;
    if (n_subscripts != 1)
        return err_set(err, ERR_ARRAY_SUBSCRIPT_ERROR, "wrong number of array subscripts");
    if (at < 0 || at >= size / part_size)
        return err_set(err, ERR_ARRAY_SUBSCRIPT_ERROR, "array subscript out of range");
    uint8_t *bytes = arena_memdup(arena, view_data(&shape->u.bytes), size);
    memcpy(bytes + at * part_size,
           is_number ? (const void *)&value->u.f64 : view_data(&value->u.bytes), part_size);
    *shape = datum_bytes(bytes, size);
    return 0;
}
