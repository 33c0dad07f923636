/* needed_reads.h: the timestamps at which each database may still be read (transactions.md, R33).
 *
 * A zeroed struct is the empty set. A range for which there is no room counts for all databases, so
 * the set may contain more than was added, but never less. Its container versions the encoding:
 *
 *     the ranges of all databases (time_ranges.h), u8 n, (u32 database, u64 first, u64 last) x n
 */
#ifndef CAIRN_STORAGE_TXN_GROUP_NEEDED_READS_H
#define CAIRN_STORAGE_TXN_GROUP_NEEDED_READS_H

#include "base/encoding/time_ranges.h"
#include "storage/kv_database.h"

enum { NEEDED_READS_SCOPED_MAX = 64 };

struct scoped_read {
    uint32_t database;
    hlc_time first, last;
};

struct needed_reads {
    struct time_ranges everywhere;
    uint32_t scoped_count;
    struct scoped_read scoped[NEEDED_READS_SCOPED_MAX]; /* Each applies to one database. */
};

/* Adds a range for one database, or for KV_ALL_DATABASES. */
void needed_reads_add(struct needed_reads *set, uint32_t database, hlc_time first, hlc_time last);
void needed_reads_add_all(struct needed_reads *set, const struct needed_reads *other);
/* Sets *out to the timestamps of a database. KV_ALL_DATABASES yields those of any database. */
void needed_reads_select(const struct needed_reads *set, uint32_t database,
                         struct time_ranges *out);

void needed_reads_put(struct buf *out, const struct needed_reads *set);
/* Decodes a set. If the input is malformed, it sets in->bad, empties *out and returns false. */
bool needed_reads_take(struct buf_reader *in, struct needed_reads *out);

#endif
