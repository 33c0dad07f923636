/* kern_typmod.c: the functions that pg_type.typmodin names, which encode a type's modifiers. */
#include "types/func/kern_row.h"
#include "types/type/array.h"

/* No type has this many modifiers, so type_mod_in refuses a list that was cut to this length. */
enum { MODIFIERS_MAX = 4 };

static int encode_modifiers(struct kern_row *r, uint32_t type, struct err *err)
{
    int32_t modifiers[MODIFIERS_MAX] = {0}, typmod;
    uint32_t count = 0;
    struct array list;
    struct datum item, number;
    if (!array_open(&r->arg[0].u.bytes, &list) || list.n_dims != 1)
        return err_set(err, ERR_ARRAY_SUBSCRIPT_ERROR, "typmod array must be one-dimensional");
    while (count < MODIFIERS_MAX && array_next(&list, &item)) {
        if (item.null)
            return err_set(err, ERR_NULL_VALUE_NOT_ALLOWED, "typmod array must not contain nulls");
        if (type_in(&type_env_default, TYPE_INT4, -1, (const char *)view_data(&item.u.bytes),
                    item.u.bytes.len, r->arena, &number, err))
            return err->code;
        modifiers[count++] = number.u.i32;
    }
    return type_mod_in(type, modifiers, count, &typmod, err) ? (int)err->code : give_i32(r, typmod);
}

ROW_KERNEL(bittypmodin)
{
    return encode_modifiers(r, TYPE_BIT, err);
}
ROW_KERNEL(bpchartypmodin)
{
    return encode_modifiers(r, TYPE_BPCHAR, err);
}
ROW_KERNEL(intervaltypmodin)
{
    return encode_modifiers(r, TYPE_INTERVAL, err);
}
ROW_KERNEL(numerictypmodin)
{
    return encode_modifiers(r, TYPE_NUMERIC, err);
}
ROW_KERNEL(timetypmodin)
{
    return encode_modifiers(r, TYPE_TIME, err);
}
ROW_KERNEL(timestamptypmodin)
{
    return encode_modifiers(r, TYPE_TIMESTAMP, err);
}
ROW_KERNEL(timestamptztypmodin)
{
    return encode_modifiers(r, TYPE_TIMESTAMPTZ, err);
}
ROW_KERNEL(timetztypmodin)
{
    return encode_modifiers(r, TYPE_TIMETZ, err);
}
ROW_KERNEL(varbittypmodin)
{
    return encode_modifiers(r, TYPE_VARBIT, err);
}
ROW_KERNEL(varchartypmodin)
{
    return encode_modifiers(r, TYPE_VARCHAR, err);
}
