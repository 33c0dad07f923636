/* Fuzzes range maps and moves. What an accepted one says must survive merging and encoding. */
#include <assert.h>

#include "base/arena.h"
#include "storage/txn/entry/txn_range.h"
#include "tests/fuzz/fuzz_main.h"

static void check_map(struct range_map map, struct arena *arena)
{
    struct range_map merged, again;
    struct buf bytes = {0};
    range_map_merge(&(struct range_map){0}, &map, 1, arena, &merged);
    range_map_put(&bytes, &merged, 0);

    struct buf_reader in = buf_reader_of(bytes.data, bytes.len);
    struct range_map decoded = range_map_take(&in, arena);
    assert(!in.bad && !range_map_merge(&decoded, &map, 2, arena, &again));
    buf_done(&bytes);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct arena arena;
    arena_init(&arena, NULL);
    struct buf_reader in = buf_reader_of(data, size);
    check_map(range_map_take(&in, &arena), &arena);

    struct txn_move move;
    bool is_move = !in.bad && txn_move_take(&in, &arena, &move);
    move.files.source = 2;
    move.target = move.epoch = 3;
    for (uint32_t t = 0; is_move && t < move.files.tree_count; t++)
        check_map(txn_move_map(&move, &move.files.trees[t], &arena), &arena);
    arena_done(&arena);
    return 0;
}

void fuzz_draw(struct prng *prng, struct buf *out)
{
    static const uint8_t keys[] = "abcdefgh";
    struct kv_span spans[3];
    for (uint32_t i = 0; i < 3; i++)
        spans[i] = (struct kv_span){&keys[2 * i], &keys[2 * i + 1 + prng_below(prng, 2)], 1, 1};

    struct kv_schema schema = {.n_columns = 1,
                               .n_key = 1,
                               .n_shards = 1,
                               .groups = &(uint32_t){2},
                               .columns = &(struct kv_column){.id = 1, .kind = PHYS_INT32},
                               .key = &(struct kv_key_part){0}};
    struct group_range_tree tree = {&schema, 0, spans, (uint32_t)prng_below(prng, 4)};
    struct txn_move move = {{2, 9, &tree, 1}, .target = 3, .epoch = 5};

    struct arena arena;
    arena_init(&arena, NULL);
    struct range_map map = txn_move_map(&move, &tree, &arena);
    range_map_put(out, &map, 0);
    txn_move_put(out, &move);
    arena_done(&arena);
}
