/* fuzz_parquet.c: reads arbitrary bytes as a Parquet file, and as a page in each encoding. */

#include <assert.h>
#include <sys/mman.h>
#include <unistd.h>

#include "client/parquet/parquet_encoding.h"
#include "client/parquet/parquet_reader.h"
#include "client/parquet/parquet_schema.h"
#include "client/parquet/parquet_value.h"
#include "client/parquet/parquet_writer.h"
#include "tests/fuzz/fuzz_main.h"

enum { PAGE_VALUES = 9 };

static const struct {
    unsigned oid;
    const char *text;
} samples[] = {{16, "t"},
               {17, "\\x00ff"},
               {20, "-5"},
               {25, "text"},
               {701, "1.5"},
               {1082, "0044-03-15 BC"},
               {1184, "2024-01-01 10:00:00.5+01"},
               {1700, "-0.05"}};
enum { SAMPLES = sizeof samples / sizeof *samples };

static struct parquet_column column_of(size_t sample)
{
    return parquet_schema_choose("c", samples[sample].oid, (30 << 16 | 2) + 4);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct parquet_reader r = {0};
    struct parquet_column c = column_of(size % SAMPLES);
    struct buf out = {0};
    struct err err;
    int fd = memfd_create("fuzz", 0);
    ssize_t written = write(fd, data, size);
    assert(written == size);
    bool has_row = !parquet_reader_open(&r, fd, &err);
    while (has_row && r.rows_read < 1000 && !parquet_reader_next(&r, &has_row, &err))
        assert(has_row || r.rows_read == r.row_count);
    parquet_reader_close(&r);
    close(fd);
    for (int encoding = 0; size && encoding <= ENCODING_SPLIT; encoding++, buf_reset(&out))
        if (parquet_decode_values(&c, encoding, buf_reader_of(data, size), PAGE_VALUES, &out))
            assert(encoding == ENCODING_PLAIN || out.len >= PAGE_VALUES);
    if (size > c.width && parquet_value_format(&c, data, c.width ? c.width : size, &out))
        assert(out.len);
    buf_done(&out);
    return 0;
}

void fuzz_draw(struct prng *prng, struct buf *out)
{
    if (prng_below(prng, 2)) {
        /* Two runs of deltas, which are the prefixes and the lengths of nine strings. */
        static const uint8_t deltas[] = {8, 1, PAGE_VALUES, 0, 0, 1, 0x10,
                                         8, 1, PAGE_VALUES, 2, 0, 0};
        buf_put(out, deltas, sizeof deltas);
        for (uint64_t left = prng_below(prng, 80); left--;)
            buf_put_u8(out, prng_next(prng));
        return;
    }
    struct parquet_writer *w = parquet_writer_create(out);
    for (int i = 0; i < SAMPLES; i++)
        parquet_writer_add_column(w, column_of(i), "text");
    for (uint64_t rows = prng_below(prng, 12); rows--;) {
        const char *values[SAMPLES];
        struct err err;
        for (int i = 0; i < SAMPLES; i++)
            values[i] = prng_below(prng, 4) ? samples[i].text : NULL;
        int code = parquet_writer_add_row(w, values, &err);
        assert(!code);
    }
    parquet_writer_finish(w);
    parquet_writer_destroy(w);
}
