/* csv_mark.h: the needless quotation marks that identify a CSV file as an export.
 *
 *     id,"bins"
 *     "1",1e5
 *     2,1e6
 *
 * The header quotes a heading without need, and leaves another one bare. Other writers do that too,
 * but they quote values by a rule. An export therefore also quotes exactly one value without need,
 * the marked value. CSV readers get the same values. An import takes every line below the header as
 * a row, and keeps the text below a quoted heading as it is.
 */
#ifndef CAIRN_CLIENT_FILES_CSV_MARK_H
#define CAIRN_CLIENT_FILES_CSV_MARK_H

#include "client/files/source.h"

/* The search for the marked value. */
struct csv_mark {
    bool is_heading_quoted[SOURCE_COLUMNS_MAX];
    bool has_passed_value, is_found;
};

/* Returns true for the marked value, which is the first value if its heading is bare, and otherwise
 * the second. The caller passes the values that need no quotation marks, in reading order. */
bool csv_mark_selects(struct csv_mark *mark, int column, struct field value);
/* Quotes the marked value in rows that an export has written, if they have one. */
void csv_mark_quote_value(struct csv_mark *mark, struct buf *rows, char delimiter);
/* A single heading is marked if it is a quoted word. The caller must then rule out a program that
 * quotes every field. */
bool csv_mark_is_present(const struct field *headings, int count, char delimiter);

#endif
