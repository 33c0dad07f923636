/* redact.h: a statement's text without its values.
 *
 * It goes by quotes and comments alone, so that it also takes text that does not parse, or is cut
 * anywhere: what a quote opens and nothing closes is hidden to the end.
 */
#ifndef CAIRN_PARSER_REDACT_H
#define CAIRN_PARSER_REDACT_H

#include "base/buf.h"

/* Appends the text with `?` for each string and number, and without comments. */
/* Each run of white space and comments becomes one space, so that padding cannot push the statement
 * out of the `out_max` bytes that are written. Returns false if the result did not fit. */
bool blank_constants(const char *text, size_t len, size_t out_max, struct buf *out);
/* In place: the text ends with `?` where a string follows the word PASSWORD, at whatever depth of
 * quoting. */
void blank_passwords(char *text);

#endif
