/* text_normal.h: Unicode normalization. An "e" followed by a combining accent looks like "é" but
 * has different bytes, and normalization makes the two equal. NFC composes characters and NFD
 * decomposes them. NFKC and NFKD also replace compatibility characters, for example "ﬁ" with "fi".
 */
#ifndef CAIRN_TYPES_TYPE_SCALAR_TEXT_NORMAL_H
#define CAIRN_TYPES_TYPE_SCALAR_TEXT_NORMAL_H

#include "base/buf.h"
#include "base/mem.h"

enum text_normal { TEXT_NFC, TEXT_NFD, TEXT_NFKC, TEXT_NFKD };

/* Looks up a normalization form by name, ignoring case. Returns false if the name is unknown. */
bool text_normal_form(const char *name, size_t len, enum text_normal *out);
/* Appends the normalized form of `data`, which must be valid UTF-8, to `out`. */
void text_normalize(const uint8_t *data, size_t len, enum text_normal form, struct arena *scratch,
                    struct buf *out);

#endif
