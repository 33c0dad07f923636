/* sst_rows.h: adds many rows to a table file, one column at a time.
 *
 * This is for rows that are not deleted, have no long values, and each have a new key. The file is
 * the same as if sst_builder_add had received the rows one by one.
 */
#ifndef CAIRN_STORAGE_SST_SST_ROWS_H
#define CAIRN_STORAGE_SST_SST_ROWS_H

#include "base/encoding/history.h"
#include "storage/sst/enc_build.h"
#include "storage/sst/sst_builder.h"
#include "storage/sst/sst_format.h"

enum { SST_ROWS_MAX = 256 };
enum { SST_WIDE_BYTES_MIN = 16 }; /* Only longer values are ever stored in pages. */

struct sst_rows {
    uint32_t count;
    struct history_version versions[SST_ROWS_MAX];
    struct vec *columns; /* There is one for each column of the schema. */
    /* What each row adds to the size of a block, and how much of that is in wide values. */
    uint32_t bytes[SST_ROWS_MAX], wide_bytes[SST_ROWS_MAX];
};

/* Fills in the fields after `versions`. Returns false if a row is malformed or has a long value. */
bool sst_rows_decode(struct sst_rows *rows, const struct kv_schema *schema, struct arena *arena);
/* Appends the values of the rows from `from` to before `to`. */
void sst_rows_put_column(const struct vec *column, uint32_t from, uint32_t to,
                         struct enc_build *out);
/* Adds the rows from `from` on while they fit into the current block and the file is smaller than
 * `file_bytes_max`. Returns the position of the next row, which needs sst_builder_add. */
uint32_t sst_builder_add_rows(struct sst_builder *b, const struct sst_rows *rows, uint32_t from,
                              uint64_t file_bytes_max);

#endif
