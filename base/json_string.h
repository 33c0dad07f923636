/* json_string.h: writes text as a JSON string, for status reports, the audit log and CLI output.
 *
 * The SQL types json and jsonb have their own writer (types/type/json.h), which must match
 * PostgreSQL byte for byte. */
#ifndef CAIRN_BASE_JSON_STRING_H
#define CAIRN_BASE_JSON_STRING_H

#include "base/buf.h"

/* Appends `len` bytes of text as a quoted JSON string. The result is valid JSON on a single line
 * and has no character that a terminal executes. If the text is not valid UTF-8, each byte above
 * 127 is escaped as if it were Latin-1. */
void json_string_put(struct buf *out, const char *text, size_t len);

#endif
