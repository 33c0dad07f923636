/* Fuzzes the file HISTORY. What is accepted must survive a round trip, compaction and the rules. */
#include <assert.h>

#include "base/crc32c.h"
#include "server/monitor/history/history_codec.h"
#include "server/monitor/history/trend.h"
#include "tests/fuzz/fuzz_main.h"

static bool is_equal(const struct buf *a, const struct buf *b)
{
    return a->len == b->len && (!a->len || memcmp(a->data, b->data, a->len) == 0);
}

static void apply_rules(struct history_tables *tables)
{
    struct trend_clock clock = {100, 1};
    struct trend_disk disk;
    struct trend_change change;
    if (trend_find_filling_disk(tables->tiers, clock, &disk))
        assert(disk.bytes_per_us > 0);
    usage_log_compact(&tables->usage, clock.now_us, clock.interval_us);
    usage_log_sort(&tables->usage);
    struct usage_range rest = usage_log_find(&tables->usage, &(struct usage){0}, USAGE_SAME_KIND);
    for (struct usage_range group; usage_range_next(&rest, USAGE_SAME_ID, &group);)
        if (trend_find_slowdown(&tables->usage, group, clock, &change) ||
            trend_find_read_surge(group, clock, &change))
            assert(change.before.calls);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct history_tables tables = {0}, again = {0};
    struct buf bytes = {0};
    buf_put(&bytes, data, size);
    buf_put_le32(&bytes, crc32c(0, data, size));
    if (history_codec_take(NULL, bytes.data, bytes.len, &tables)) {
        buf_reset(&bytes);
        history_codec_put(NULL, &tables, HISTORY_ALL, &bytes);
        assert(history_codec_take(NULL, bytes.data, bytes.len, &again));
        assert(is_equal(&tables.usage.entries, &again.usage.entries));
        for (int tier = 0; tier < NODE_TIER_COUNT; tier++)
            assert(is_equal(&tables.tiers[tier].samples, &again.tiers[tier].samples));
        apply_rules(&tables);
    }
    history_tables_done(&tables);
    history_tables_done(&again);
    buf_done(&bytes);
    return 0;
}

static void draw_rows(struct prng *prng, size_t row_bytes, struct buf *out)
{
    for (size_t i = 0, size = prng_below(prng, 16) * row_bytes; i < size; i += sizeof(uint64_t)) {
        bool is_key = i % row_bytes < offsetof(struct usage, first_us);
        uint64_t value = is_key ? prng_below(prng, 2) : prng_next(prng) >> prng_below(prng, 64);
        buf_put(out, &value, sizeof value);
    }
}

void fuzz_draw(struct prng *prng, struct buf *out)
{
    struct history_tables tables = {0};
    draw_rows(prng, sizeof(struct node_sample),
              &tables.tiers[prng_below(prng, NODE_TIER_COUNT)].samples);
    draw_rows(prng, sizeof(struct usage), &tables.usage.entries);
    history_codec_put(NULL, &tables, HISTORY_ALL, out);
    out->len -= sizeof(uint32_t); /* The checksum is added after the mutation. */
    history_tables_done(&tables);
}
