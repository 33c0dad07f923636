/* Fuzzes the decoder of notifications between nodes. Accepted input must encode to the same bytes.
 */
#include <assert.h>
#include <string.h>

#include "server/notify/notify_codec.h"
#include "tests/fuzz/fuzz_main.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct notes notes;
    struct err err;
    struct buf again = {0};
    const char *channel, *payload;
    if (notify_codec_decode(data, size, &notes, &err))
        return 0;
    notify_codec_begin(&again, &notes);
    while (notify_codec_next(&notes, &channel, &payload)) {
        assert(*channel && strlen(channel) <= NOTIFY_CHANNEL_MAX);
        notify_codec_add(&again, channel, payload);
    }
    assert(again.len == size && memcmp(again.data, data, size) == 0);
    buf_done(&again);
    return 0;
}

void fuzz_draw(struct prng *prng, struct buf *out)
{
    static const char text[] = "0123456789012345678901234567890123456789012345678901234567890123";
    struct kv_txn_id id = {.gateway = 1, .boot_epoch = 2, .number = prng_next(prng)};
    notify_codec_begin(out, &(struct notes){id, id.number, 5, 7});
    for (uint64_t n = prng_below(prng, 4); n > 0; n--)
        notify_codec_add(out, text + prng_below(prng, sizeof text),
                         text + prng_below(prng, sizeof text));
}
