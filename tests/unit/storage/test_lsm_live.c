/* Tests the bytes, reads and batches that a tablet costs when it exceeds the cache and changes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/encoding/key.h"
#include "base/encoding/row.h"
#include "storage/lsm/lsm_int.h"
#include "storage/lsm/lsm_overlay.h"
#include "tests/support/rt_test.h"

enum { ROWS = 40000, WIDE_BYTES = 500, CACHE_BYTES = 4 << 20, PAUSE_NS = 1000000 };
enum { ID_KEY = 1, ID_TEXT };

static struct kv_column columns[] = {{.id = ID_KEY, .kind = PHYS_INT64, .dec_scale = -1},
                                     {.id = ID_TEXT, .kind = PHYS_BYTES, .dec_scale = -1}};
static struct kv_key_part key_parts[] = {{.column = 0}};
static uint32_t groups[] = {1};
static const struct kv_schema schema = {.id = 1,
                                        .home = 1,
                                        .version = 1,
                                        .n_columns = 2,
                                        .n_key = 1,
                                        .n_shards = 1,
                                        .groups = groups,
                                        .columns = columns,
                                        .key = key_parts};

struct tablet {
    struct task *task;
    struct lsm_node *node;
    struct lsm *lsm;
    hlc_time now;
    bool is_backward;
    struct lsm_snapshot *overlay; /* If it is set, writes and scans use it. */
};

/* What one scan returned and cost. */
struct cost {
    struct kv_scan_stats stats;
    uint64_t batches, encoded_rows, batch_bytes_max, cache_bytes_max;
};

static void append_key(int64_t id, struct buf *out)
{
    struct datum value = datum_i64(id);
    key_append(out, &(struct key_part){.kind = PHYS_INT64, .dec_scale = -1}, &value);
}

/* Writes a row with incompressible text that begins with `id`, or deletes it if `len` is 0. */
static void write_row(struct tablet *t, int64_t id, uint32_t len)
{
    struct buf key = {0}, text = {0}, row = {0};
    struct prng prng;
    prng_init(&prng, ++t->now);
    append_key(id, &key);
    for (buf_put_le64(&text, (uint64_t)id); text.len < len;)
        buf_put_le64(&text, prng_next(&prng));
    struct datum value = datum_bytes(text.data, len);
    row_begin(&row);
    row_append(&row, ID_TEXT, &value);
    struct lsm_write write = {len ? LSM_PUT : LSM_DELETE, key.data,
                              (uint32_t)key.len,          t->now,
                              len ? row.data : NULL,      (uint32_t)row.len};
    if (t->overlay)
        lsm_overlay_put(t->task, t->overlay, &write);
    else
        lsm_write(NULL, t->lsm, t->now, &write);
    buf_done(&key);
    buf_done(&text);
    buf_done(&row);
}

static struct lsm_stats await_background(struct tablet *t)
{
    struct err err;
    struct lsm_stats stats;
    while (atomic_load(&t->lsm->freeze_posted) || t->lsm->background)
        rt_ok(task_sleep(t->task, PAUSE_NS, &err), &err);
    lsm_stats_get(t->lsm, &stats);
    return stats;
}

static struct lsm_stats flush(struct tablet *t)
{
    struct err err;
    rt_ok(lsm_flush(t->task, t->lsm, &err), &err);
    return await_background(t);
}

/* Fills the last run with the first `rows` even keys. */
static struct lsm_stats load(struct tablet *t, int64_t rows, uint32_t len)
{
    struct err err;
    for (int64_t i = 0; i < rows; i++)
        write_row(t, 2 * i, len);
    flush(t);
    rt_ok(lsm_compact(t->task, t->lsm, &err), &err);
    return await_background(t);
}

/* The executor truncates a batch by lowering the length of its vectors. */
static void check_truncated(struct vec ids, struct arena *arena)
{
    int64_t first = vec_datum(&ids, 0).u.i64, *decoded = arena_array(arena, int64_t, BATCH_ROWS);
    ids.n = 1;
    ids.codec->decode(&ids, NULL, 0, decoded, arena);
    rt_check(decoded[0] == first && decoded[1] == 0);
}

