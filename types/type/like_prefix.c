/* like_prefix.c: finds the fixed prefix of a pattern. */
#include "types/type/like_prefix.h"

#include "base/utf8.h"

enum { PREFIX_BYTES_MAX = 256 };

void like_prefix_range(const struct bytes_view *pattern, bool has_wildcards, struct arena *arena,
                       struct datum ends[2])
{
    const uint8_t *at = view_data(pattern), *end = at + pattern->len;
    uint8_t *prefix = arena_alloc(arena, PREFIX_BYTES_MAX + 1);
    uint32_t length = 0;
    for (; at < end && length <= PREFIX_BYTES_MAX; at++) {
        if (has_wildcards && (*at == '%' || *at == '_' || (*at == '\\' && ++at == end)))
            break;
        prefix[length++] = *at;
    }
    length = (uint32_t)utf8_cut(prefix, length, PREFIX_BYTES_MAX);
    prefix[length] = UINT8_MAX;
    ends[0] = datum_bytes(prefix, length);
    ends[1] = datum_bytes(prefix, length + 1);
}
