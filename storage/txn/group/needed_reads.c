/* needed_reads.c: combines and encodes the timestamps that readers need. */
#include "storage/txn/group/needed_reads.h"

#include <assert.h>

void needed_reads_add(struct needed_reads *set, uint32_t database, hlc_time first, hlc_time last)
{
    assert(first <= last);
    if (time_ranges_contain(&set->everywhere, first, last))
        return;

    for (struct scoped_read *read = set->scoped; read < set->scoped + set->scoped_count; read++) {
        bool overlaps = first <= read->last && read->first <= last;
        if (read->database != database || !overlaps)
            continue;
        read->first = first < read->first ? first : read->first;
        read->last = last > read->last ? last : read->last;
        return;
    }

    if (database == KV_ALL_DATABASES || set->scoped_count == NEEDED_READS_SCOPED_MAX)
        time_ranges_add(&set->everywhere, first, last);
    else
        set->scoped[set->scoped_count++] = (struct scoped_read){database, first, last};
}

void needed_reads_add_all(struct needed_reads *set, const struct needed_reads *other)
{
    time_ranges_add_all(&set->everywhere, &other->everywhere);
    for (uint32_t i = 0; i < other->scoped_count; i++) {
        const struct scoped_read *read = &other->scoped[i];
        needed_reads_add(set, read->database, read->first, read->last);
    }
}

void needed_reads_select(const struct needed_reads *set, uint32_t database, struct time_ranges *out)
{
    *out = set->everywhere;
    for (uint32_t i = 0; i < set->scoped_count; i++)
        if (database == KV_ALL_DATABASES || database == set->scoped[i].database)
            time_ranges_add(out, set->scoped[i].first, set->scoped[i].last);
}

void needed_reads_put(struct buf *out, const struct needed_reads *set)
{
    time_ranges_put(out, &set->everywhere);
    buf_put_u8(out, (uint8_t)set->scoped_count);
    for (uint32_t i = 0; i < set->scoped_count; i++) {
        buf_put_le32(out, set->scoped[i].database);
        buf_put_le64(out, set->scoped[i].first);
        buf_put_le64(out, set->scoped[i].last);
    }
}

bool needed_reads_take(struct buf_reader *in, struct needed_reads *out)
{
    out->scoped_count = 0;
    uint32_t count = time_ranges_take(in, &out->everywhere) ? buf_take_u8(in) : 0;
    for (uint32_t i = 0; i < count && !in->bad; i++) {
        uint32_t database = buf_take_le32(in);
        hlc_time first = buf_take_le64(in);
        hlc_time last = buf_take_le64(in);
        in->bad |= first > last;
        if (!in->bad)
            needed_reads_add(out, database, first, last);
    }

    if (in->bad)
        out->everywhere.count = out->scoped_count = 0;
    return !in->bad;
}