static void check_batch(struct batch *b, bool is_backward, int64_t *last_id)
{
    if (b->cols[0].form == VEC_ENCODED)
        check_truncated(b->cols[0], b->arena);
    for (uint32_t c = 0; c < b->n_cols; c++)
        vec_flatten(&b->cols[c], b->sel, b->n_sel, b->arena);
    for (uint32_t i = 0; i < batch_count(b); i++) {
        int64_t id = vec_datum(&b->cols[0], batch_row(b, i)).u.i64;
        struct datum text = vec_datum(&b->cols[b->n_cols - 1], batch_row(b, i));
        rt_check(*last_id < 0 || (is_backward ? id < *last_id : id > *last_id));
        rt_check(b->n_cols == 1 || load_le64(view_data(&text.u.bytes)) == (uint64_t)id);
        *last_id = id;
    }
}

static struct cost scan(struct tablet *t, uint16_t column_count, const struct kv_span *spans,
                        uint32_t span_count)
{
    static const uint32_t ids[] = {ID_KEY, ID_TEXT};
    struct lsm_scan_spec spec = {
        &schema, ids, column_count, .spans = spans, .n_spans = span_count, .ts = t->now};
    spec.reverse = t->is_backward;
    struct lsm_snapshot *snapshot =
        t->overlay ? lsm_snapshot_ref(t->overlay) : lsm_snapshot_take(t->lsm);
    struct lsm_scan *rows;
    struct cost cost = {0};
    struct err err;
    rt_ok(lsm_scan_open(t->task, snapshot, &spec, &rows, &err), &err);
    for (int64_t last_id = -1;; cost.batches++) {
        struct batch *b;
        struct lsm_node_stats node;
        rt_ok(lsm_scan_next(t->task, rows, BATCH_ROWS, NULL, &b, &err), &err);
        if (!b)
            break;
        lsm_node_stats_get(t->node, &node);
        if (node.cache_bytes > cost.cache_bytes_max)
            cost.cache_bytes_max = node.cache_bytes;
        if (b->arena->total_bytes > cost.batch_bytes_max)
            cost.batch_bytes_max = b->arena->total_bytes;
        cost.encoded_rows += b->cols[0].form == VEC_ENCODED ? batch_count(b) : 0;
        check_batch(b, t->is_backward, &last_id);
        batch_destroy(b);
    }
    lsm_scan_stats_add(rows, &cost.stats);
    lsm_scan_close(rows);
    lsm_snapshot_release(snapshot);
    return cost;
}

/* Looks up `count` keys that are `step` apart. */
static struct cost look_up(struct tablet *t, int64_t first, int64_t step, uint32_t count)
{
    enum { KEYS_MAX = 100 };
    struct kv_span spans[KEYS_MAX];
    struct buf keys = {0};
    rt_check(count <= KEYS_MAX);
    for (uint32_t i = 0; i < count; i++)
        append_key(first + i * step, &keys);
    for (size_t i = 0, len = keys.len / count; i < count; i++)
        spans[i] = (struct kv_span){keys.data + i * len, .start_len = (uint32_t)len, .point = true};
    struct cost cost = scan(t, 2, spans, count);
    rt_check(cost.stats.rows_out == count);
    buf_done(&keys);
    return cost;
}

static void cold_row_takes_small_reads(struct tablet *t)
{
    load(t, ROWS, WIDE_BYTES);
    look_up(t, 0, 0, 1);
    struct kv_scan_stats cold = look_up(t, ROWS, 0, 1).stats;
    rt_check(cold.blocks_from_disk <= 3 && cold.bytes_from_disk <= 32768);
    rt_check(look_up(t, ROWS, 0, 1).stats.bytes_from_disk == 0);
}

enum { PAGE_ROWS = 50 };

