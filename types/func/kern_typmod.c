/* kern_typmod.c: the functions that pg_type.typmodin names, which encode a type's modifiers. */
#include "types/func/kern_row.h"
#include "types/type/array.h"
#include "types/type/type_module.h"

/* No type has this many modifiers, so type_mod_in refuses a list that was cut to this length. */
enum { MODIFIERS_MAX = 4 };

static int encode_modifiers(struct kern_row *r, uint32_t type, struct err *err)
{
    int32_t modifiers[MODIFIERS_MAX] = {0}, typmod;
    uint32_t count = 0;
    const struct type_modifier *modifier = type_module_modifier(type);
    struct array list;
    struct datum item, number;
    if (!array_open(&r->arg[0].u.bytes, &list) || list.n_dims != 1)
        return err_set(err, ERR_ARRAY_SUBSCRIPT_ERROR, "typmod array must be one-dimensional");
    while (count < MODIFIERS_MAX && array_next(&list, &item)) {
        if (item.null)
            return err_set(err, ERR_NULL_VALUE_NOT_ALLOWED, "typmod array must not contain nulls");
        const char *text = (const char *)view_data(&item.u.bytes);
        if (!count && modifier && modifier->read_word
                ? modifier->read_word(arena_strndup(r->arena, text, item.u.bytes.len),
                                      &number.u.i32, err)
                : type_in(&type_env_default, TYPE_INT4, -1, text, item.u.bytes.len, r->arena,
                          &number, err))
            return err->code;
        modifiers[count++] = number.u.i32;
    }
    return type_mod_in(type, modifiers, count, &typmod, err) ? (int)err->code : give_i32(r, typmod);
}

ROW_KERNEL(typmod_in)
{
    uint32_t count;
    const struct type_info *types = type_table(&count);
    for (uint32_t i = 0; i < count; i++)
        if (types[i].modin == r->call->info->oid)
            return encode_modifiers(r, types[i].oid, err);
    return err_set(err, ERR_INTERNAL_ERROR, "no type uses %s", r->call->info->name);
}
