/* Fuzzes what plan fragments receive. The first byte selects a batch or a start message. What is
 * accepted must be accepted again after it has been encoded, and a batch must keep its values. */
#include <assert.h>

#include "executor/fragment_codec.h"
#include "executor/rows/batch_codec.h"
#include "planner/plan/plan_fragment.h"
#include "tests/fuzz/fuzz_main.h"

enum { KIND_START, KIND_BATCH, KIND_REPORT, KINDS, OPERATORS = 4 };
enum { SHARDS = 3, COLUMNS = 3, BROADCAST = 1, SHUFFLE, TOP, FRAGMENTS };

/* Makes the parts of a plan that the decoder reads: a shuffle with one input of each kind. */
static struct exec_plan make_plan(struct arena *arena)
{
    static const struct kv_schema table = {.n_shards = SHARDS}, split_table = {.n_shards = 1};
    static const struct kv_schema *schemas[] = {&table, &split_table};
    uint32_t fragments[FRAGMENTS] = {0};
    uint32_t exchanges[FRAGMENTS] = {0};
    struct plan_builder b;
    plan_builder_init(&b, arena);
    for (uint32_t i = 1; i < FRAGMENTS; i++) {
        struct plan_exchange x = {.op.n_cols = COLUMNS,
                                  .fragment = (uint16_t)i,
                                  .exchange = i == BROADCAST ? PLAN_EXCHANGE_BROADCAST
                                                             : PLAN_EXCHANGE_SHUFFLE,
                                  .inputs = plan_put_list(&b, exchanges + 1, i == TOP ? 2 : 0)};
        exchanges[i] = plan_put(&b, &x, sizeof x);
        struct plan_child_fragment fragment = {.exchange = exchanges[i]};
        fragments[i] = plan_put(&b, &fragment, sizeof fragment);
    }
    struct plan_header head = {.fragments = plan_put_list(&b, fragments, FRAGMENTS)};
    return (struct exec_plan){.plan = {.data = b.data, .size = b.size},
                              .head = memcpy(b.data, &head, sizeof head),
                              .n_schemas = 2,
                              .schemas = schemas};
}

static void encode_start(struct exec_plan *plan, const struct fragment_start *start,
                         struct arena *arena, struct buf *out)
{
    struct exec x = {.plan = plan,
                     .read = start->read,
                     .env = {.params = start->params, .n_params = start->param_count}};
    size_t at = out->len;
    fragment_start_encode(&x, &start->instance, out);
    struct buf_reader in = buf_reader_of(out->data + at, out->len - at);
    struct fragment_start again = {0};
    struct err err;
    assert(!fragment_start_decode(&in, plan, arena, &again, &err) && !buf_reader_left(&in));
}

static void encode_batch(struct batch *b, struct buf *out)
{
    struct batch *again;
    struct err err;
    size_t at = out->len;
    batch_encode(b, out);
    assert(!batch_decode(out->data + at, out->len - at, NULL, &again, &err));
    for (uint32_t c = 0; c < b->n_cols; c++) {
        for (uint32_t row = 0; row < b->n_rows && b->cols[c].kind != PHYS_BOOL; row++) {
            struct datum x = vec_datum(&b->cols[c], row);
            struct datum y = vec_datum(&again->cols[c], row);
            assert(x.null == y.null && (x.null || datum_compare(&x, &y) == 0));
        }
    }
    batch_destroy(again);
}

static void encode_report(const struct fragment_report *report, struct arena *arena,
                          struct buf *out)
{
    struct fragment_report again;
    struct err err;
    size_t at = out->len;
    fragment_report_encode(report, OPERATORS, out);
    assert(!fragment_report_decode(buf_reader_of(out->data + at, out->len - at), OPERATORS, arena,
                                   &again, &err));
    for (uint32_t id = 0; id < OPERATORS; id++)
        assert(again.progress.actual[id].rows == report->progress.actual[id].rows &&
               again.progress.ops[id].read_share <= 1);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct buf_reader in = buf_reader_of(data, size);
    struct fragment_start start = {0};
    struct batch *b = NULL;
    struct buf out = {0};
    struct arena arena;
    struct err err;
    arena_init(&arena, NULL);
    struct exec_plan plan = make_plan(&arena);
    struct fragment_report report;
    uint8_t kind = buf_take_u8(&in) % KINDS;
    if (kind == KIND_REPORT) {
        if (!fragment_report_decode(in, OPERATORS, &arena, &report, &err))
            encode_report(&report, &arena, &out);
    } else if (kind == KIND_BATCH) {
        if (!batch_decode(data + 1, size - 1, NULL, &b, &err))
            encode_batch(b, &out);
    } else if (!fragment_start_decode(&in, &plan, &arena, &start, &err)) {
        encode_start(&plan, &start, &arena, &out);
    }
    batch_destroy(b);
    buf_done(&out);
    arena_done(&arena);
    return 0;
}

