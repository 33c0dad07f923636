/* Fuzzes the decoders of a switchover's streams, slots and backlog pages. An accepted list and its
 * slots must survive a round trip. */
#include <assert.h>

#include "server/replication/stream_list.h"
#include "tests/fuzz/fuzz_main.h"

static void check_slot(struct buf_reader value)
{
    struct slot first, second;
    struct buf bytes = {0};
    struct err err;
    int rc = slot_store_decode(value, &first, &err);
    assert(!rc && strlen(first.name) < SLOT_NAME_BYTES);

    slot_store_encode(&first, &bytes);
    rc = slot_store_decode(buf_reader_of(bytes.data, bytes.len), &second, &err);
    assert(!rc && memcmp(&first, &second, sizeof first) == 0);
    buf_done(&bytes);
}

static void check_backlog_row(struct buf_reader value)
{
    uint64_t id = buf_take_le64(&value), number = buf_take_le64(&value);
    assert(id && !value.bad && buf_reader_left(&value));

    struct kv_journal_position end;
    struct buf_reader records;
    while (number && kv_journal_take_export(&value, &end, &records))
        assert(buf_reader_left(&records) && buf_reader_left(&records) < end.lsn);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct stream_list list;
    struct err err;
    if (stream_list_decode(buf_reader_of(data, size), &list, &err))
        return 0;

    struct buf bytes = {0};
    stream_list_encode(&list, &bytes);
    assert(bytes.len == size && memcmp(bytes.data + 1, data + 1, size - 1) == 0);
    buf_done(&bytes);

    struct buf_reader value;
    for (uint32_t tag; stream_list_take_entry(&list.entries, &tag, &value);) {
        if (tag == STREAM_SLOT)
            check_slot(value);
        else if (tag == STREAM_BACKLOG_ROW)
            check_backlog_row(value);
    }
    assert(!list.entries.bad);
    return 0;
}

void fuzz_draw(struct prng *prng, struct buf *out)
{
    struct slot slot = {.name = "feed", .plugin = "pgoutput", .id = prng_next(prng)};
    struct buf page = {0};
    stream_list_encode(&(struct stream_list){.entries = buf_reader_of("", 0)}, out);

    for (uint64_t count = prng_below(prng, 4); count; count--) {
        slot.progress.refused_lsn = prng_below(prng, 2);
        slot.backlog_id = prng_below(prng, 3);
        slot.backlog_end.lsn = prng_next(prng);
        stream_list_put_slot(out, &slot);

        buf_put(&page, slot.backlog_end.key, KV_JOURNAL_KEY_BYTES);
        buf_put_le64(&page, prng_below(prng, 100));
        buf_put_le64(&page, count);
        buf_put_sized(&page, slot.plugin, strlen(slot.plugin));
        if (slot.backlog_id)
            stream_list_put_backlog_row(out, slot.backlog_id, count, &page);
    }

    buf_put_le32(out, (uint32_t)prng_next(prng));
    buf_put_sized(out, slot.name, strlen(slot.name));
    buf_done(&page);
}
