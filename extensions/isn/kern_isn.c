/* kern_isn.c: the functions of isn. The comparisons and hash functions are those of bigint. */
#include <inttypes.h>

#include "extensions/isn/isn.h"
#include "types/func/kern_row.h"

ROW_KERNEL(isn_is_valid)
{
    return give_bool(r, !(r->arg[0].u.i64 & ISN_INVALID));
}

ROW_KERNEL(isn_make_valid)
{
    return give_i64(r, r->arg[0].u.i64 & ~(int64_t)ISN_INVALID);
}

ROW_KERNEL(isn_from_ean13)
{
    uint64_t number = isn_number(&r->arg[0]);
    enum isn_kind found = isn_kind_of_number(number);
    enum isn_kind wanted = isn_kind_of_type(r->call->info->result);
    if (found == wanted)
        return give(r, r->arg[0]);
    const char *source =
        found == ISN_EAN13 ? "EAN13" : arena_printf(r->arena, "EAN13(%s)", isn_kind_name(found));
    return err_set(err, ERR_INVALID_TEXT_REPRESENTATION,
                   "cannot cast %s to %s for number: \"%013" PRIu64 "\"", source,
                   isn_kind_name(wanted), number);
}

ROW_KERNEL(isn_is_weak)
{
    const char *value = NULL;
    int rc = kern_row_setting(r, ISN_WEAK_SETTING, &value, err);
    return rc ? rc : give_bool(r, value && strcmp(value, "on") == 0);
}

ROW_KERNEL(isn_set_weak)
{
    enum { SET_CONFIG = 2078 };
    const char *value = r->arg[0].u.b ? "on" : "off";
    struct datum set, args[] = {datum_bytes(ISN_WEAK_SETTING, sizeof ISN_WEAK_SETTING - 1),
                                datum_bytes(value, (uint32_t)strlen(value)),
                                {.kind = PHYS_BOOL, .dec_scale = -1}};
    int rc = kern_row_call(r, SET_CONFIG, args, &set, err);
    return rc ? rc : give(r, r->arg[0]);
}
