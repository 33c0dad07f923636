/* Fuzzes the decoders of a vector index's rows. An accepted row must be safe to use, and one that
 * has an exact encoding must survive a round trip.
 *
 * An input has one byte each for the row's kind, the kind of space, the dimensions minus 1 and the
 * row's number. The payload follows.
 */
#include <assert.h>
#include <math.h>

#include "extensions/vector/index/vector_layout.h"
#include "tests/fuzz/fuzz_main.h"

enum {
    KINDS = VECTOR_LOCATOR + 1,
    METRICS = ANN_JACCARD + 1,
    SPARSE_KINDS = 4,
    PREFIX_BYTES = 4,
    DIMENSIONS_MAX = 256,
    SPARSE_SPREAD = 8, /* A sparse space has this many times as many dimensions. */
    STRIDE_MAX = 4096,
    SCRATCH_BYTES_MAX = 1 << 17,
    NEXT_NUMBER = 5
};

static const float origin[STRIDE_MAX];

static struct ann_space make_space(const uint8_t *prefix)
{
    static const enum ann_metric sparse[SPARSE_KINDS] = {ANN_L2, ANN_COSINE, ANN_INNER_PRODUCT,
                                                         ANN_L1};
    unsigned kind = prefix[1] % (METRICS + SPARSE_KINDS), dimensions = prefix[2] + 1U;
    return kind < METRICS
               ? ann_space_make((enum ann_metric)kind, dimensions, 1)
               : ann_space_make_sparse(sparse[kind - METRICS], dimensions * SPARSE_SPREAD, 1);
}

/* `vector` has DIMENSIONS_MAX floats. */
static void make_point(const struct ann_space *space, const float *vector, float *point)
{
    struct {
        uint32_t position;
        float value;
    } elements[DIMENSIONS_MAX];
    uint32_t count = space->dimensions / SPARSE_SPREAD;
    for (uint32_t i = 0; i < count; i++) {
        elements[i].position = i * SPARSE_SPREAD;
        elements[i].value = vector[i];
    }
    (void)(space->is_sparse ? ann_space_sparse_point(space, (const uint8_t *)elements, count, point)
                            : ann_space_point(space, vector, point));
}

static float estimate(const struct ann_space *space, const float *centroid, const uint8_t *code)
{
    static const float vector[DIMENSIONS_MAX] = {1, 0, 1};
    static double scratch[SCRATCH_BYTES_MAX / sizeof(double)];
    float query[STRIDE_MAX];
    struct ann_probe probe;
    make_point(space, vector, query);
    ann_probe_init(&probe, space, query, centroid, scratch);
    return ann_probe_estimate(&probe, code).score;
}

static void check_centroid(const struct ann_space *space, const float *centroid)
{
    static const float vector[DIMENSIONS_MAX] = {1};
    uint8_t code[STRIDE_MAX];
    float point[STRIDE_MAX];
    make_point(space, vector, point);
    ann_code_encode(space, point, centroid, code);
    assert(isfinite(estimate(space, centroid, code)));
}

/* Returns whether the row is accepted, and encodes it again if that is possible. */
static bool decode(int kind, const struct ann_space *space, const struct vector_row *row,
                   struct vector_rows *again)
{
    struct vector_header header;
    struct vector_partition partition;
    float point[STRIDE_MAX];
    uint32_t number;
    switch (kind) {
    case VECTOR_HEADER:
        if (!vector_layout_decode_header(&row->payload, &header))
            return false;
        assert(header.version && (int32_t)header.next_number > VECTOR_INITIAL);
        return true;
    case VECTOR_PARTITION:
        if (!vector_layout_decode_partition(row, NEXT_NUMBER, &partition))
            return false;
        assert(partition.number < NEXT_NUMBER && partition.state <= VECTOR_CLOSED);
        vector_rows_add_partition(again, partition.number, partition.state, partition.planned_size);
        return true;
    case VECTOR_CENTROID:
        if (!vector_layout_decode_centroid(&row->payload, space, point))
            return false;
        check_centroid(space, point);
        vector_rows_add_centroid(again, space, row->number, point);
        return true;
    case VECTOR_ENTRY:
        if (!ann_code_has_size(space, view_data(&row->payload), row->payload.len))
            return false;
        (void)estimate(space, origin, view_data(&row->payload)); /* A search scores any bytes. */
        if (!ann_code_decode(space, view_data(&row->payload), origin, point))
            return false;
        check_centroid(space, point);
        return true;
    default:
        if (!vector_layout_decode_locator(&row->payload, &number))
            return false;
        assert(number < VECTOR_NO_PARTITION);
        vector_rows_add_locator(again, number, NULL);
        return true;
    }
}

static bool check_input(const uint8_t *data, size_t size)
{
    struct arena arena;
    arena_init(&arena, NULL);
    struct ann_space space = make_space(data);
    struct vector_row row = {
        .number = data[3], .payload = view_of(data + PREFIX_BYTES, (uint32_t)size - PREFIX_BYTES)};
    struct vector_rows again = vector_rows_make(&arena);
    bool is_accepted = decode(data[0] % KINDS, &space, &row, &again);
    assert(!again.payloads.n || view_equal(again.payloads.items, &row.payload));
    arena_done(&arena);
    return is_accepted;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size >= PREFIX_BYTES)
        (void)check_input(data, size);
    return 0;
}

void fuzz_draw(struct prng *prng, struct buf *out)
{
    static const uint8_t header[VECTOR_HEADER_BYTES] = {VECTOR_FORMAT, 1, [9] = NEXT_NUMBER};
    uint8_t prefix[PREFIX_BYTES];
    store_le32(prefix, (uint32_t)prng_next(prng));
    uint8_t number = prefix[3] = (uint8_t)(1 + prng_below(prng, NEXT_NUMBER - 1));
    struct ann_space space = make_space(prefix);
    float vector[DIMENSIONS_MAX], point[STRIDE_MAX];
    int exponent = (int)prng_below(prng, 270) - 150;
    for (size_t i = 0; i < DIMENSIONS_MAX; i++)
        vector[i] = ldexpf((float)prng_below(prng, 201) - 100, exponent);
    make_point(&space, vector, point);

    struct arena arena;
    arena_init(&arena, NULL);
    struct vector_rows rows = vector_rows_make(&arena);
    item_list_push(&rows.payloads, view_of(header, sizeof header));
    vector_rows_add_partition(&rows, number, VECTOR_UNRANKED, prng_below(prng, 1000));
    vector_rows_add_centroid(&rows, &space, number, point);
    vector_rows_add_entry(&rows, &space, number, origin, NULL, point);
    vector_rows_add_locator(&rows, number, NULL);
    const struct bytes_view *payload = &rows.payloads.items[prefix[0] % KINDS];
    buf_put(out, prefix, sizeof prefix);
    buf_put(out, view_data(payload), payload->len);
    arena_done(&arena);
    bool is_accepted = check_input(out->data, out->len);
    assert(is_accepted);
}
