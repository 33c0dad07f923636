/* Fuzzes the decoders of a standby's stored rows and of its state. The first byte selects one.
 * Accepted input must survive a round trip. */
#include <assert.h>

#include "base/encoding/standby_wire.h"
#include "server/backup/standby_store.h"
#include "storage/kv_schema.h"
#include "tests/fuzz/fuzz_main.h"

enum format { HEAD, TABLE, STATE, FORMAT_COUNT };

static bool encode_again(const uint8_t *data, size_t size, struct buf *out)
{
    struct buf_reader in = buf_reader_of(data, size);
    struct standby_table *table = standby_table_create(1, NULL);
    struct standby_head head = {0};
    struct standby_state state;
    struct err err;
    uint8_t format = buf_take_u8(&in) % FORMAT_COUNT;
    buf_put_u8(out, format);
    if (format == HEAD && !standby_head_decode(in, &head, &err))
        standby_head_encode(&head, out);
    else if (format == TABLE && !standby_table_decode(in, table, &err))
        standby_table_encode(table, out);
    else if (format == STATE && standby_state_take(in, &state))
        standby_state_put(out, &state);
    standby_table_destroy(table);
    buf_done(&head.prepared);
    return out->len > 1;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct buf first = {0}, second = {0};
    if (encode_again(data, size, &first)) {
        bool is_valid = encode_again(first.data, first.len, &second);
        assert(is_valid && first.len == second.len);
        assert(memcmp(first.data, second.data, first.len) == 0);
    }
    buf_done(&first);
    buf_done(&second);
    return 0;
}

void fuzz_draw(struct prng *prng, struct buf *out)
{
    struct standby_table *table = standby_table_create(1, NULL);
    uint8_t format = (uint8_t)prng_below(prng, FORMAT_COUNT);
    table->schema = kv_schema_copy(catalog_storage_schema(CATALOG_NAME), &table->arena);
    buf_put_u8(out, format);
    if (format == HEAD)
        standby_head_encode(&(struct standby_head){.goal = prng_next(prng), .origin = "1a2b"}, out);
    else if (format == TABLE)
        standby_table_encode(table, out);
    else
        standby_state_put(out, &(struct standby_state){.source = "to=/backups", .error = "none"});
    standby_table_destroy(table);
}
