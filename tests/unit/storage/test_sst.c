/* Files: long values, versions of one key, damage anywhere in a file, the cache. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/config/optimization.h"
#include "base/encoding/key.h"
#include "base/prng.h"
#include "storage/sst/sst_bloom.h"
#include "storage/sst/sst_builder.h"
#include "storage/sst/sst_file.h"
#include "tests/support/rt_test.h"

static struct kv_column columns[4] = {{.id = 7, .kind = PHYS_BYTES, .dec_scale = -1},
                                      {.id = 1, .kind = PHYS_INT32, .dec_scale = -1},
                                      {.id = 4, .kind = PHYS_INT64, .dec_scale = -1},
                                      {.id = 9, .kind = PHYS_FLOAT64, .dec_scale = -1}};
static struct kv_key_part key_parts[1] = {{.column = 1}};
static uint32_t groups[1];
static struct kv_schema schema = {.id = 1,
                                  .home = 1,
                                  .version = 1,
                                  .n_columns = 4,
                                  .n_key = 1,
                                  .n_shards = 1,
                                  .groups = groups,
                                  .columns = columns,
                                  .key = key_parts};

static void make_key(int32_t k, struct buf *out)
{
    struct key_part part = {.kind = PHYS_INT32, .dec_scale = -1};
    struct datum d = {.kind = PHYS_INT32, .dec_scale = -1, .u.i32 = k};
    buf_reset(out);
    key_append(out, &part, &d);
}

struct built {
    struct sst_store *store;
    struct sst_file *file;
    struct sst_info info;
    struct arena arena;
};

/* Keys 0, 2, 4 .. with one version at ts 10, every tenth with three (30, 20 deleted, 10). */
static void build(struct task *task, struct built *b, int n, const struct datum *text,
                  enum sst_codec codec)
{
    struct err err;
    struct sst_builder *builder;
    struct sst_builder_config config = {
        .schema = &schema, .uid = 99, .generation = 3, .block_bytes = 4096, .codec = codec};
    arena_init(&b->arena, NULL);
    rt_ok(sst_builder_open(task, "f.sst", &config, &builder, &err), &err);
    struct buf key = {0};
    uint64_t hash = 0, want = 0;
    for (int i = 0; i < n; i++) {
        make_key(2 * i, &key);
        int versions = i % 10 == 3 ? 3 : 1;
        for (int v = versions; v-- > 0;) {
            struct datum values[4] = {*text,
                                      datum_null(PHYS_INT32),
                                      datum_i64(i * 10 + v),
                                      {.kind = PHYS_FLOAT64, .dec_scale = -1, .u.f64 = i / 4.0}};
            if (i % 5)
                values[0] = datum_bytes("short", 5);
            struct sst_row row = {.key = key.data,
                                  .key_len = (uint32_t)key.len,
                                  .ts = 10 * (uint64_t)(v + 1),
                                  .deleted = v == 1,
                                  .values = v == 1 ? NULL : values};
            if (v == 1) {
                row.moved_to = (const uint8_t *)"elsewhere";
                row.moved_len = 9;
            }
            want += sst_row_hash(&schema, (const bool[]){false, true, false, false}, &row);
            rt_ok(sst_builder_add(task, builder, &row, &err), &err);
        }
    }
    rt_ok(sst_builder_finish(task, builder, &b->arena, &b->info, &hash, &err), &err);
    rt_check(hash == want);
    b->store = sst_store_create(1 << 20, 4);
    b->file = sst_file_create(b->store, "f.sst", b->info.size_bytes, 99, 3);
    buf_done(&key);
}

static void done(struct task *task, struct built *b)
{
    struct err err;
    sst_file_unref(b->file, task->env);
    rt_ok(task_sleep(task, 20000000, &err), &err); /* the descriptor is closed by a job */
    sst_store_destroy(task, b->store);
    arena_done(&b->arena);
}

/* The version of key k at ts: row's number value, -1 deleted, -2 none. An error code when
 * reading failed. */
