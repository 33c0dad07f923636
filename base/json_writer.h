/* json_writer.h: writes JSON for status reports, the HTTP API, the audit log and CLI output.
 *
 * The SQL types json and jsonb have their own writer (base/json/json.h), which must match
 * PostgreSQL byte for byte. So has the server log (runtime/log_json.h), which may not allocate. */
#ifndef CAIRN_BASE_JSON_WRITER_H
#define CAIRN_BASE_JSON_WRITER_H

#include <stdarg.h>

#include "base/buf.h"

/* Appends `len` bytes of text as a quoted JSON string. The result is valid JSON on a single line
 * and has no character that a terminal executes. If the text is not valid UTF-8, each byte above
 * 127 is escaped as if it were Latin-1. */
void json_string_put(struct buf *out, const char *text, size_t len);
/* Appends like buf_printf, except that a %s in double quotes becomes a JSON string, or null if its
 * argument is NULL. Any other %s is copied as it is. The other conversions are %.*s, and %c,
 * %d, %u, %x, %f and %g with their modifiers. */
void json_printf(struct buf *out, const char *format, ...) __attribute__((format(printf, 2, 3)));
void json_vprintf(struct buf *out, const char *format, va_list args)
    __attribute__((format(printf, 2, 0)));
/* Appends a member with a string value, after a comma unless it is the first. Appends nothing if
 * `text` is NULL. */
void json_put_member(struct buf *out, const char *name, const char *text);

#endif
