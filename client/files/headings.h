/* headings.h: matches the headings of a file with the columns of an existing table.
 *
 * Headings such as "Price ($)" and "Price (%)" have the same simplified name. A table that is
 * created for them has each heading in its column's comment, so that their order in later files
 * is irrelevant.
 */
#ifndef CAIRN_CLIENT_FILES_HEADINGS_H
#define CAIRN_CLIENT_FILES_HEADINGS_H

#include "client/files/mapping.h"

struct headings_target {
    const char *name, *comment;
    bool is_used;
};

/* Appends the comment that a new column needs, if any. */
void headings_put_comment(const struct mapping *m, int column, struct buf *out);
/* Sets the `target` of each column, or -1 if it has none. Fails if only the order could decide. */
MUST_CHECK int headings_match(struct mapping *m, struct headings_target *targets, int count,
                              struct err *err);

#endif
