/* letters.h: the character classes and cases of a regular expression under a collation.
 *
 * `letters` is the first character of the rules in the pattern's tag (type/collator_tag.h): 'c' for
 * ASCII, 's' and 'f' for the built-in provider, and any other for ICU. It is 0 for a pattern
 * without a tag, which has the classes of the C library (chars.h).
 */
#ifndef CAIRN_TYPES_REGEX_LETTERS_H
#define CAIRN_TYPES_REGEX_LETTERS_H

#include "types/regex/chars.h"

enum { LETTERS_ASCII = 'c' };

/* Returns the last character that may have another case. */
static inline uint32_t letters_last_cased(uint8_t letters)
{
    return letters == LETTERS_ASCII ? 127 : UINT32_MAX;
}

struct icu_library;
/* Adds the members of a class to `set`. `library` is that of the tag, if there is one. */
void letters_add_class(uint8_t letters, const struct icu_library *library, struct char_set *set,
                       struct arena *arena, enum char_class class);

#endif
