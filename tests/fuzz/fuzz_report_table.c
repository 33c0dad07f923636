/* Fuzzes the exchange of statistics reports. An empty table must catch up in one exchange. */
#include <assert.h>

#include "server/monitor/report_table.h"
#include "tests/fuzz/fuzz_main.h"

/* Sends `to` the reports that it lacks, and returns their size in bytes. */
static size_t exchange(const struct report_table *from, struct report_table *to)
{
    struct buf stamps = {0}, reply = {0};
    bool has_changed = false;
    report_table_put_stamps(to, REPORT_ALL_KINDS, NODE_SET_EMPTY, &stamps);
    struct buf_reader in = buf_reader_of(stamps.data, stamps.len);
    report_table_put_newer(from, REPORT_ALL_KINDS, &in, &reply);
    assert(!in.bad && !buf_reader_left(&in));
    size_t len = reply.len;
    if (len) {
        bool is_valid = report_table_take(to, buf_reader_of(reply.data, len), 0, &has_changed);
        assert(is_valid && has_changed);
    }
    buf_done(&stamps);
    buf_done(&reply);
    return len;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct report_table table = {0}, copy = {0};
    struct buf_reader in = buf_reader_of(data, size);
    struct buf reply = {0};
    bool has_changed = false;
    report_table_take(&table, in, 1, &has_changed);
    size_t first_bytes = exchange(&table, &copy), second_bytes = exchange(&table, &copy);
    assert(has_changed == (first_bytes > 0) && first_bytes <= size && !second_bytes);
    for (uint32_t kind = 0; kind < REPORT_KIND_COUNT; kind++)
        assert(!table.reports[1][kind].stamp);
    uint32_t kinds = buf_take_u8(&in); /* The same bytes serve as a request. */
    report_table_put_newer(&table, kinds, &in, &reply);
    assert(reply.len <= first_bytes);
    buf_done(&reply);
    report_table_done(&table);
    report_table_done(&copy);
    return 0;
}

void fuzz_draw(struct prng *prng, struct buf *out)
{
    for (uint64_t left = 1 + prng_below(prng, 30); left; left--) {
        buf_put_le16(out, (uint16_t)(1 + prng_below(prng, NODE_SET_MAX)));
        buf_put_u8(out, (uint8_t)prng_below(prng, REPORT_KIND_COUNT));
        buf_put_le64(out, prng_below(prng, 5));
        buf_put_sized(out, "records", prng_below(prng, 8));
    }
}
