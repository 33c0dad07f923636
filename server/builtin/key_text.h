/* key_text.h: prints the bounds of tablets as SQL values, such as (42, 'Ada'). */
#ifndef CAIRN_SERVER_BUILTIN_KEY_TEXT_H
#define CAIRN_SERVER_BUILTIN_KEY_TEXT_H

#include "planner/catalog/physical.h"
#include "types/type/type.h"

struct key_format {
    const struct type_env *types;
    const struct phys_part *parts;
    uint32_t part_count;
    struct arena *arena;
};

/* Returns the text of a key or a prefix of one, without control characters. Bytes that do not give
 * back a value, such as a sort key, are printed like a bytea. */
const char *key_text(const struct key_format *format, const uint8_t *key, uint32_t key_len);

#endif
