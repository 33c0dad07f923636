/* sst_index.h: stores a large block index in parts, so that a lookup reads and caches only one.
 *
 *     index      part | part | ... Each part is an index block (sst_format.h) of consecutive data
 *                blocks. The footer's extent covers all parts.
 *     directory  the end of the properties' body, absent if there is only one part. It has the
 *                layout of an index block's body, with an entry for each part: its extent,
 *                its last key and, as `rows`, the data blocks of this and all earlier parts.
 *
 * The directory stays in memory with the file's properties. A version chain never spans two parts.
 * Readers of a whole file call sst_file_index, which joins the parts.
 */
#ifndef CAIRN_STORAGE_SST_SST_INDEX_H
#define CAIRN_STORAGE_SST_SST_INDEX_H

#include "storage/sst/sst_file.h"

/* Replaces the index block from out->data[at] to the end of `out` by its parts, and fills the empty
 * `directory`. `origin` is the place of out->data[0]. */
void sst_index_partition(struct buf *out, size_t at, struct sst_place origin,
                         struct buf *directory);
/* Makes `out` borrow the body of an index block. Returns false if the body is malformed. */
bool sst_index_parse(const uint8_t *body, size_t len, uint64_t file_bytes, struct sst_index *out);

/* Returns the first part whose last key is at least `key`, or else the last part. Something of the
 * file must have been read before. */
uint32_t sst_index_part_of(const struct sst_file *f, const void *key, size_t len);
struct sst_extent sst_index_part_extent(const struct sst_file *f, uint32_t part);

/* Returns a pinned part of the index. A number that is too large selects the last part. */
int sst_file_index_part(struct task *task, struct sst_file *f, uint32_t part,
                        struct sst_reads *reads, struct sst_index **out,
                        struct err *err) MUST_CHECK;
/* Returns the pinned part that sst_index_part_of selects. */
int sst_file_index_for(struct task *task, struct sst_file *f, const void *key, size_t len,
                       struct sst_reads *reads, struct sst_index **out, struct err *err) MUST_CHECK;
/* Reads the whole index from the disk, and returns it pinned. */
int sst_file_index_uncached(struct task *task, struct sst_file *f, struct sst_reads *reads,
                            struct sst_index **out, struct err *err) MUST_CHECK;

#endif
