/* test_lsm_span_cache.c: scans of hot spans equal ordinary scans while the tablet changes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/encoding/key.h"
#include "base/encoding/row.h"
#include "base/hash.h"
#include "storage/lsm/lsm_scan_int.h"
#include "tests/support/rt_test.h"

enum { SPANS = 4, SPAN_KEYS = 20, STEPS = 2000, FLUSH_STEPS = 300 };

static struct kv_column columns[1] = {{.id = 1, .kind = PHYS_BYTES, .dec_scale = -1}};
static struct kv_key_part key_parts[1] = {{.column = 0}};
static uint32_t groups[1] = {1};
static const struct kv_schema schema = {.id = 1,
                                        .home = 1,
                                        .version = 1,
                                        .n_columns = 1,
                                        .n_key = 1,
                                        .n_shards = 1,
                                        .groups = groups,
                                        .columns = columns,
                                        .key = key_parts};

struct outcome {
    uint64_t hash, versions_seen;
    hlc_time uncertain;
};

static struct buf make_key(uint64_t span, uint64_t number)
{
    uint8_t bytes[2 * VIEW_INLINE] = {(uint8_t)span, (uint8_t)(number >> 8), (uint8_t)number};
    struct datum value = datum_bytes(bytes, sizeof bytes);
    struct buf key = {0};
    key_append(&key, &(struct key_part){.kind = PHYS_BYTES, .dec_scale = -1}, &value);
    return key;
}

static void write_row(struct lsm *lsm, bool is_deleted, struct buf take_key, hlc_time ts)
{
    struct buf row = {0};
    if (!is_deleted)
        row_begin(&row);
    struct lsm_write write = {.op = is_deleted ? LSM_DELETE : LSM_PUT,
                              .key = take_key.data,
                              .key_len = (uint32_t)take_key.len,
                              .ts = ts,
                              .row = row.data,
                              .row_len = (uint32_t)row.len};
    lsm_write(NULL, lsm, ts, &write);
    buf_done(&take_key);
    buf_done(&row);
}

static struct outcome scan_spans(struct task *task, struct lsm *lsm, hlc_time ts, bool is_hot)
{
    static const uint32_t ids[1] = {1};
    struct buf bounds[SPANS + 1];
    struct kv_span spans[SPANS];
    for (uint32_t i = 0; i <= SPANS; i++)
        bounds[i] = make_key(i, 0);
    for (uint32_t i = 0; i < SPANS; i++)
        spans[i] = (struct kv_span){bounds[i].data, bounds[i + 1].data, (uint32_t)bounds[i].len,
                                    (uint32_t)bounds[i + 1].len, .is_hot = is_hot};
    struct lsm_scan_spec spec = {.schema = &schema,
                                 .column_ids = ids,
                                 .n_columns = 1,
                                 .spans = spans,
                                 .n_spans = SPANS,
                                 .with_span = true,
                                 .may_cut = true,
                                 .ts = ts,
                                 .uncertain_limit = ts + 2};
    struct lsm_snapshot *snapshot = lsm_snapshot_take(lsm);
    struct outcome out = {0};
    struct lsm_scan *scan;
    struct err err;
    rt_ok(lsm_scan_open(task, snapshot, &spec, &scan, &err), &err);
    for (struct batch *b;; batch_destroy(b)) {
        rt_ok(lsm_scan_next(task, scan, BATCH_ROWS, NULL, &b, &err), &err);
        if (!b)
            break;
        vec_flatten(&b->cols[0], b->sel, b->n_sel, b->arena);
        for (uint32_t i = 0; i < batch_count(b); i++) {
            struct bytes_view value = vec_datum(&b->cols[0], batch_row(b, i)).u.bytes;
            out.hash += (uint64_t)vec_datum(&b->cols[1], batch_row(b, i)).u.i32;
            out.hash = hash_bytes(view_data(&value), value.len, out.hash);
        }
    }
    out.versions_seen = scan->stats.versions_seen;
    out.uncertain = lsm_scan_uncertain(scan);
    lsm_scan_close(scan);
    lsm_snapshot_release(snapshot);
    for (uint32_t i = 0; i <= SPANS; i++)
        buf_done(&bounds[i]);
    return out;
}

/* Returns the number of versions that the hot scan merged itself. */
static uint64_t compare_scans(struct task *task, struct lsm *lsm, hlc_time ts)
{
    struct outcome hot = scan_spans(task, lsm, ts, true), plain = scan_spans(task, lsm, ts, false);
    rt_check(hot.hash == plain.hash && hot.uncertain == plain.uncertain);
    return hot.versions_seen;
}

static void change_and_scan(struct task *task, void *arg)
{
    struct lsm_node *node;
    enum fs_result result;
    struct prng prng;
    struct err err;
    prng_init(&prng, 1);
    rt_ok(fs_mkdir(task, "store", &result, &err), &err);
    rt_ok(lsm_node_open(task, "store", &(struct lsm_node_config){0}, &node, &err), &err);
    struct lsm *lsm = lsm_create(node, task->core, (struct tablet_id){.storage = 1}, 1, &schema);
    hlc_time now = 10;
    for (int step = 1; step <= STEPS; step++) {
        uint64_t random = prng_next(&prng);
        write_row(lsm, random % 3 == 0, make_key((random >> 8) % SPANS, (random >> 16) % SPAN_KEYS),
                  ++now);
        if (step % FLUSH_STEPS == 0)
            rt_ok(lsm_flush(task, lsm, &err), &err);
        compare_scans(task, lsm, now - (random >> 32) % 8);
        if (random >> 63)
            rt_check(compare_scans(task, lsm, now) == 0);
    }
    /* A span with more rows than a batch is scanned as usual. */
    for (uint32_t i = 0; i <= BATCH_ROWS; i++)
        write_row(lsm, false, make_key(1, i), ++now);
    rt_check(compare_scans(task, lsm, now) > BATCH_ROWS);
    lsm_close(task, lsm);
    lsm_node_close(task, node);
}

static void test_hot_scans_equal_ordinary_scans(void **state)
{
    rt_test_run_env(NULL, 1, change_and_scan, NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_hot_scans_equal_ordinary_scans)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
