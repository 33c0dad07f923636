/* Fuzzes the decoders of a prepared transaction's image. An accepted body must have no malformed
 * part, and its items must survive a round trip. */
#include <assert.h>

#include "server/backup/restore/prepared_image.h"
#include "tests/fuzz/fuzz_main.h"

static void try_items(struct buf_reader items)
{
    struct buf bytes = {0};
    for (struct kv_prepared_item item, again; prepared_item_take(&items, &item);) {
        buf_reset(&bytes);
        prepared_item_put(&bytes, &item);
        struct buf_reader in = buf_reader_of(bytes.data, bytes.len);
        bool is_valid = prepared_item_take(&in, &again);
        assert(is_valid && again.mode == item.mode && again.op == item.op);
        assert(!view_compare(&again.key, &item.key) && !view_compare(&again.data, &item.data));
    }
    assert(!items.bad);
    buf_done(&bytes);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct buf_reader in = buf_reader_of(data, size);
    struct err err;
    struct prepared_header header;
    if (!prepared_header_decode(in, &header, &err))
        assert(header.name.len + header.note.len < size);

    struct buf headers = {0};
    if (!prepared_image_select(in, &headers, &err))
        assert(headers.len <= size);
    buf_done(&headers);

    struct prepared_body body;
    if (prepared_body_decode(in, &body, &err))
        return 0;
    for (struct prepared_part part; prepared_part_take(&body.parts, &part);)
        try_items(part.items);
    assert(!body.parts.bad);
    return 0;
}

void fuzz_draw(struct prng *prng, struct buf *out)
{
    static const uint8_t records[] = {1, 0, 0, 0, 'r'};
    prepared_body_begin(out, (uint32_t)prng_below(prng, 3), buf_reader_of(records, sizeof records));

    struct buf items = {0};
    for (uint32_t n = (uint32_t)prng_below(prng, 4); n > 0; n--) {
        uint64_t key = prng_next(prng);
        struct kv_prepared_item item = {.mode = (uint8_t)(KV_LOCK_KEY_SHARE + prng_below(prng, 4)),
                                        .op = (uint8_t)prng_below(prng, 3),
                                        .key = view_of(&key, sizeof key),
                                        .data = view_of(records, n)};
        prepared_item_put(&items, &item);
        prepared_part_put(out, &(struct prepared_part){CATALOG_OID_FIRST + n, n % 2,
                                                       buf_reader_of(items.data, items.len)});
    }
    buf_done(&items);
}