static int look(struct task *task, struct built *b, int32_t k, hlc_time ts, int64_t *out,
                struct err *err)
{
    struct buf key = {0};
    make_key(k, &key);
    struct sst_found found;
    int code = sst_file_get(task, b->file, key.data, key.len, sst_bloom_hash(key.data, key.len), ts,
                            0, NULL, &found, err);
    buf_done(&key);
    if (code)
        return code;
    *out = -2;
    if (found.block) {
        *out = sst_block_is_deleted(found.block, found.row)
                   ? -1
                   : enc_get(sst_block_column(found.block, 4), found.row).u.i64;
        sst_cached_unref(&found.block->cached);
    }
    return 0;
}

static int64_t expected(int i, hlc_time ts)
{
    if (ts < 10)
        return -2;
    if (i % 10 != 3)
        return i * 10;
    return ts >= 30 ? i * 10 + 2 : ts >= 20 ? -1 : i * 10;
}

static void body_points(struct task *task, void *arg)
{
    struct err err;
    struct built b;
    struct datum text = datum_bytes("a text of medium size for the column", 36);
    build(task, &b, 3000, &text, SST_CODEC_NONE);
    rt_check(b.info.row_count == 3600 && b.info.key_count == 3000);
    rt_check(b.info.delete_count == 0); /* Every tombstone has a newer version. */
    rt_check(b.info.min_ts == 10 && b.info.max_ts == 30);
    int64_t got;
    for (int i = 0; i < 3000; i++)
        for (hlc_time ts = 5; ts < 40; ts += 10) {
            rt_ok(look(task, &b, 2 * i, ts, &got, &err), &err);
            rt_check(got == expected(i, ts));
            rt_ok(look(task, &b, 2 * i + 1, ts, &got, &err), &err);
            rt_check(got == -2);
        }
    struct sst_info info;
    struct arena arena;
    arena_init(&arena, NULL);
    rt_ok(sst_file_verify(task, b.file, &arena, &info, &err), &err);
    rt_check(info.row_count == b.info.row_count && info.raw_bytes == b.info.raw_bytes);
    arena_done(&arena);
    done(task, &b);
}

/* 50 MB in one column of one row; and many of 3 KB. */
static void body_blobs(struct task *task, void *arg)
{
    struct err err;
    struct built b;
    for (int round = 0; round < 6; round++) {
        bool big = round % 2;
        enum sst_codec codec = (enum sst_codec)(round / 2);
        uint32_t len = !big ? 3000 : codec ? 1 << 20 : 50 << 20;
        uint8_t *data = malloc(len);
        for (uint32_t i = 0; i < len; i++)
            data[i] = (uint8_t)((codec ? i % 700 : i) * 2654435761u >> 13);
        struct datum text = datum_bytes(data, len);
        build(task, &b, big ? 1 : 40, &text, codec);
        rt_check(!codec || b.info.size_bytes < b.info.raw_bytes / 2);
        struct buf key = {0};
        make_key(0, &key);
        struct sst_found found;
        rt_ok(sst_file_get(task, b.file, key.data, key.len, sst_bloom_hash(key.data, key.len), 10,
                           sst_column_bit(7), NULL, &found, &err),
              &err);
        rt_check(found.block != NULL);
        const struct enc_chunk *c = sst_block_column(found.block, 7);
        rt_check(enc_is_blob(c, found.row));
        struct datum ref = enc_get(c, found.row);
        struct arena arena;
        struct bytes_view view;
        arena_init(&arena, NULL);
        rt_ok(sst_file_blob(task, b.file, &ref, &arena, NULL, &view, &err), &err);
        rt_check(view.len == len && memcmp(view_data(&view), data, len) == 0);
        sst_cached_unref(&found.block->cached);
        arena_done(&arena);
        buf_done(&key);
        done(task, &b);
        free(data);
    }
}

