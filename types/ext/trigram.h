/* trigram.h: the trigrams of pg_trgm.
 *
 * A word is a run of letters and digits, in lower case, with two blanks before it and one behind.
 * A trigram is three of its characters in a row, as 24 bits: their bytes, or where they have more
 * than three, PostgreSQL's sum over them. Indexes hold these numbers.
 */
#ifndef CAIRN_TYPES_EXT_TRIGRAM_H
#define CAIRN_TYPES_EXT_TRIGRAM_H

#include "base/arena.h"

struct trigrams {
    uint32_t *items; /* in the arena */
    uint32_t n;
};

/* Only where trigrams come in the text's order: */
enum { TRIGRAM_MASK = 0xffffff, TRIGRAM_BEGINS_WORD = 1 << 24, TRIGRAM_ENDS_WORD = 1 << 25 };

/* Ascending, each once. */
int trigrams_of_text(const uint8_t *text, size_t len, struct arena *arena, struct trigrams *out,
                     struct err *err) MUST_CHECK;
/* The same of those that every text has which matches a LIKE or ILIKE pattern. May be none. */
int trigrams_of_like(const uint8_t *pattern, size_t len, struct arena *arena, struct trigrams *out,
                     struct err *err) MUST_CHECK;
/* All, in the text's order, with the two flags. */
int trigrams_in_order(const uint8_t *text, size_t len, struct arena *arena, struct trigrams *out,
                      struct err *err) MUST_CHECK;
/* Makes them ascending and unique, without flags. */
void trigrams_sort(struct trigrams *t);

#endif
