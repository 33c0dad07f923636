/* Fuzzes the decoders of transaction log entries. Accepted items must lie within the entry, and
 * FINISH items must survive a round trip through their compact form. The same bytes also
 * serve as the tablets of a question to a replica, and as ranges of timestamps. */
#include <assert.h>

#include "base/encoding/time_ranges.h"
#include "storage/txn/entry/kv_read.h"
#include "storage/txn/entry/txn_command.h"
#include "storage/txn/group/needed_reads.h"
#include "storage/txn/route/nearest_replica.h"
#include "tests/fuzz/fuzz_main.h"

static void check_round_trip(const struct txn_finish *item)
{
    bool is_resolve = item->what == TXN_RESOLVE;
    if (item->what < TXN_RESOLVE || item->what > TXN_DROP_KEPT ||
        (is_resolve && item->outcome != (item->ts ? TXN_COMMITTED : TXN_ABORTED)))
        return;
    struct buf bytes = {0};
    struct txn_finish copy;
    txn_finish_put_compact(&bytes, item);
    struct buf_reader in = buf_reader_of(bytes.data, bytes.len);
    bool is_taken = txn_finish_take(&in, &copy);
    assert(is_taken && !buf_reader_left(&in) && kv_txn_id_equal(&copy.txn, &item->txn));
    assert(copy.what == item->what && copy.at_anchor == item->at_anchor);
    assert(!is_resolve || (copy.outcome == item->outcome && copy.ts == item->ts &&
                           copy.epoch == item->epoch && copy.anchor_group == item->anchor_group));
    buf_done(&bytes);
}

static void check_items(struct txn_command command, const uint8_t *end)
{
    struct txn_finish finish;
    struct txn_item item;
    if (command.kind == TXN_FINISH) {
        for (uint32_t i = 0; i < command.n_items && txn_finish_take(&command.items, &finish); i++)
            check_round_trip(&finish);
        return;
    }
    for (uint32_t i = 0; i < command.n_items && txn_item_take(&command.items, &item); i++) {
        assert(!item.key_len || item.key + item.key_len <= end);
        assert(!item.data_len || item.data + item.data_len <= end);
    }
}

static void check_tablets(const uint8_t *data, size_t size)
{
    struct buf_reader in = buf_reader_of(data, size);
    struct kv_schema schema = {0};
    struct buf copy = {0};
    for (uint16_t shard; nearest_replica_take(&in, &schema, &shard);)
        nearest_replica_add(&copy, &schema, shard);
    assert((in.bad || copy.len == size) && (!copy.len || !memcmp(copy.data, data, copy.len)));
    buf_done(&copy);
}

/* A set keeps all that is added to it, also when it is full, and survives a round trip. */
static void check_time_ranges(const uint8_t *data, size_t size)
{
    struct buf_reader in = buf_reader_of(data, size);
    struct time_ranges set, copy;
    (void)time_ranges_take(&in, &set);
    for (size_t i = 0; i + 3 <= size; i++)
        time_ranges_add(&set, load_le16(data + i), (hlc_time)load_le16(data + i) + data[i + 2]);

    struct buf bytes = {0};
    time_ranges_put(&bytes, &set);
    in = buf_reader_of(bytes.data, bytes.len);
    bool is_taken = time_ranges_take(&in, &copy);
    assert(is_taken && copy.count == set.count);
    for (size_t i = 0; i + 3 <= size; i++) {
        hlc_time first = load_le16(data + i);
        assert(time_ranges_contain(&copy, first, first + data[i + 2]));
    }
    buf_done(&bytes);
}

/* Each database keeps its timestamps in a report, also when that is full. */
static void check_needed_reads(const uint8_t *data, size_t size)
{
    enum { READS_MAX = 4 * NEEDED_READS_SCOPED_MAX };
    struct buf_reader in = buf_reader_of(data, size);
    struct needed_reads set, copy;
    (void)needed_reads_take(&in, &set);
    for (size_t i = 0; i + 4 <= size && i < READS_MAX; i++) {
        hlc_time first = load_le16(data + i);
        needed_reads_add(&set, data[i + 3], first, first + data[i + 2]);
    }

    struct buf bytes = {0};
    needed_reads_put(&bytes, &set);
    in = buf_reader_of(bytes.data, bytes.len);
    bool is_taken = needed_reads_take(&in, &copy);
    assert(is_taken);
    for (size_t i = 0; i + 4 <= size && i < READS_MAX; i++) {
        struct time_ranges times;
        hlc_time first = load_le16(data + i);
        needed_reads_select(&copy, data[i + 3], &times);
        assert(time_ranges_contain(&times, first, first + data[i + 2]));
    }
    buf_done(&bytes);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    check_time_ranges(data, size);
    check_needed_reads(data, size);
    check_tablets(data, size);
    struct buf_reader in = buf_reader_of(data, size);
    struct txn_command command;
    if (txn_resolves_take(&in, &command))
        check_items(command, in.at);
    else
        assert(buf_reader_left(&in) == size);
    if (txn_command_decode(in.at, buf_reader_left(&in), &command))
        check_items(command, data + size);
    return 0;
}

static void draw_finish(struct prng *prng, struct buf *out)
{
    struct txn_finish item = {.outcome = TXN_COMMITTED, .txn.gateway = 1, .epoch = 1};
    item.what = prng_below(prng, 2) ? TXN_RESOLVE : TXN_DROP_MARKER;
    item.txn.number = prng_next(prng);
    item.ts = prng_next(prng) | 1;
    if (prng_below(prng, 4))
        txn_finish_put_compact(out, &item);
    else
        txn_finish_put(out, &item);
}

void fuzz_draw(struct prng *prng, struct buf *out)
{
    static const uint8_t text[] = "row";
    struct txn_item row = {
        .op = LOCK_OP_PUT, .key = text, .key_len = 1, .data = text, .data_len = sizeof text};
    struct buf resolves = {0};
    uint32_t count = (uint32_t)prng_below(prng, 4);
    for (uint32_t i = 0; i < count; i++)
        draw_finish(prng, &resolves);
    if (count)
        txn_resolves_put(out, &resolves, count);
    buf_done(&resolves);
    struct txn_command head = {.kind = prng_below(prng, 2) ? TXN_FINISH : TXN_COMMIT, .n_items = 3};
    txn_command_begin(out, &head, NULL);
    for (uint32_t i = 0; i < head.n_items; i++) {
        if (head.kind == TXN_FINISH)
            draw_finish(prng, out);
        else
            txn_item_put(out, &row);
    }
}
