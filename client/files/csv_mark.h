/* csv_mark.h: recognizes the header that marks a CSV file as an export.
 *
 * Other programs quote all headings, or those with certain characters. A marked header quotes a
 * heading for no such reason, and leaves another one bare. CSV readers see no difference. An import
 * takes every line below it as a row, and keeps the text below a quoted heading as it is.
 */
#ifndef CAIRN_CLIENT_FILES_CSV_MARK_H
#define CAIRN_CLIENT_FILES_CSV_MARK_H

#include "client/files/source.h"

/* A single heading is marked if it is a quoted word. The caller must then rule out a program that
 * quotes every field. */
bool csv_mark_is_present(const struct field *headings, int count, char delimiter);

#endif
