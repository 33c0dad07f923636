/* The version of Unicode and its assigned code points, according to the ICU library. */
#include <unicode/uchar.h>

#include "types/func/kern_row.h"
#include "types/type/scalar/text.h"

ROW_KERNEL(unicode_version)
{
    UVersionInfo version;
    u_getUnicodeVersion(version);
    buf_printf(r->text, "%d.%d", version[0], version[1]);
    return give_text(r);
}

ROW_KERNEL(unicode_assigned)
{
    const uint8_t *at = row_data(r, 0), *end = at + row_len(r, 0);
    for (uint32_t len, count = 0; at < end; at += len) {
        if (compute_byte(count++))
            return compute_check(0, err);
        if (!u_isdefined((UChar32)text_decode(at, end, &len)))
            return give_bool(r, false);
    }
    return give_bool(r, true);
}
