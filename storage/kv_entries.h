/* kv_entries.h: writes rows that are already encoded and sorted, such as the entries of a new
 * index. */
#ifndef CAIRN_STORAGE_KV_ENTRIES_H
#define CAIRN_STORAGE_KV_ENTRIES_H

#include "base/varint.h"
#include "storage/kv.h"

struct kv_entry {
    const uint8_t *key, *row; /* The row has the format of base/encoding/row.h. */
    uint32_t key_len, row_len;
    uint16_t shard;
};

/* Rows of one tablet in ascending key order, in the format of a request:
 *
 *     entry := shard (varint), key (sized), row (sized)
 */
struct kv_entries {
    struct buf bytes;
    uint32_t count;
    uint16_t shard;
};

static inline void kv_entries_add(struct kv_entries *list, const struct kv_entry *entry)
{
    struct buf *out = &list->bytes;
    buf_reserve(out, (size_t)3 * VARINT_BYTES_MAX + entry->key_len + entry->row_len);
    uint8_t *at = varint_put(varint_put(out->data + out->len, entry->shard), entry->key_len);
    out->len = (size_t)(at - out->data);
    buf_put(out, entry->key, entry->key_len);
    out->len = (size_t)(varint_put(out->data + out->len, entry->row_len) - out->data);
    buf_put(out, entry->row, entry->row_len);
    list->shard = entry->shard;
    list->count++;
}

/* Decodes the next entry, or sets in->bad. */
static inline struct kv_entry kv_entry_take(struct buf_reader *in)
{
    struct kv_entry entry = {.shard = (uint16_t)varint_take(in)};
    entry.key_len = (uint32_t)varint_take(in);
    entry.key = buf_take(in, entry.key_len);
    entry.row_len = (uint32_t)varint_take(in);
    entry.row = buf_take(in, entry.row_len);
    return entry;
}

/* Acts as kv_bulk_write. While kv_storage_is_private holds, several fibers may call it at once. */
int kv_entries_load(struct task *task, struct kv_txn *txn, const struct kv_schema *schema,
                    const struct kv_entries *entries, uint8_t *results, struct err *err) MUST_CHECK;

/* An index that writers already maintain, and the snapshot of the rows whose entries it gets. */
struct kv_backfill {
    struct kv *kv;
    const struct kv_schema *index;
    bool is_unique;
    hlc_time read_ts;
    uint64_t lock_timeout_ns; /* 0 means no limit. */
};

/* Commits the entries that no writer has made obsolete, without row locks (index-builds.md). It
 * waits for locked keys, survives changes of leader, and may be repeated. The result for each entry
 * is one of these:
 *
 *     KV_ROW_OK       The entry's row needs nothing more.
 *     KV_ROW_EXISTS   Another row had the same unique key at the snapshot.
 *     KV_ROW_CHANGED  The unique key was written since, so the row must be read again.
 *
 * Fails with serialization_failure (40001) if the index has other tablets by now, or if the
 * snapshot has become too old.
 */
int kv_entries_backfill(struct task *task, const struct kv_backfill *backfill,
                        const struct kv_entries *entries, uint8_t *results,
                        struct err *err) MUST_CHECK;

#endif
