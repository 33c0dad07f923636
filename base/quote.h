/* quote.h: encloses text in quotation marks. */
#ifndef CAIRN_BASE_QUOTE_H
#define CAIRN_BASE_QUOTE_H

#include "base/buf.h"

/* Appends text between two marks, and writes `escape` before each mark and each escape in it. SQL's
 * names and strings use their mark as the escape, and array elements use a backslash. It does not
 * yield. */
void quote_put(struct buf *out, const void *text, size_t len, char mark, char escape);

#endif
