/* header_rows.h: finds a header of several rows by its words above columns of numbers, and joins
 * its cells into names. */
#ifndef CAIRN_CLIENT_FILES_HEADER_ROWS_H
#define CAIRN_CLIENT_FILES_HEADER_ROWS_H

#include "client/files/source.h"

struct header_rows {
    uint64_t first, last; /* Both are 0 if the rows do not show a header. */
};

/* Examines the rows around `line`, which is the header if `is_settled`, and otherwise the first
 * full row. The source must be rewound after either function. */
struct header_rows header_rows_find(const struct source *s, uint64_t line, bool is_settled);
/* Names the columns of an open source after its lines from `header_line` to `header_end`. The rows
 * above them complete the names that are missing or repeated. */
void header_rows_name(struct source *s);

#endif