/* A block is loaded without its text, and again with it when a reader needs that column. */
static void body_omitted_text(struct task *task, void *arg)
{
    static const char padding[1500] = "text";
    struct datum text = datum_bytes(padding, sizeof padding);
    struct err err;
    struct built b;
    struct buf key = {0};
    struct sst_reads reads = {0};
    struct sst_found numbers, all, again;
    rt_ok(optimization_configure("omitted_column_bytes=1000", &err), &err);
    build(task, &b, 40, &text, SST_CODEC_ZSTD);
    make_key(10, &key);
    uint64_t hash = sst_bloom_hash(key.data, key.len);
    rt_ok(sst_file_get(task, b.file, key.data, key.len, hash, 10, 0, NULL, &numbers, &err), &err);
    rt_check(numbers.block->cached.omitted == sst_column_bit(7));
    rt_check(!sst_file_get_now(b.file, key.data, key.len, hash, 10, sst_column_bit(7), &all));

    rt_ok(sst_file_get(task, b.file, key.data, key.len, hash, 10, sst_column_bit(7), &reads, &all,
                       &err),
          &err);
    struct datum value = enc_get(sst_block_column(all.block, 7), all.row);
    rt_check(reads.blocks_from_disk == 1 && datum_compare(&value, &text) == 0);
    rt_check(all.block->cached.size_bytes > numbers.block->cached.size_bytes + sizeof padding);
    /* The replaced block stays valid while it is pinned. Column 9 lies behind the text. */
    rt_check(enc_get(sst_block_column(numbers.block, 9), numbers.row).u.f64 == 1.25);
    rt_check(sst_file_get_now(b.file, key.data, key.len, hash, 10, 0, &again));
    rt_check(again.block == all.block);
    sst_cached_unref(&numbers.block->cached);
    sst_cached_unref(&all.block->cached);
    sst_cached_unref(&again.block->cached);
    buf_done(&key);
    done(task, &b);
    rt_ok(optimization_configure("normal", &err), &err);
}

static void overwrite(struct task *task, uint64_t at, uint8_t byte)
{
    struct err err;
    struct file *f;
    enum fs_result result;
    rt_ok(file_open(task, "f.sst", FILE_READ | FILE_WRITE, &result, &f, &err), &err);
    rt_ok(file_pwrite(task, f, &byte, 1, at, &err), &err);
    file_close(task, f);
}

/* Any flipped bit: reads answer right or refuse. */
static void body_damage(struct task *task, void *arg)
{
    struct err err;
    struct built b;
    struct prng p;
    prng_init(&p, 4);
    uint8_t *big = calloc(1, 3000);
    struct datum text = datum_bytes(big, 3000);
    build(task, &b, 200, &text, SST_CODEC_LZ4);
    uint8_t *data = malloc(b.info.size_bytes);
    size_t got_bytes;
    rt_ok(sst_file_pread(task, b.file, data, b.info.size_bytes, 0, &got_bytes, &err), &err);
    uint32_t refused = 0;
    for (int round = 0; round < 300 + SST_HEADER_BYTES; round++) {
        uint64_t at = round < 300 ? prng_below(&p, b.info.size_bytes) : (uint64_t)round - 300;
        overwrite(task, at, (uint8_t)(data[at] ^ 1 << prng_below(&p, 8)));
        struct built again = {.store = sst_store_create(1 << 20, 4)};
        again.file = sst_file_create(again.store, "f.sst", b.info.size_bytes, 99, 3);
        arena_init(&again.arena, NULL);
        bool bad = false;
        for (int i = 0; i < 200; i += 3) {
            int64_t got = 0;
            int code = look(task, &again, 2 * i, 30, &got, &err);
            rt_check(code == 0 ? got == expected(i, 30) : code == ERR_DATA_CORRUPTED);
            bad |= code != 0;
        }
        struct sst_info info;
        int code = sst_file_verify(task, again.file, &again.arena, &info, &err);
        rt_check(code == 0 || code == ERR_DATA_CORRUPTED);
        rt_check(!bad || code != 0);
        rt_check(at >= SST_HEADER_BYTES || code != 0);
        refused += code != 0;
        overwrite(task, at, data[at]);
        sst_file_unref(again.file, task->env);
        sst_store_destroy(task, again.store);
        arena_done(&again.arena);
    }
    /* What no checksum covers is padding. */
    rt_check(refused > 250 + SST_HEADER_BYTES);
    /* Another uid or generation is another file. */
    struct built other = {.store = sst_store_create(1 << 20, 4)};
    other.file = sst_file_create(other.store, "f.sst", b.info.size_bytes, 98, 3);
    int64_t got;
    rt_check(look(task, &other, 0, 30, &got, &err) == ERR_DATA_CORRUPTED);
    sst_file_unref(other.file, task->env);
    sst_store_destroy(task, other.store);
    free(data);
    free(big);
    done(task, &b);
}

