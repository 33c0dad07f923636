/* mark.h: marks the uses of columns in the planner's statements, for conversion.h.
 *
 * A mark is "{USE TABLE_OID ATTNUM TEXT}". A statement has no other braces outside quotes.
 */
#ifndef CAIRN_EXTENSIONS_POSTGRES_FDW_MARK_H
#define CAIRN_EXTENSIONS_POSTGRES_FDW_MARK_H

#include "base/buf.h"

enum fdw_use {
    FDW_READ = 'r', /* The text refers to the column. */
    /* The same, in a comparison to which neither the width of an integer nor a deterministic
     * collation matters. The column is left alone in those cases, so that its indexes apply. */
    FDW_COMPARE = 'c',
    FDW_ASSIGN = 'a' /* The text is the column's new value, and may contain marks. */
};

struct fdw_mark {
    enum fdw_use use;
    uint32_t table_oid;
    int32_t attnum;
};

/* The caller writes the marked text between these two calls. */
void fdw_mark_begin(struct buf *sql, enum fdw_use use, uint32_t table_oid, int32_t attnum);
void fdw_mark_end(struct buf *sql);

/* Returns the first brace that is not in a literal or a quoted name, or the end of `sql`. */
const char *fdw_mark_find_brace(const char *sql);
/* Reads the head of the mark at `brace`, and returns the start of the marked text. */
const char *fdw_mark_read(const char *brace, struct fdw_mark *out);
/* Appends a statement as it is sent if all its columns are declared correctly. */
void fdw_mark_strip(const char *sql, struct buf *out);

#endif