static struct kv_scan_stats read_page(struct tablet *t, int64_t first)
{
    struct buf keys = {0};
    append_key(first, &keys);
    uint32_t len = (uint32_t)keys.len;
    append_key(first + 2 * (int64_t)PAGE_ROWS, &keys);
    struct kv_span span = {keys.data, .end = keys.data + len, .start_len = len, .end_len = len};

    struct kv_scan_stats stats = scan(t, 2, &span, 1).stats;
    rt_check(stats.rows_out == PAGE_ROWS);
    buf_done(&keys);
    return stats;
}

static void adjacent_rows_share_a_read(struct tablet *t)
{
    load(t, ROWS / 10, WIDE_BYTES);
    look_up(t, 0, 0, 1); /* This caches the first block. */

    for (int64_t first = 100; first <= 300; first += 200, t->is_backward = true) {
        struct kv_scan_stats cold = read_page(t, first);
        rt_check(cold.blocks_from_disk == 1);
        rt_check(cold.bytes_from_disk < PAGE_ROWS * WIDE_BYTES + 9000);
        rt_check(read_page(t, first).bytes_from_disk == 0);
    }
}

static void filter_outlasts_cold_rows(struct tablet *t)
{
    load(t, ROWS / 2, WIDE_BYTES);
    look_up(t, 0, 0, 1);

    /* Ranges use no filter. These have twice the size of the cache. */
    for (int64_t first = ROWS / 5; first < ROWS; first += 2 * (int64_t)PAGE_ROWS)
        read_page(t, first);
    rt_check(look_up(t, 0, 0, 1).stats.blocks_from_disk == 2);
}

static void narrow_column_reads_no_text(struct tablet *t)
{
    uint64_t file_bytes = load(t, ROWS, WIDE_BYTES).file_bytes;
    rt_check(scan(t, 1, NULL, 0).stats.bytes_from_disk < file_bytes / 20);
    rt_check(scan(t, 2, NULL, 0).stats.bytes_from_disk < file_bytes + file_bytes / 20);
}

static void long_values_end_a_batch(struct tablet *t)
{
    load(t, 300, 100000);
    rt_check(scan(t, 2, NULL, 0).batch_bytes_max < 6 << 20);
    rt_check(look_up(t, 0, 2, 100).batch_bytes_max < 6 << 20);
}

static void change_scattered_rows(struct tablet *t)
{
    for (int64_t id = 50; id < 2 * (int64_t)ROWS; id += 200) {
        write_row(t, id, 9);
        write_row(t, id + 41, 9);
        write_row(t, id + 80, 0);
    }
}

static void changed_rows_stay_columnar(struct tablet *t)
{
    load(t, ROWS, 8);
    uint64_t fresh_batches = scan(t, 2, NULL, 0).batches;
    change_scattered_rows(t);
    for (int round = 0; round < 2; round++, flush(t)) {
        struct cost cost = scan(t, 2, NULL, 0);
        rt_check(cost.stats.rows_out == ROWS && cost.encoded_rows > ROWS - ROWS / 50);
        rt_check(cost.batches <= 2 * fresh_batches);
    }
}

static void backward_scan_stays_columnar(struct tablet *t)
{
    t->is_backward = true;
    changed_rows_stay_columnar(t);
}

static void overlay_stays_columnar_and_private(struct tablet *t)
{
    load(t, ROWS, 8);
    struct lsm_snapshot *base = lsm_snapshot_take(t->lsm);
    t->overlay = lsm_overlay_create(base);
    lsm_snapshot_release(base);
    t->now--; /* The overlay wins over a stored version with the same timestamp. */
    write_row(t, 2 * (int64_t)ROWS - 2, 0);
    change_scattered_rows(t);
    for (int round = 0; round < 2; round++, t->is_backward = true) {
        struct cost cost = scan(t, 2, NULL, 0);
        rt_check(cost.stats.rows_out == ROWS - 1 && cost.encoded_rows > ROWS - ROWS / 50);
    }
    rt_check(atomic_load(&t->lsm->version->skipped_keys) == 0);
    lsm_snapshot_release(t->overlay);
    t->overlay = NULL;
    rt_check(scan(t, 2, NULL, 0).stats.rows_out == ROWS);
}

