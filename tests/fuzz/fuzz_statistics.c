/* Fuzzes the decoder of statistics records. What it accepts must survive a round trip. */
#include <assert.h>

#include "server/monitor/record_codec.h"
#include "tests/fuzz/fuzz_main.h"

/* Decodes one record and encodes it again. Returns false if it is invalid. */
static bool recode(struct buf_reader in, struct buf *out)
{
    struct record_set set;
    record_set_init(&set, NULL);
    record_codec_merge(&in, 0, &set);
    if (!in.bad)
        record_codec_put(out, set.by_key.entries[0].value, true, true);
    record_set_done(&set);
    assert(set.size_bytes == 0);
    return !in.bad;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct buf first = {0}, second = {0};
    if (recode(buf_reader_of(data, size), &first)) {
        bool is_valid = recode(buf_reader_of(first.data, first.len), &second);
        assert(is_valid && first.len == second.len && !memcmp(first.data, second.data, first.len));
    }
    buf_done(&first);
    buf_done(&second);
    return 0;
}

void fuzz_draw(struct prng *prng, struct buf *out)
{
    struct record_set set;
    struct record_key key = {.kind = (uint8_t)prng_below(prng, RECORD_KIND_COUNT)};
    record_set_init(&set, NULL);
    struct stat_record *record = record_get(&set, key);
    record_set_string(&set, &record->text, "select $1", prng_below(prng, 10));
    record_set_string(&set, &record->plan, "[]", prng_below(prng, 3));
    for (uint32_t i = 0; i < record_value_count(key.kind); i++)
        record->values[i] = (double)prng_below(prng, 3);
    record_codec_put(out, record, true, true);
    record_set_done(&set);
}
