/* collator_latin.h: builds ICU's sort keys for Latin texts from a table.
 *
 * A sort key has three levels, which hold the weights of the base letters, accents and cases:
 *
 *     primary weights | 1 | secondary weights | 1 | tertiary weights | 0
 *
 * In the last two, one byte stands for a run of the common weight. The table is read from the keys
 * that the loaded library gives to single characters. Indexes store the result, so it must equal
 * ICU's key. A character is therefore left out if it ends a contraction, or if any test text with
 * it gets another key from ICU.
 */
#ifndef CAIRN_TYPES_TYPE_COLLATOR_LATIN_H
#define CAIRN_TYPES_TYPE_COLLATOR_LATIN_H

#include "base/buf.h"

struct collator;
struct collator_latin;

/* Returns a table that the caller frees with free(), or NULL if the collator has options under
 * which keys have another form. This takes some milliseconds. */
struct collator_latin *collator_latin_create(const struct collator *c);
/* Appends the sort key of a text, and reserves `len` more bytes. Returns false and appends nothing
 * if the text is very long or has a character that the table lacks. */
bool collator_latin_put_key(const struct collator_latin *table, const uint8_t *text, uint32_t len,
                            struct buf *out);

#endif
