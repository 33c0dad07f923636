/* trigram.h: trigram extraction for pg_trgm.
 *
 * A word is a run of letters and digits, converted to lower case and padded with two spaces in
 * front and one at the end. A trigram is three consecutive characters of a word, encoded in 24
 * bits. The code is the three bytes themselves, or PostgreSQL's checksum of the bytes if the
 * characters need more than three. Indexes store these codes.
 */
#ifndef CAIRN_EXTENSIONS_PG_TRGM_TRIGRAM_H
#define CAIRN_EXTENSIONS_PG_TRGM_TRIGRAM_H

#include "base/arena.h"

struct trigrams {
    uint32_t *items; /* The trigram codes, allocated in the caller's arena. */
    uint32_t n;
};

/* The mask for a trigram code, and the word boundary flags that only trigrams_in_order leaves set.
 */
enum { TRIGRAM_MASK = 0xffffff, TRIGRAM_BEGINS_WORD = 1 << 24, TRIGRAM_ENDS_WORD = 1 << 25 };

/* Stores the distinct trigrams of a text in *out, in ascending order. */
int trigrams_of_text(const uint8_t *text, size_t len, struct arena *arena, struct trigrams *out,
                     struct err *err) MUST_CHECK;
/* Stores in *out the distinct trigrams, in ascending order, that every text matching the LIKE or
 * ILIKE pattern must contain. The list may be empty. */
int trigrams_of_like(const uint8_t *pattern, size_t len, struct arena *arena, struct trigrams *out,
                     struct err *err) MUST_CHECK;
/* Stores all trigrams of a text in *out, in text order and with the word boundary flags. */
int trigrams_in_order(const uint8_t *text, size_t len, struct arena *arena, struct trigrams *out,
                      struct err *err) MUST_CHECK;
/* Sorts the trigrams in ascending order, removes duplicates and clears the flags. */
void trigrams_sort(struct trigrams *t);

#endif
