/* Fuzzes what nodes send each other for a move: the request to prepare it, the request for its
 * files or rows, and the rows. The first byte chooses among them. */
#include <assert.h>

#include "base/arena.h"
#include "base/encoding/history.h"
#include "base/encoding/row.h"
#include "storage/lsm/transfer/lsm_adopt.h"
#include "storage/tablet/group_range_prepare.h"
#include "storage/tablet/range_files.h"
#include "tests/fuzz/fuzz_main.h"

enum { INPUT_PREPARE, INPUT_FILES, INPUT_ROWS, INPUT_COUNT };
enum { SPAN_COUNT = 3 };

static const uint8_t keys[] = "abcdef";
static const struct kv_span spans[SPAN_COUNT] = {
    {keys, keys + 1, 1, 1}, {keys + 1, keys + 3, 1, 1}, {keys + 4, NULL, 1, 0}};

/* The binary search must find the start of each span in that span. */
static void check_spans(struct lsm_spans accepted)
{
    for (uint32_t i = 0; i < accepted.count; i++) {
        const struct kv_span *span = &accepted.items[i];
        assert(lsm_spans_locate(accepted, span->start, span->start_len) == (2 * i) + 1);
    }
}

static void check_prepare(struct buf_reader in, struct arena *arena, struct buf *bytes)
{
    struct range_prepare_request request, again;
    if (!group_range_prepare_decode(in, arena, &request))
        return;
    for (uint32_t t = 0; t < request.tree_count; t++)
        check_spans(request.trees[t].spans);

    group_range_prepare_encode(&request, bytes);
    bool is_valid =
        group_range_prepare_decode(buf_reader_of(bytes->data, bytes->len), arena, &again);
    assert(is_valid && again.tree_count == request.tree_count &&
           again.source.index == request.source.index &&
           again.target.group == request.target.group);
}

static void check_files(struct buf_reader in, struct arena *arena, struct buf *bytes)
{
    struct range_files_request request = {0}, again = {0};
    if (!range_files_decode_request(in, arena, &request))
        return;
    check_spans(request.spans);

    range_files_encode_request(&request, bytes);
    bool is_valid =
        range_files_decode_request(buf_reader_of(bytes->data, bytes->len), arena, &again);
    assert(is_valid && again.supply == request.supply && again.index == request.index &&
           again.spans.count == request.spans.count);
}

/* A search for a column that no row has reads the whole row. */
static void check_rows(struct buf_reader in)
{
    struct lsm_spans arriving = {spans, SPAN_COUNT};
    for (struct lsm_write write; lsm_offer_take_row(&in, arriving, &write);) {
        struct datum value;
        assert(lsm_spans_contain(arriving, write.key, write.key_len));
        assert(write.op == LSM_DELETE ||
               row_find(write.row, write.row_len, UINT32_MAX, &value) >= 0);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct arena arena;
    struct buf bytes = {0};
    struct buf_reader in = buf_reader_of(data, size);
    arena_init(&arena, NULL);

    int input = buf_take_u8(&in) % INPUT_COUNT;
    if (input == INPUT_PREPARE)
        check_prepare(in, &arena, &bytes);
    else if (input == INPUT_FILES)
        check_files(in, &arena, &bytes);
    else
        check_rows(in);

    buf_done(&bytes);
    arena_done(&arena);
    return 0;
}

static void draw_rows(struct prng *prng, struct buf *out)
{
    struct buf row = {0};
    struct datum value = datum_bytes(keys, sizeof keys);
    row_begin(&row);
    row_append(&row, 2, &value);

    for (uint32_t i = 0; i < SPAN_COUNT; i++) {
        uint8_t kind = prng_below(prng, 2) ? HISTORY_PUT : HISTORY_DELETE;
        history_put(out, &(struct history_version){kind, 1 + prng_below(prng, 9), spans[i].start,
                                                   row.data, 1, row.len});
    }
    buf_done(&row);
}

void fuzz_draw(struct prng *prng, struct buf *out)
{
    struct lsm_spans some = {spans, (uint32_t)prng_below(prng, SPAN_COUNT + 1)};
    struct range_prepare_tree trees[] = {{{7, 0}, some}, {{8, 1}, {spans, SPAN_COUNT}}};
    enum range_supply supply = prng_below(prng, 2) ? RANGE_SUPPLY_ROWS : RANGE_SUPPLY_FILES;

    uint8_t input = (uint8_t)prng_below(prng, INPUT_COUNT);
    buf_put_u8(out, input);
    if (input == INPUT_PREPARE)
        group_range_prepare_encode(&(struct range_prepare_request){{2, 9}, {3, 5}, trees, 2}, out);
    else if (input == INPUT_FILES)
        range_files_encode_request(&(struct range_files_request){2, {7, 0}, 9, some, supply}, out);
    else
        draw_rows(prng, out);
}
