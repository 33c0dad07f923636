/* like_prefix.h: the range of the texts that can match a LIKE pattern or a prefix. */
#ifndef CAIRN_TYPES_TYPE_LIKE_PREFIX_H
#define CAIRN_TYPES_TYPE_LIKE_PREFIX_H

#include "base/column.h"

/* Sets ends[0] to a prefix of all matching texts, and ends[1] to bytes that sort after them and are
 * not valid UTF-8. Without `has_wildcards`, the pattern is itself a prefix. */
void like_prefix_range(const struct bytes_view *pattern, bool has_wildcards, struct arena *arena,
                       struct datum ends[2]);

#endif
