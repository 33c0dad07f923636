/* Tests a file with pages, long values, and a partitioned filter and index: what a lookup reads,
 * and that corruption of each kind of block is detected, with and without encryption. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/config/optimization.h"
#include "base/crypto/keyring.h"
#include "base/prng.h"
#include "storage/sst/sst_bloom.h"
#include "storage/sst/sst_file.h"
#include "tests/support/rt_test.h"

enum { ROWS = 8000, TEXT_BYTES = 104, LONG_BYTES = 3000, LONG_EVERY = 500, UID = 99, ID_TEXT = 2 };
#define PATH "s/sst/f.sst"
#define RAW_PATH "./" PATH /* This spelling bypasses the keyring. */
#define MARKER "MARKER!"

static struct kv_column columns[] = {{.id = 1, .kind = PHYS_INT64, .dec_scale = -1},
                                     {.id = ID_TEXT, .kind = PHYS_BYTES, .dec_scale = -1}};
static struct kv_key_part key_parts[] = {{.column = 0}};
static const struct kv_schema schema = {
    .n_columns = 2, .n_key = 1, .columns = columns, .key = key_parts};

struct paged {
    bool is_encrypted;
    struct task *task;
    struct arena arena;
    struct sst_info info;
    struct sst_store *store;
    struct sst_file *file;
    struct sst_reads reads;
    struct buf key, text;
    struct err err;
};

static void make_row(struct paged *p, int64_t id)
{
    struct datum value = datum_i64(id);
    struct prng prng;
    prng_init(&prng, (uint64_t)id);
    buf_reset(&p->key);
    buf_reset(&p->text);
    key_append(&p->key, &(struct key_part){.kind = PHYS_INT64, .dec_scale = -1}, &value);
    buf_put(&p->text, MARKER, sizeof MARKER);
    while (p->text.len < (id % LONG_EVERY ? TEXT_BYTES : LONG_BYTES))
        buf_put_le64(&p->text, prng_next(&prng));
}

static void build(struct paged *p)
{
    struct sst_builder_config config = {&schema, UID, .block_bytes = 1024, .codec = SST_CODEC_LZ4};
    struct sst_builder *builder;
    uint64_t hash;
    rt_ok(sst_builder_open(p->task, PATH, &config, &builder, &p->err), &p->err);
    for (int64_t id = 0; id < ROWS; id++) {
        make_row(p, id);
        struct datum values[] = {datum_i64(id), datum_bytes(p->text.data, (uint32_t)p->text.len)};
        struct sst_row row = {p->key.data, (uint32_t)p->key.len, .ts = 1, .values = values};
        rt_ok(sst_builder_add(p->task, builder, &row, &p->err), &p->err);
    }
    rt_ok(sst_builder_finish(p->task, builder, &p->arena, &p->info, &hash, &p->err), &p->err);
}

/* Nothing of the file is cached afterwards. */
static void reopen(struct paged *p)
{
    if (p->file)
        sst_file_unref(p->file, p->task->env);
    p->file = sst_file_create(p->store, PATH, p->info.size_bytes, UID, 0);
}

/* A lookup may fail, but must not miss the row or return another value. */
static int look_up(struct paged *p, int64_t id)
{
    struct sst_value_reader reader = {.reads = &p->reads};
    struct sst_found found;
    struct datum text;
    make_row(p, id);
    int code = sst_file_get(p->task, p->file, p->key.data, p->key.len,
                            sst_bloom_hash(p->key.data, p->key.len), 1, SST_ALL_COLUMNS, &p->reads,
                            &found, &p->err);
    if (code)
        return code;
    rt_check(found.block);
    code = sst_file_value(p->task, &reader, p->file, found.block,
                          sst_block_column(found.block, ID_TEXT), found.row, &p->arena, &text,
                          &p->err);
    rt_check(code || key_compare(view_data(&text.u.bytes), text.u.bytes.len, p->text.data,
                                 p->text.len) == 0);
    sst_value_reader_done(&reader);
    sst_cached_unref(&found.block->cached);
    return code;
}

static void flip_bit(struct paged *p, struct file *raw, uint64_t at)
{
    uint8_t byte;
    size_t got;
    at = p->is_encrypted ? aead_frame_offset(at) + at % AEAD_FRAME_BYTES : at;
    rt_ok(file_pread(p->task, raw, &byte, 1, at, &got, &p->err), &p->err);
    byte ^= 4;
    rt_ok(file_pwrite(p->task, raw, &byte, 1, at, &p->err), &p->err);
}

