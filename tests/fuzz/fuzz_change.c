/* Fuzzes the decoder of change records. An accepted record survives a round trip. */
#include <assert.h>

#include "tests/fuzz/fuzz_main.h"
#include "types/change/change.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct arena arena;
    struct change change;
    struct err err;
    struct buf first = {0}, second = {0};
    arena_init(&arena, NULL);
    if (size && !change_decode(data, size, &arena, &change, &err)) {
        change_encode(&change, &first);
        int rc = change_decode(first.data, first.len, &arena, &change, &err);
        assert(rc == 0);
        change_encode(&change, &second);
        assert(first.len == second.len && memcmp(first.data, second.data, first.len) == 0);
    }
    buf_done(&first);
    buf_done(&second);
    arena_done(&arena);
    return 0;
}

void fuzz_draw(struct prng *prng, struct buf *out)
{
    static const char kinds[] = "RIUDTMO", text[] = "longer than an inline value";
    static const uint8_t flags[] = {1, 0, 1};
    struct change_column columns[] = {
        {.name = "id", .attnum = 1, .type = TYPE_INT8, .typmod = -1, .is_identity = true},
        {.name = "body",
         .attnum = 3,
         .position = 1,
         .type_schema = "s",
         .type_name = "d",
         .base_schema = "s",
         .base_name = "t"},
        {.name = "price", .attnum = 4, .position = 2, .type = TYPE_NUMERIC}};
    struct change_table table = {
        .oid = 20000, .schema = "s", .name = "t", .column_count = 3, .columns = columns};
    struct change_publication publication = {.name = "p", .filter = 1, .columns = flags};
    struct datum values[] = {datum_i64((int64_t)prng_below(prng, UINT32_MAX)),
                             datum_bytes(text, (uint32_t)prng_below(prng, sizeof text)),
                             {.kind = PHYS_INT128, .null = prng_below(prng, 2), .dec_scale = 2}};
    struct change_row row = {.count = 3, .values = values};
    struct change change = {.kind = (enum change_kind)kinds[prng_below(prng, strlen(kinds))],
                            .relation = {1, 1, &table, &publication},
                            .old_row = prng_below(prng, 2) ? &row : NULL,
                            .filter_count = 1,
                            .filters = flags,
                            .truncate = {.count = 1, .tables = &table.oid},
                            .message = {.prefix = text, .content = flags, .len = sizeof flags},
                            .origin = {.name = text}};
    change.new_row = change.kind == CHANGE_DELETE ? NULL : &row;
    change_encode(&change, out);
}
