/* export_header.h: writes the header of an exported CSV file so that the file imports unchanged.
 *
 * The import's own reader tries the first rows. Only if it stops or changes a value does the file
 * get the mark that csv_mark.h describes.
 */
#ifndef CAIRN_CLIENT_FILES_EXPORT_HEADER_H
#define CAIRN_CLIENT_FILES_EXPORT_HEADER_H

#include "client/files/export_file.h"
#include "client/files/mapping.h"

struct export_column {
    const char *name;
    bool is_typed;          /* It has numbers, dates or booleans, which an import may convert. */
    bool needs_text;        /* A new table would change a value unless the heading is quoted. */
    bool is_quoted;         /* Its heading is quoted although it need not be. */
    bool may_carry_mark;    /* A quoted heading does not change its inferred type. */
    enum mapping_kind kind; /* What an import infers from the first rows. */
};

struct export_header {
    const struct export_options *options;
    struct export_column columns[SOURCE_COLUMNS_MAX];
    int count;
    bool needs_mark, is_marked;
    bool is_outdated;    /* A later row needs a header other than the one that was written. */
    bool has_open_total; /* The latest row has a label of totals. */
    struct buf scratch;
};

/* Appends the header for the first rows of the file, and respects what an earlier pass found.
 * A mark also quotes one value in `rows`. */
MUST_CHECK int export_header_put(struct export_header *h, struct buf *rows, uint64_t row_count,
                                 struct buf *out, struct err *err);
/* Examines a row after those first rows. `values` is NULL after the last row. */
void export_header_watch(struct export_header *h, const char *const *values);
/* Prints the options that an import of the file still needs. */
void export_header_advise(const struct export_header *h);
void export_header_done(struct export_header *h);

#endif
