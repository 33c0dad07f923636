/* prefix.h: the text with which every match of an anchored regular expression starts. */
#ifndef CAIRN_TYPES_REGEX_PREFIX_H
#define CAIRN_TYPES_REGEX_PREFIX_H

#include "base/column.h"

/* Returns a prefix of all texts that `pattern` matches, in `arena`. It is empty if the pattern is
 * not anchored at the start of the text, or is invalid. Sets *is_whole if no longer text can
 * match. */
struct datum regex_prefix(const struct bytes_view *pattern, bool ignores_case, struct arena *arena,
                          bool *is_whole);

#endif
