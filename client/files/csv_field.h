/* csv_field.h: writes a field of a CSV file. */
#ifndef CAIRN_CLIENT_FILES_CSV_FIELD_H
#define CAIRN_CLIENT_FILES_CSV_FIELD_H

#include "base/buf.h"

/* Returns true if a spreadsheet could evaluate the text. */
bool csv_field_is_formula(const char *text, size_t len);
/* Returns true if the text must be quoted in a file with this delimiter. */
bool csv_field_needs_quotes(const char *text, size_t len, char delimiter);
/* Appends nothing if `text` is NULL. With `is_guarded`, an apostrophe precedes a formula. */
void csv_field_put(struct buf *out, const char *text, size_t len, char delimiter, bool is_guarded);

#endif