/* Both a reader and the scrubber must mark the file, which starts its repair. */
static void check_corruption(struct paged *p, struct file *raw, uint64_t at)
{
    int expected = p->is_encrypted ? ERR_IO_ERROR : ERR_DATA_CORRUPTED, code = 0;
    struct sst_info info;
    flip_bit(p, raw, at);
    reopen(p);
    for (int64_t id = 0; id < ROWS && !code; id++)
        code = look_up(p, id);
    rt_check(code == expected && sst_file_is_damaged(p->file));
    reopen(p);
    rt_check(sst_file_verify(p->task, p->file, &p->arena, &info, &p->err) == expected);
    rt_check(sst_file_is_damaged(p->file));
    flip_bit(p, raw, at);
    rt_ok(sst_file_verify(p->task, p->file, &p->arena, &info, &p->err), &p->err);
}

/* Corrupts the first three blocks of each type that a lookup reads. */
static void corrupt_blocks(struct paged *p)
{
    size_t size = p->info.size_bytes, got;
    uint8_t *bytes = arena_alloc(&p->arena, size);
    uint32_t seen[SST_BLOCK_TYPE_COUNT] = {0};
    enum fs_result result;
    struct file *raw;
    rt_ok(file_open(p->task, RAW_PATH, FILE_READ | FILE_WRITE, &result, &raw, &p->err), &p->err);
    rt_ok(file_pread(p->task, raw, bytes, size, 0, &got, &p->err), &p->err);
    rt_check(!memmem(bytes, got, MARKER, sizeof MARKER) == p->is_encrypted);
    rt_ok(sst_file_pread(p->task, p->file, bytes, size, 0, &got, &p->err), &p->err);
    for (size_t at = SST_HEADER_BYTES, len; at < size - SST_FOOTER_BYTES;
         at += sst_block_size(len)) {
        uint8_t type = bytes[at + 8];
        len = load_le32(bytes + at + 4);
        if (++seen[type] <= 3 && type != SST_BLOCK_ZONES)
            check_corruption(p, raw, at + SST_BLOCK_HEADER_BYTES + len / 2);
    }
    rt_check(seen[SST_BLOCK_PAGE] > 1 && seen[SST_BLOCK_BLOB] > 1);
    rt_check(seen[SST_BLOCK_FILTER] > 1 && seen[SST_BLOCK_INDEX] > 1);
    file_close(p->task, raw);
}

static void check_file(struct task *task, void *arg)
{
    static const struct operator_keys keys = {1, {{{1}}}};
    struct paged *p = arg;
    enum fs_result result;
    p->task = task;
    p->store = sst_store_create(4 << 20, 4);
    arena_init(&p->arena, NULL);
    rt_ok(optimization_configure("paged_block_bytes=eager,filter_bypass_hits=off", &p->err),
          &p->err);
    rt_ok(fs_mkdir(task, "s", &result, &p->err), &p->err);
    rt_ok(fs_mkdir(task, "s/sst", &result, &p->err), &p->err);
    if (p->is_encrypted) {
        keyring_install(task->env);
        rt_ok(keyring_open(task, keyring_of(task->env), "s", &keys, false, &p->err), &p->err);
    }
    build(p);
    reopen(p);
    /* The whole index has about 60 kB. The second lookup finds even the long value in the cache. */
    for (int i = 0; i < 2; i++) {
        rt_ok(look_up(p, ROWS / 2), &p->err);
        rt_check(p->reads.blocks_from_disk == 5 && p->reads.bytes_from_disk < 16384);
    }
    corrupt_blocks(p);
    sst_store_close_descriptors(task, p->store);
    sst_file_unref(p->file, task->env);
    sst_store_destroy(task, p->store);
    keyring_remove(task->env);
    buf_done(&p->key);
    buf_done(&p->text);
    arena_done(&p->arena);
}

static void test_plain(void **state)
{
    rt_test_run(check_file, &(struct paged){.is_encrypted = false});
}

static void test_encrypted(void **state)
{
    rt_test_run(check_file, &(struct paged){.is_encrypted = true});
}

enum { BLOCK_ROWS = 800 };

/* Writes one block and returns the file. Its keys compress well, and so do the values after the
 * first `random_rows`. */
