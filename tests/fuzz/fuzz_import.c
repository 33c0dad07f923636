/* fuzz_import.c: reads arbitrary bytes as CSV and as JSON, and converts them for every kind of
 * column. Each accepted row must be one valid line of COPY with one field for each column. */

#include <assert.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/utf8.h"
#include "client/files/mapping.h"
#include "tests/fuzz/fuzz_main.h"

static void convert_rows(struct mapping *m, size_t seed)
{
    struct source *s = m->source;
    struct buf out = {0};
    struct err err;
    for (int i = 0; i < s->column_count; i++) {
        assert(*mapping_infer_type(m, i));
        m->columns[i].is_loaded = true;
        m->columns[i].is_inferred = seed % 2;
        m->columns[i].kind = (seed + i) % (MAPPING_OTHER + 1);
        m->columns[i].element_kind = seed / 3 % (MAPPING_OTHER + 1);
    }
    mapping_choose(m);
    s->is_loading = true;
    for (; !s->next(s, &err) && s->has_row && !mapping_convert(m, &out, &err); buf_reset(&out)) {
        int fields = 0;
        for (size_t i = 0; i < out.len; i++)
            fields += out.data[i] == '\t' || out.data[i] == '\n' || out.data[i] == '\r';
        assert(fields == (*s->problem ? 0 : s->column_count));
        assert(utf8_valid_prefix(buf_text(&out), out.len) == out.len);
    }
    buf_done(&out);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct import_options options = {.is_quiet = true, .encoding = size % 7 ? NULL : "shift_jis"};
    options.quote = size % 5 ? NULL : "";
    options.decimal = size % 11 ? NULL : ",";
    struct err err;
    int fd = memfd_create("fuzz", 0);
    ssize_t written = write(fd, data, size);
    assert(written == size);
    struct mapping *m = mem_zalloc(1, sizeof *m);
    struct source *s = m->source = source_create(fd, &options);
    if (size % 13 == 0 && input_check_text(fd, s->encoding, &err))
        assert(*err.message);
    if (size && (*data == '{' || *data == '['))
        source_json_open(s);
    if ((s->is_json || !source_csv_open(s, &err)) && !mapping_sample(m, &err) &&
        !s->rewind(s, &err))
        convert_rows(m, size);
    mapping_destroy(m);
    source_destroy(s);
    close(fd);
    return 0;
}

void fuzz_draw(struct prng *prng, struct buf *out)
{
    static const char *const values[] = {"12",
                                         "-1.5e3",
                                         "\"-$1,250\"",
                                         "\"[1/2/2024,2024-03-15 10:00-12:00)\"",
                                         "\"Total\"",
                                         "\"1.234,5\"",
                                         "\"(1 000)\"",
                                         "\"31/01/2024 1:30 PM\"",
                                         "\"Jan 5, 24\"",
                                         "\"2024-02-29T10:00:00.5+01\"",
                                         "\"a\"\"b\n\"",
                                         "\"\\ud83d\\ude00\\t\"",
                                         "[[1,\"\\\"\"],null]",
                                         "{\"k\":true}",
                                         "null",
                                         "\"\"",
                                         "\"007\""};
    uint64_t form = prng_below(prng, 3);
    buf_put_text(out, form == 0 ? "Title\r\na|b\r\n" : form == 1 ? "[" : "");
    for (uint64_t rows = 1 + prng_below(prng, 6); rows--;) {
        const char *first = values[prng_below(prng, sizeof values / sizeof *values)];
        buf_printf(out, form ? "{\"a\":%s, \"b\":%s}\n" : "%s|%s\n", first,
                   values[prng_below(prng, sizeof values / sizeof *values)]);
    }
    buf_put_text(out, form == 1 ? "]" : "");
}
