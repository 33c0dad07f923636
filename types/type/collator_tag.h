/* collator_tag.h: a prefix that carries a collation's rules to the function that reads a text.
 *
 *     0 | rules | 0 | text
 *
 * The binder tags regular expressions, JSON paths, the input of text search and the bounds of
 * ranges, and ranges store their tags. A user's text cannot be mistaken for a tagged one, because
 * it never has a zero byte.
 */
#ifndef CAIRN_TYPES_TYPE_COLLATOR_TAG_H
#define CAIRN_TYPES_TYPE_COLLATOR_TAG_H

#include <string.h>

#include "base/buf.h"

static inline void collator_tag_put(struct buf *out, const char *rules)
{
    buf_put_u8(out, 0);
    buf_put(out, rules, strlen(rules) + 1);
}

/* Returns the length of the tag that starts `text`, or 0. The rules are the string at text + 1. */
static inline uint32_t collator_tag_length(const void *text, size_t len)
{
    const char *start = text, *end = len && !*start ? memchr(start + 1, 0, len - 1) : NULL;
    return end ? (uint32_t)(end - start) + 1 : 0;
}

#endif