static int refuse_open(struct task *task, struct env *env, const char *path, unsigned flags,
                       enum fs_result *result, struct file **out, struct err *err)
{
    return err_set(err, ERR_IO_ERROR, "Structure needs cleaning");
}

/* A file that cannot be opened is as damaged as one that cannot be read. */
static void body_refused(struct task *task, void *arg)
{
    struct err err;
    struct built b;
    struct datum text = datum_bytes("x", 1);
    int64_t got;
    build(task, &b, 200, &text, SST_CODEC_NONE);
    const struct env_ops *real_ops = task->env->ops;
    struct env_ops ops = *real_ops;
    ops.file_open = refuse_open;
    task->env->ops = &ops;
    rt_check(look(task, &b, 0, 30, &got, &err) == ERR_IO_ERROR && sst_file_is_damaged(b.file));
    task->env->ops = real_ops;
    struct sst_info info;
    rt_ok(sst_file_verify(task, b.file, &b.arena, &info, &err), &err);
    rt_check(!sst_file_is_damaged(b.file)); /* it did not last */
    done(task, &b);
}

static void test_refused(void **state)
{
    rt_test_run(body_refused, NULL);
}

/* ---- the cache ---- */

struct thing {
    struct sst_cached cached;
};
static int things;
static void destroy_thing(struct sst_cached *c)
{
    things--;
    free(container_of(c, struct thing, cached));
}
static struct sst_cached *make_thing(uint64_t file, uint64_t offset, size_t size)
{
    struct thing *t = calloc(1, sizeof *t);
    t->cached = (struct sst_cached){
        .file = file, .offset = offset, .size_bytes = size, .destroy = destroy_thing};
    things++;
    return &t->cached;
}

static void test_cache(void **state)
{
    struct sst_cache *cache = sst_cache_create(16 * 64 * 100);
    /* A working set that is asked for again survives a long scan. */
    for (int round = 0; round < 4; round++)
        for (uint64_t i = 0; i < 200; i++) {
            struct sst_cached *c = sst_cache_get(cache, 1, i);
            if (!c)
                c = sst_cache_put(cache, make_thing(1, i, 100));
            sst_cached_unref(c);
        }
    for (uint64_t i = 0; i < 20000; i++)
        sst_cached_unref(sst_cache_put(cache, make_thing(2, i, 100)));
    int kept = 0;
    for (uint64_t i = 0; i < 200; i++) {
        struct sst_cached *c = sst_cache_get(cache, 1, i);
        kept += c != NULL;
        sst_cached_unref(c);
    }
    assert_true(kept > 150);
    struct sst_cache_stats stats;
    sst_cache_stats_get(cache, &stats);
    assert_true(stats.bytes <= 16 * 64 * 100);
    assert_int_equal(stats.entries, things);
    /* Pinned entries stay, whatever the bound; the slower of two loaders gets the faster one's. */
    struct sst_cached *pinned = sst_cache_put(cache, make_thing(3, 1, 100));
    assert_ptr_equal(sst_cache_put(cache, make_thing(3, 1, 100)), pinned);
    sst_cached_unref(pinned);
    for (uint64_t i = 0; i < 20000; i++)
        sst_cached_unref(sst_cache_put(cache, make_thing(4, i, 100)));
    struct sst_cached *again = sst_cache_get(cache, 3, 1);
    assert_ptr_equal(again, pinned);
    sst_cached_unref(again);
    sst_cache_drop_file(cache, 3);
    assert_null(sst_cache_get(cache, 3, 1));
    sst_cached_unref(pinned);
    sst_cache_drop_file(cache, 4);
    for (uint64_t i = 0; i < 20000; i++)
        assert_null(sst_cache_get(cache, 4, i));
    sst_cache_destroy(cache);
    assert_int_equal(things, 0);
}

