/* vector_write.h: adds and removes entries for a transaction that has locked their table rows
 * (vector-indexes.md, Q1 to Q3 and Q8). A call takes at most BATCH_ROWS rows.
 *
 * The calls may advance the transaction's sequence number. They can wait for a transaction of
 * maintenance, to which lock_timeout does not apply.
 */
#ifndef CAIRN_EXTENSIONS_VECTOR_INDEX_VECTOR_WRITE_H
#define CAIRN_EXTENSIONS_VECTOR_INDEX_VECTOR_WRITE_H

#include "extensions/vector/index/vector_layout.h"

struct vector_write {
    struct vector_index index;
    const struct kv_read *statement;
    struct item_list row_keys; /* Its arena provides the working memory. */
    const float *points;       /* One for each row that is inserted. */
    bool is_bulk;              /* The statement loads the table with kv_bulk_write. */
    bool is_invalid;           /* A concurrent build may be filling the index. */
};

/* The rows must have no entries. */
int vector_write_insert(const struct vector_write *write, struct err *err) MUST_CHECK;
/* The rows need not have entries. */
int vector_write_remove(const struct vector_write *write, struct err *err) MUST_CHECK;

#endif
