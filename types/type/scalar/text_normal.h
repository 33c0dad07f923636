/* text_normal.h: Unicode's normal forms. "e" with an accent behind it and "é" look alike and are
 * other bytes; in one form they are the same. NFC puts together, NFD takes apart, the K forms also
 * replace what only looks different ("ﬁ" by "fi").
 */
#ifndef CAIRN_TYPES_TYPE_SCALAR_TEXT_NORMAL_H
#define CAIRN_TYPES_TYPE_SCALAR_TEXT_NORMAL_H

#include "base/buf.h"
#include "base/mem.h"

enum text_normal { TEXT_NFC, TEXT_NFD, TEXT_NFKC, TEXT_NFKD };

/* False: no form is called so. */
bool text_normal_form(const char *name, size_t len, enum text_normal *out);
/* Appends valid UTF-8's normal form. */
void text_normalize(const uint8_t *data, size_t len, enum text_normal form, struct arena *scratch,
                    struct buf *out);

#endif