static void draw_batch(struct prng *prng, struct batch *b, struct buf *out)
{
    static const uint8_t kinds[COLUMNS] = {PHYS_INT32, PHYS_INT64, PHYS_BYTES};
    static const char text[200] = "The length of this text varies.";
    uint64_t base = prng_next(prng);
    uint64_t shift = prng_below(prng, 64);
    b->n_rows = (uint32_t)prng_below(prng, 30);
    for (uint32_t c = 0; c < COLUMNS; c++) {
        vec_alloc(&b->cols[c], kinds[c], b->n_rows, b->arena);
        for (uint32_t row = 0; row < b->n_rows; row++) {
            struct datum d = kinds[c] == PHYS_BYTES
                                 ? datum_bytes(text, (uint32_t)prng_below(prng, 3 * shift + 1))
                                 : datum_i64((int64_t)(base + (prng_next(prng) >> shift)));
            d.kind = kinds[c];
            d.null = prng_chance(prng, 0.05);
            vec_put(&b->cols[c], row, &d, b->arena);
        }
    }
    encode_batch(b, out);
}

static void draw_start(struct prng *prng, struct arena *arena, struct buf *out)
{
    struct exec_plan plan = make_plan(arena);
    struct fragment_layout layout = {.instance_count = 2, .shard_count = SHARDS, .owners = {1}};
    const struct kv_span spans[SHARDS] = {{0},
                                          {.start = (const uint8_t *)"a", .start_len = 1},
                                          {.start = (const uint8_t *)"ab", .start_len = 2}};
    struct fragment_layout ranges = layout;
    ranges.spans = spans;
    struct key_word words[] = {{(uint32_t)prng_next(prng)}, {0}, {1}};
    struct fragment_filter filter = {.keys = {.kind = PHYS_INT32, .n_words = 3, .words = words}};
    struct shuffle_ticket ticket = {.node = 2, .id = prng_next(prng)};
    struct err error = {.code = ERR_DIVISION_BY_ZERO, .message = "division by zero"};
    struct fragment_input shuffle = {.fragment = SHUFFLE, .tickets = &ticket, .ticket_count = 1};
    struct fragment_input broadcast = {.next = &shuffle, .fragment = BROADCAST, .error = &error};
    struct datum param = datum_i64((int64_t)prng_next(prng));
    struct fragment_start start = {.instance = {.exchange = plan_exchange_of(&plan.plan, TOP),
                                                .layout = &layout,
                                                .reader = &ranges,
                                                .reader_schema = 1,
                                                .inputs = &broadcast,
                                                .filters = &filter,
                                                .filter_count = 1},
                                   .read.read_ts = 1,
                                   .params = &param,
                                   .param_count = 1};
    encode_start(&plan, &start, arena, out);
}

static void draw_report(struct prng *prng, struct arena *arena, struct buf *out)
{
    struct plan_actual actual[OPERATORS] = {0};
    struct op_progress ops[OPERATORS] = {0};
    for (uint32_t id = (uint32_t)prng_below(prng, OPERATORS); id < OPERATORS; id++) {
        actual[id] = (struct plan_actual){.rows = prng_next(prng), .elsewhere = true};
        ops[id].read_share = (double)prng_below(prng, 11) / 10;
    }
    encode_report(&(struct fragment_report){prng_next(prng), {actual, ops}}, arena, out);
}

void fuzz_draw(struct prng *prng, struct buf *out)
{
    struct batch *b = batch_create(COLUMNS, NULL);
    uint8_t kind = (uint8_t)prng_below(prng, KINDS);
    buf_put_u8(out, kind);
    if (kind == KIND_BATCH)
        draw_batch(prng, b, out);
    else if (kind == KIND_REPORT)
        draw_report(prng, b->arena, out);
    else
        draw_start(prng, b->arena, out);
    batch_destroy(b);
}