static void key_positions_are_cached_once(struct tablet *t)
{
    load(t, ROWS, 8);
    uint64_t fresh_bytes = scan(t, 2, NULL, 0).cache_bytes_max;
    change_scattered_rows(t);
    scan(t, 2, NULL, 0);
    uint64_t bytes = scan(t, 2, NULL, 0).cache_bytes_max;
    rt_check(bytes > fresh_bytes && bytes < fresh_bytes + fresh_bytes / 4);
    change_scattered_rows(t);
    rt_check(scan(t, 2, NULL, 0).cache_bytes_max == bytes);
}

static void versions_of_one_row_leave_the_block(struct tablet *t)
{
    for (int i = 0; i < 12000; i++)
        write_row(t, 0, 2000);
    flush(t);
    rt_check(scan(t, 2, NULL, 0).cache_bytes_max < 6 << 20);
}

static void any_version_of_a_hot_row_is_a_small_read(struct tablet *t)
{
    enum { VERSIONS = 150000, STEP = VERSIONS / 7 };
    for (int i = 0; i < VERSIONS; i++)
        write_row(t, 2, 12);
    load(t, 3, 12);
    rt_check(scan(t, 2, NULL, 0).stats.rows_out == 3);
    for (t->now = 1; t->now < VERSIONS; t->now += STEP) {
        struct kv_scan_stats stats = scan(t, 2, NULL, 0).stats;
        rt_check(stats.rows_out == 1 && stats.bytes_from_disk <= 65536);
        rt_check(look_up(t, 2, 0, 1).cache_bytes_max < 1 << 20);
    }
}

static void lookups_that_always_hit_read_no_filter(struct tablet *t)
{
    load(t, ROWS, WIDE_BYTES);
    for (int i = 0; i < 100; i++)
        look_up(t, 0, 0, 1);
    for (int64_t id = ROWS / 10; id < ROWS; id += ROWS / 10)
        rt_check(look_up(t, id, 0, 1).stats.blocks_from_disk == 2);
}

static void hold_delays_a_flush(struct tablet *t)
{
    lsm_hold(t->lsm, true);
    for (int64_t id = 0; id < 40; id++)
        write_row(t, id, 1 << 20);
    rt_check(await_background(t).flushes == 0);
    lsm_hold(t->lsm, false);
    rt_check(await_background(t).memtable_bytes == 0);
}

static void horizon_frees_deleted_rows(struct tablet *t)
{
    uint64_t file_bytes = load(t, ROWS, WIDE_BYTES).file_bytes;
    lsm_horizon_set(t->lsm, t->now);
    for (int64_t i = 0; i < ROWS - ROWS / 10; i++)
        write_row(t, 2 * i, 0);
    lsm_horizon_set(t->lsm, t->now - ROWS / 2);
    struct lsm_stats stats = await_background(t);
    rt_check(stats.file_bytes == file_bytes && stats.awaits_horizon);
    lsm_horizon_set(t->lsm, t->now);
    stats = await_background(t);
    rt_check(stats.file_bytes < file_bytes / 9 && !stats.awaits_horizon);
    rt_check(scan(t, 2, NULL, 0).stats.rows_out == ROWS / 10);
}

static void estimate_counts_live_rows(struct tablet *t)
{
    uint64_t live, dead;
    load(t, 1000, 8);
    for (int64_t i = 0; i < 600; i++)
        write_row(t, 2 * i, 0);
    for (int i = 0; i < 500; i++)
        write_row(t, 1, 8);
    rt_check(await_background(t).rows_est == 401 && flush(t).rows_est == 401);
    for (int64_t i = 600; i < 1000; i++)
        write_row(t, 2 * i, 8);
    lsm_count_rows(t->task, t->lsm, UINT64_MAX, &live, &dead);
    rt_check(live == 401 && await_background(t).rows_est == 401 && flush(t).rows_est == 401);
}

