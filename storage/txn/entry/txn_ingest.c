/* txn_ingest.c: encodes and decodes the metadata of ingest tablets, the private tablets whose files
 * a table takes over after a large transaction commits. */
#include "storage/txn/entry/txn_ingest.h"

#include <assert.h>

#include "storage/txn/entry/txn_spill.h"

enum { MODE_BITS = 3 };

hlc_time txn_ingest_ts(struct txn_ingest_version v)
{
    assert(v.since <= v.seq && v.seq - v.since <= TXN_INGEST_LOCK_AGE_MAX &&
           !(v.mode >> MODE_BITS));
    return txn_spill_ts(v.seq, (v.seq - v.since) << MODE_BITS | v.mode);
}

struct txn_ingest_version txn_ingest_version_of(hlc_time ts)
{
    uint32_t seq = (uint32_t)(ts >> TXN_SPILL_BATCH_BITS);
    return (struct txn_ingest_version){
        .seq = seq,
        .since = seq - ((uint32_t)(ts >> MODE_BITS) & TXN_INGEST_LOCK_AGE_MAX),
        .mode = ts & ((1u << MODE_BITS) - 1)};
}

/* ---- the list of ingest tablets ---- */

struct txn_ingest txn_ingest_get(const struct txn_held *held, uint16_t n)
{
    assert(n && n <= held->n_annexes);
    const uint8_t *at = held->annexes + (size_t)(n - 1) * TXN_ANNEX_BYTES;
    return (struct txn_ingest){load_le64(at), load_le16(at + 8), load_le32(at + 10),
                               load_le32(at + 14)};
}

uint16_t txn_ingest_find(const struct txn_held *held, uint64_t storage, uint16_t shard)
{
    for (uint16_t n = 1; n <= held->n_annexes; n++) {
        struct txn_ingest ingest = txn_ingest_get(held, n);
        if (ingest.storage == storage && ingest.shard == shard)
            return n;
    }
    return 0;
}

void txn_ingests_copy(struct txn_held *held, struct txn_ingests *mem)
{
    assert(held->n_annexes <= TXN_ANNEXES_MAX);
    if (held->n_annexes)
        memcpy(mem->bytes, held->annexes, (size_t)held->n_annexes * TXN_ANNEX_BYTES);
    held->annexes = mem->bytes;
}

bool txn_ingests_note(struct txn_held *held, struct txn_ingests *mem,
                      const struct txn_ingest_head *head)
{
    assert(held->annexes == mem->bytes);
    if (!head->n || head->n > TXN_ANNEXES_MAX || head->n > held->n_annexes + 1)
        return false;
    uint32_t seq = txn_ingest_version_of(head->ts).seq;
    struct txn_ingest ingest = {head->storage, head->shard, seq, seq};
    if (head->n <= held->n_annexes)
        ingest = txn_ingest_get(held, head->n);
    else
        held->n_annexes++;
    uint8_t *at = mem->bytes + (size_t)(head->n - 1) * TXN_ANNEX_BYTES;
    store_le64(at, ingest.storage);
    store_le16(at + 8, ingest.shard);
    store_le32(at + 10, seq < ingest.first_seq ? seq : ingest.first_seq);
    store_le32(at + 14, seq > ingest.last_seq ? seq : ingest.last_seq);
    return true;
}

/* ---- headers in log entries ---- */

void txn_ingest_head_put(struct buf *out, uint64_t side, const struct txn_ingest_head *head,
                         const struct kv_schema *schema)
{
    size_t begun = txn_item_begin(
        out, &(struct txn_item){.storage = side, .shard = head->n, .op = LOCK_OP_ANNEX});
    buf_put_le64(out, head->ts);
    buf_put_le64(out, head->storage);
    buf_put_le16(out, head->shard);
    if (schema)
        kv_schema_encode(schema, out);
    buf_end_sized(out, begun);
}

bool txn_ingest_head_decode(const struct txn_item *item, struct txn_ingest_head *out)
{
    struct buf_reader in = buf_reader_of(item->data, item->data_len);
    out->n = item->shard;
    out->ts = buf_take_le64(&in);
    out->storage = buf_take_le64(&in);
    out->shard = buf_take_le16(&in);
    out->schema = in.at;
    out->schema_len = buf_reader_left(&in);
    return !in.bad;
}

const struct kv_schema *txn_ingest_schema(const struct txn_ingest_head *head, uint64_t side,
                                          struct arena *arena)
{
    struct kv_schema *schema;
    if (kv_schema_decode(head->schema, head->schema_len, arena, &schema, NULL))
        return NULL;
    /* Make the private tablet look like a base table, so that its files are written in the format
     * for long-lived data. */
    schema->id = schema->home = side;
    /* It has no root group, and its shard is only a serial number. */
    memset(schema->groups, 0, schema->n_shards * sizeof *schema->groups);
    return schema;
}