static const uint8_t *build_with_text_keys(struct paged *p, size_t value_bytes,
                                           uint32_t random_rows)
{
    struct kv_column texts[] = {{.id = 1, .kind = PHYS_BYTES, .dec_scale = -1}, columns[1]};
    struct kv_schema keyed = {.n_columns = 2, .n_key = 1, .columns = texts, .key = key_parts};
    struct sst_builder_config config = {&keyed, UID, .block_bytes = 1 << 20,
                                        .codec = SST_CODEC_ZSTD};
    struct sst_builder *builder;
    rt_ok(sst_builder_open(p->task, "f.sst", &config, &builder, &p->err), &p->err);

    struct prng prng;
    prng_init(&prng, 1);
    for (uint32_t id = 0; id < BLOCK_ROWS; id++) {
        for (buf_reset(&p->text); p->text.len < value_bytes;)
            buf_put_le64(&p->text, id < random_rows ? prng_next(&prng) : id);
        const uint8_t name[20] = {(uint8_t)(id >> 8), (uint8_t)id};
        struct datum values[] = {datum_bytes(name, sizeof name),
                                 datum_bytes(p->text.data, (uint32_t)p->text.len)};
        buf_reset(&p->key);
        key_append(&p->key, &(struct key_part){.kind = PHYS_BYTES, .dec_scale = -1}, values);
        struct sst_row row = {p->key.data, (uint32_t)p->key.len, .ts = 1, .values = values};
        rt_ok(sst_builder_add(p->task, builder, &row, &p->err), &p->err);
    }

    uint64_t hash;
    enum fs_result result;
    rt_ok(sst_builder_finish(p->task, builder, &p->arena, &p->info, &hash, &p->err), &p->err);
    buf_reset(&p->text);
    rt_ok(file_read_all(p->task, "f.sst", &p->text, &result, &p->err), &p->err);
    return p->text.data;
}

static void check_layout(struct task *task, void *arg)
{
    enum { NARROW_BYTES = 40, WIDE_BYTES = 1000 };
    struct paged p = {.task = task};
    arena_init(&p.arena, NULL);

    for (int is_wide = 0; is_wide < 2; is_wide++) {
        size_t value_bytes = is_wide ? WIDE_BYTES : NARROW_BYTES;
        const uint8_t *file = build_with_text_keys(&p, value_bytes, BLOCK_ROWS);
        const uint8_t *block = file + SST_HEADER_BYTES;
        uint32_t crossing_pages = 0, page_count = 0;
        for (uint32_t len; block[8] == SST_BLOCK_PAGE; block += sst_block_size(len), page_count++) {
            len = load_le32(block + 4);
            bool crosses = (block - file) % 4096 + sst_block_size(len) > 4096;
            crossing_pages += crosses && len > value_bytes;
        }

        /* Only the first page tries whether a larger size helps compression. After it, only single
         * rows cross from one page of the operating system into the next. */
        rt_check(crossing_pages == 1);
        rt_check(page_count <= 2 * (block - file) / 4096);
        rt_check(block[8] == SST_BLOCK_DATA && sst_block_is_compressed(block) == !is_wide);
    }

    buf_done(&p.key);
    buf_done(&p.text);
    arena_done(&p.arena);
}

static void test_lookups_pay_only_for_useful_compression(void **state)
{
    rt_test_run(check_layout, NULL);
}

static void check_mixed_values(struct task *task, void *arg)
{
    enum { VALUE_BYTES = 1000, RANDOM_ROWS = 20 };
    struct paged p = {.task = task};
    arena_init(&p.arena, NULL);

    const uint8_t *block = build_with_text_keys(&p, VALUE_BYTES, RANDOM_ROWS) + SST_HEADER_BYTES;
    uint32_t page_count = 0;
    for (; block[8] == SST_BLOCK_PAGE; block += sst_block_size(load_le32(block + 4)))
        page_count++;
    rt_check(page_count > 1 && page_count <= BLOCK_ROWS * VALUE_BYTES / 4096);

    buf_done(&p.key);
    buf_done(&p.text);
    arena_done(&p.arena);
}

static void test_pages_are_large_again_once_values_compress(void **state)
{
    rt_test_run(check_mixed_values, NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_plain), cmocka_unit_test(test_encrypted),
        cmocka_unit_test(test_lookups_pay_only_for_useful_compression),
        cmocka_unit_test(test_pages_are_large_again_once_values_compress)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
