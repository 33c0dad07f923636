/* zone.h: a time zone told to a function: an abbreviation, a full name, a POSIX specification or an
 * offset. */
#ifndef CAIRN_TYPES_FUNC_ZONE_H
#define CAIRN_TYPES_FUNC_ZONE_H

#include "types/func/func.h"
#include "types/type/datetime/tz.h"

struct zone_ref {
    const struct tz *zone;
    int32_t seconds; /* east, when fixed */
    bool fixed;
    const struct bytes_view *name; /* The argument that zone_find last resolved, or NULL. */
};

/* Resolves a name unless *out is its result already. *out must be zero before the first call. */
int zone_find(struct func_call *call, const struct bytes_view *name, struct zone_ref *out,
              struct err *err) MUST_CHECK;

#endif
