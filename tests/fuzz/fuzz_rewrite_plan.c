/* Fuzzes the decoder of an online rewrite's plan. Accepted input must survive a round trip. */
#include <assert.h>

#include "planner/catalog/physical.h"
#include "server/schema/rewrite/rewrite.h"
#include "tests/fuzz/fuzz_main.h"

static bool encode_again(const uint8_t *data, size_t size, struct buf *out)
{
    struct rewrite_plan plan = {0};
    struct arena arena;
    struct err err;
    arena_init(&arena, NULL);
    bool is_valid = !rewrite_plan_decode(buf_reader_of(data, size), &arena, &plan, &err);
    if (is_valid)
        rewrite_plan_encode(&plan, out);
    rewrite_plan_done(&plan);
    arena_done(&arena);
    return is_valid;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct buf first = {0}, second = {0};
    if (encode_again(data, size, &first)) {
        bool is_valid = encode_again(first.data, first.len, &second);
        assert(is_valid && !key_compare(first.data, first.len, second.data, second.len));
    }
    buf_done(&first);
    buf_done(&second);
    return 0;
}

static struct cat_object *make_table(uint32_t type, uint32_t column_count, storage_id storage)
{
    struct cat_object *table = cat_object_create(CLASS_RELATION, CATALOG_OID_FIRST, 1, "t");
    struct cat_relation *r = table->relation = arena_new(table->arena, struct cat_relation);
    *r = (struct cat_relation){
        .kind = 'r', .storage = storage, .hidden_rowid = true, .n_columns = column_count};
    r->columns = arena_array(table->arena, struct cat_column, column_count);
    for (uint32_t i = 0; i < column_count; i++)
        r->columns[i] = (struct cat_column){
            .name = "c", .attnum = (int32_t)i + 1, .type_oid = type, .typmod = -1};
    r->schema = phys_schema(r, NULL, storage, storage, 1, 1, table->arena);
    r->schema->groups = arena_memdup(table->arena, &(uint32_t){2}, sizeof(uint32_t));
    return table;
}

void fuzz_draw(struct prng *prng, struct buf *out)
{
    const char *values[] = {"", NULL, "c + 1"};
    uint32_t oids[] = {CATALOG_OID_FIRST, CATALOG_OID_FIRST + 1};
    struct ddl_oids some = {oids, (uint32_t)prng_below(prng, 3)};
    struct rewrite_table table = {
        .conversion = {make_table(TYPE_INT4, 1, 100),
                       make_table(TYPE_INT8, 1 + (uint32_t)prng_below(prng, 3), 101), values,
                       prng_below(prng, 2)},
        .key_map_id = 102 * prng_below(prng, 2),
        .uses = some};
    struct rewrite_plan plan = {.sql = "ALTER TABLE t",
                                .table_count = 1,
                                .tables = &table,
                                .foreign_keys = some,
                                .locks = {oids, 1},
                                .reads = some};
    struct buf copy = {0};
    rewrite_plan_encode(&plan, out);
    rewrite_plan_done(&plan);
    bool is_valid = encode_again(out->data, out->len, &copy);
    assert(is_valid);
    buf_done(&copy);
}
