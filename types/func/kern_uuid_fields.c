/* The functions that read the fields of a UUID of RFC 9562. */
#include "types/func/kern_row.h"
#include "types/type/datetime/datetime.h"

/* Returns -1 for the other variants of UUIDs, which have no version. */
static int version_of(const uint8_t *uuid)
{
    return (uuid[8] & 0xc0) == 0x80 ? uuid[6] >> 4 : -1;
}

ROW_KERNEL(uuid_extract_version)
{
    r->out.u.i16 = (int16_t)version_of(row_data(r, 0));
    return r->out.u.i16 < 0 ? give_null(r) : 0;
}

ROW_KERNEL(uuid_extract_timestamp)
{
    const int64_t us_from_1582_to_1970 = INT64_C(12219292800000000);
    uint64_t head = load_be64(row_data(r, 0));
    int version = version_of(row_data(r, 0));
    if (version == 7)
        return give_i64(r, (int64_t)(head >> 16) * 1000 + DATETIME_UNIX_EPOCH_US);
    if (version != 1)
        return give_null(r);
    uint64_t ticks = (head & 0xfff) << 48 | (head >> 16 & 0xffff) << 32 | head >> 32;
    return give_i64(r, (int64_t)(ticks / 10) - us_from_1582_to_1970 + DATETIME_UNIX_EPOCH_US);
}
