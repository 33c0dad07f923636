/* Fuzzes the decoder of a restore's checkpoint. Accepted input must survive a round trip. */
#include <assert.h>

#include "planner/catalog/codec/catalog_renumber.h"
#include "server/backup/restore/restore_layout.h"
#include "tests/fuzz/fuzz_main.h"

static bool encode_again(const uint8_t *data, size_t size, struct buf *out)
{
    struct restore_layout layout;
    struct err err;
    restore_layout_init(&layout, NULL);
    bool is_valid = !restore_layout_decode(buf_reader_of(data, size), &layout, &err);
    if (is_valid)
        restore_layout_encode(&layout, out);
    restore_layout_done(&layout);
    return is_valid;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct buf first = {0}, second = {0};
    if (encode_again(data, size, &first)) {
        bool is_valid = encode_again(first.data, first.len, &second);
        assert(is_valid && first.len == second.len);
        assert(memcmp(buf_text(&first), buf_text(&second), first.len) == 0);
    }
    buf_done(&first);
    buf_done(&second);
    return 0;
}

void fuzz_draw(struct prng *prng, struct buf *out)
{
    struct restore_layout layout;
    restore_layout_init(&layout, NULL);
    layout.row_id_shift = prng_next(prng);
    for (uint32_t n = (uint32_t)prng_below(prng, 4); n > 0; n--) {
        cat_numbers_put(&layout.numbers, CATALOG_OID_FIRST + n, 2 * CATALOG_OID_FIRST + n);
        restore_layout_add(&layout, n, catalog_storage_schema(CATALOG_OBJECT + n), NULL);
    }
    restore_layout_encode(&layout, out);
    restore_layout_done(&layout);
}
