/* row_partitions.h: buffers rows in memory, divided by the highest bits of their hash.
 *
 * Each partition is a list of segments, and a segment holds rows of a fixed width. Long strings are
 * copied to blocks that belong to the partition, so reading a partition touches little other
 * memory. Nothing is moved or resized. A batch with another tag, or with other physical types than
 * the batch before it, starts new segments.
 *
 * Reading writes nothing to the buffer, so several cores may read it at once.
 */
#ifndef CAIRN_EXECUTOR_AGGREGATE_ROW_PARTITIONS_H
#define CAIRN_EXECUTOR_AGGREGATE_ROW_PARTITIONS_H

#include "base/column.h"

enum { ROW_PARTITION_BITS = 8, ROW_PARTITIONS = 1 << ROW_PARTITION_BITS };

static inline uint32_t row_partition_of(uint64_t hash)
{
    return (uint32_t)(hash >> (64 - ROW_PARTITION_BITS));
}

struct row_segment;

struct row_partitions {
    struct arena arena;
    struct row_partition *partitions; /* NULL while there are no rows. */
    struct row_layout *layout;        /* The layout of the last batch. */
    uint64_t row_count;
    uint64_t string_bytes;
};

void row_partitions_init(struct row_partitions *buffer, struct mem_account *account);
/* Frees all memory and leaves the buffer empty and usable. */
void row_partitions_clear(struct row_partitions *buffer);

/* Copies the live rows of a batch, whose columns are flattened in place. hashes[i] belongs to live
 * row i. Returns false, without adding a row, if the batch has too many bytes of long strings. */
bool row_partitions_add(struct row_partitions *buffer, uint32_t tag, struct batch *batch,
                        const uint64_t *hashes, bool keeps_hashes);

struct row_partition_reader {
    const struct row_partition *partition;
    const struct row_segment *next;
    uint32_t tag;     /* The tag of the batch that was read last. */
    uint64_t *hashes; /* Its hashes if they were kept, or NULL. */
};

struct row_partition_reader row_partitions_reader(const struct row_partitions *buffer,
                                                  uint32_t partition);
/* Returns the next rows of the partition, or NULL at its end. Long strings point into the buffer.
 */
struct batch *row_partitions_read(struct row_partition_reader *reader, struct mem_account *account);

#endif
