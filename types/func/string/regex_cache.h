/* regex_cache.h: the compiled regular expressions of one call site.
 *
 * The cache starts with room for a few patterns. It grows whenever a pattern that it has evicted
 * occurs again, as the patterns of a join's inner side do, and shrinks if it takes too much memory.
 * Patterns that never recur therefore cost no memory.
 */
#ifndef CAIRN_TYPES_FUNC_STRING_REGEX_CACHE_H
#define CAIRN_TYPES_FUNC_STRING_REGEX_CACHE_H

#include "types/func/func.h"
#include "types/regex/regex.h"

/* Returns the compiled pattern, which is valid until the next lookup at this call site. The cache
 * is the site's state. Fails as regex_open does. */
MUST_CHECK int regex_cache_get(struct func_call *call, const struct bytes_view *pattern,
                               uint32_t flags, struct regex **out, struct err *err);
/* Returns how many patterns have been compiled for the state of a call site. */
uint64_t regex_cache_compile_count(const struct func_state *state);

#endif