static void reloaded_rows_are_live(struct tablet *t)
{
    lsm_horizon_set(t->lsm, ++t->now);
    for (int round = 0; round < 3; round++)
        for (int64_t id = 0; id < 10000; id++)
            write_row(t, id, round == 1 ? 0 : WIDE_BYTES);
    rt_check(flush(t).rows_est == 10000);
    for (int round = 0; round < 3; round++) {
        lsm_horizon_set(t->lsm, ++t->now);
        struct lsm_stats stats = await_background(t);
        rt_check(stats.rows_est == 10000 && stats.compactions == 1 && !stats.awaits_horizon);
    }
}

/* A transaction that deletes its own new rows leaves such tombstones. */
static void tombstones_without_rows_are_not_subtracted(struct tablet *t)
{
    uint64_t live, dead;
    for (int64_t id = 0; id < 2000; id++)
        write_row(t, id, id % 2 ? 0 : 8);
    rt_check(flush(t).rows_est == 1000);
    for (int64_t id = 2000; id < 3000; id++)
        write_row(t, id, 0);
    lsm_count_rows(t->task, t->lsm, UINT64_MAX, &live, &dead);
    rt_check(live == 1000 && await_background(t).rows_est == 1000 && flush(t).rows_est == 1000);
}

static void small_flushes_are_rewritten_rarely(struct tablet *t)
{
    struct lsm_stats before = load(t, ROWS, WIDE_BYTES), after;
    for (int64_t round = 0; round < 90; round++) {
        for (int64_t id = 2 * round + 1; id < 2 * (int64_t)ROWS; id += 1000)
            write_row(t, id, WIDE_BYTES);
        after = flush(t);
        rt_check(after.runs <= 10);
    }
    rt_check(after.bytes_compacted - before.bytes_compacted <
             12 * (after.bytes_flushed - before.bytes_flushed));
}

struct tablet_test {
    void (*run)(struct tablet *t);
};

static void with_tablet(struct task *task, void *test)
{
    struct tablet t = {.task = task};
    struct lsm_node_config config = {.block_cache_bytes = CACHE_BYTES};
    enum fs_result result;
    struct err err;
    rt_ok(fs_mkdir(task, "store", &result, &err), &err);
    rt_ok(lsm_node_open(task, "store", &config, &t.node, &err), &err);
    t.lsm = lsm_create(t.node, task->core, (struct tablet_id){.storage = 1}, 1, &schema);
    ((struct tablet_test *)test)->run(&t);
    await_background(&t);
    lsm_close(task, t.lsm);
    lsm_node_close(task, t.node);
}

static void run_on_runtime(void **test)
{
    rt_test_run_env(NULL, 1, with_tablet, *test);
}

#define TABLET_TEST(name)                                                                          \
    ((struct CMUnitTest){#name, run_on_runtime, .initial_state = &(struct tablet_test){name}})

int main(void)
{
    columns[0].absent = datum_null(PHYS_INT64);
    columns[1].absent = datum_null(PHYS_BYTES);
    const struct CMUnitTest tests[] = {
        TABLET_TEST(cold_row_takes_small_reads),
        TABLET_TEST(adjacent_rows_share_a_read),
        TABLET_TEST(filter_outlasts_cold_rows),
        TABLET_TEST(narrow_column_reads_no_text),
        TABLET_TEST(long_values_end_a_batch),
        TABLET_TEST(changed_rows_stay_columnar),
        TABLET_TEST(backward_scan_stays_columnar),
        TABLET_TEST(overlay_stays_columnar_and_private),
        TABLET_TEST(key_positions_are_cached_once),
        TABLET_TEST(versions_of_one_row_leave_the_block),
        TABLET_TEST(any_version_of_a_hot_row_is_a_small_read),
        TABLET_TEST(lookups_that_always_hit_read_no_filter),
        TABLET_TEST(hold_delays_a_flush),
        TABLET_TEST(horizon_frees_deleted_rows),
        TABLET_TEST(estimate_counts_live_rows),
        TABLET_TEST(reloaded_rows_are_live),
        TABLET_TEST(tombstones_without_rows_are_not_subtracted),
        TABLET_TEST(small_flushes_are_rewritten_rarely),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
