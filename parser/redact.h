/* redact.h: removes constants from the text of a statement.
 *
 * The function looks only at quotes and comments, so it also accepts text that does not parse or
 * has been truncated at any point. An unterminated quote hides everything up to the end of the
 * text.
 */
#ifndef CAIRN_PARSER_REDACT_H
#define CAIRN_PARSER_REDACT_H

#include "base/buf.h"

/* Appends `text` to `out` with each string and number replaced by `?`. Each run of white space and
 * comments becomes one space, so that padding cannot push the statement out of the `out_max` bytes
 * that are written. Returns false if the result did not fit. */
bool redact_constants(const char *text, size_t len, size_t out_max, struct buf *out);

#endif