static void test_bloom(void **state)
{
    struct buf body = {0};
    uint64_t hashes[5000];
    for (uint64_t i = 0; i < 5000; i++)
        hashes[i] = sst_bloom_hash(&i, sizeof i);
    sst_bloom_write(hashes, 5000, &body);
    int wrong = 0;
    for (uint64_t i = 0; i < 5000; i++)
        assert_true(sst_bloom_may_have(body.data, body.len, hashes[i]));
    for (uint64_t i = 5000; i < 25000; i++)
        wrong += sst_bloom_may_have(body.data, body.len, sst_bloom_hash(&i, sizeof i));
    assert_true(wrong < 20000 / 30);
    assert_true(sst_bloom_may_have(body.data, 7, 1));
    buf_done(&body);
}

/* As an index on (a, a DESC) has it. */
static void body_key_twice(struct task *task, void *arg)
{
    struct err err;
    struct kv_key_part parts[2] = {{.column = 0}, {.column = 0, .desc = true}};
    struct kv_schema twice = schema;
    twice.n_columns = 1;
    twice.n_key = 2;
    twice.key = parts;
    struct sst_builder *builder;
    struct sst_builder_config config = {.schema = &twice, .uid = 1, .block_bytes = 4096};
    struct buf key = {0};
    struct arena arena;
    struct sst_info info;
    uint64_t hash = 0, want = 0;
    arena_init(&arena, NULL);
    rt_ok(sst_builder_open(task, "f.sst", &config, &builder, &err), &err);
    for (int i = 0; i < 2000; i++) {
        struct datum text = datum_bytes(arena_printf(&arena, "%06d", i), 6);
        buf_reset(&key);
        key_append(&key, &(struct key_part){.kind = PHYS_BYTES, .dec_scale = -1}, &text);
        key_append(&key, &(struct key_part){.kind = PHYS_BYTES, .desc = true, .dec_scale = -1},
                   &text);
        struct sst_row row = {
            .key = key.data, .key_len = (uint32_t)key.len, .ts = 10, .values = &text};
        want += sst_row_hash(&twice, (const bool[]){true}, &row);
        rt_ok(sst_builder_add(task, builder, &row, &err), &err);
    }
    rt_ok(sst_builder_finish(task, builder, &arena, &info, &hash, &err), &err);
    rt_check(hash == want && info.key_count == 2000);
    buf_done(&key);
    arena_done(&arena);
}

static void test_key_twice(void **state)
{
    rt_test_run(body_key_twice, NULL);
}
static void test_points(void **state)
{
    rt_test_run(body_points, NULL);
}
static void test_blobs(void **state)
{
    rt_test_run(body_blobs, NULL);
}
static void test_omitted_text(void **state)
{
    rt_test_run(body_omitted_text, NULL);
}
static void test_damage(void **state)
{
    rt_test_run(body_damage, NULL);
}

int main(void)
{
    for (int i = 0; i < 4; i++)
        columns[i].absent = datum_null((enum phys_kind)columns[i].kind);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_bloom), cmocka_unit_test(test_cache),  cmocka_unit_test(test_points),
        cmocka_unit_test(test_blobs), cmocka_unit_test(test_damage), cmocka_unit_test(test_refused),
        cmocka_unit_test(test_key_twice), cmocka_unit_test(test_omitted_text),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
