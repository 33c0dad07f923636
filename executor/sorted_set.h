/* sorted_set.h: a set of rows in a temporary file, which is built once and then searched.
 *
 * The rows are sorted and stored in small pages. The last row of each page stays in memory. A
 * search sorts its batch, and reads each page that may hold one of its rows once.
 */
#ifndef CAIRN_EXECUTOR_SORTED_SET_H
#define CAIRN_EXECUTOR_SORTED_SET_H

#include "executor/sorter.h"

struct sorted_set;

/* Creates a set whose rows have one column for each key. */
struct sorted_set *sorted_set_create(struct exec *x, struct sort_keys keys);
void sorted_set_destroy(struct sorted_set *set); /* Does nothing for NULL. */
MUST_CHECK int sorted_set_add(struct sorted_set *set, struct batch *rows, struct err *err);
/* Adds the rows of a file whose batches are in key order. */
MUST_CHECK int sorted_set_add_run(struct sorted_set *set, struct spill *take_run, struct err *err);
/* Adds the rows of a finished set with the same keys, which can then only be destroyed. */
MUST_CHECK int sorted_set_absorb(struct sorted_set *set, struct sorted_set *other, struct err *err);
/* Ends the additions, writes the pages, and adds the bytes written to *spilled_bytes. The
 * index is charged even if that exceeds the statement's limit. */
MUST_CHECK int sorted_set_finish(struct sorted_set *set, uint64_t *spilled_bytes, struct err *err);
/* Sets is_found[row] for each live row that is in the set. */
MUST_CHECK int sorted_set_find(struct sorted_set *set, struct batch *rows, bool *is_found,
                               struct err *err);
/* These functions list the rows of a finished set. The page belongs to the caller. */
uint32_t sorted_set_page_count(const struct sorted_set *set);
MUST_CHECK int sorted_set_read_page(struct sorted_set *set, uint32_t number, struct batch **out,
                                    struct err *err);

#endif
