/* Tests that scans pass known ranges of deleted keys in one step, and never miss a row in them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/config/optimization.h"
#include "base/encoding/key.h"
#include "base/encoding/row.h"
#include "base/mem.h"
#include "base/prng.h"
#include "storage/lsm/lsm_overlay.h"
#include "storage/lsm/lsm_scan_int.h"
#include "tests/support/rt_test.h"

enum { KEYS = 6000, WRITES_MAX = 200000, DELETED = -1, FEW_VERSIONS = 400 };

static struct kv_column columns[2] = {{.id = 1, .kind = PHYS_INT64, .dec_scale = -1},
                                      {.id = 2, .kind = PHYS_INT64, .dec_scale = -1}};
static struct kv_key_part key_parts[1] = {{.column = 0}};
static uint32_t groups[1] = {1};
static const struct kv_schema schema = {.id = 1,
                                        .home = 1,
                                        .version = 1,
                                        .n_columns = 2,
                                        .n_key = 1,
                                        .n_shards = 1,
                                        .groups = groups,
                                        .columns = columns,
                                        .key = key_parts};

/* A tablet and its model. The timestamp of a write is its number. */
struct table {
    struct task *task;
    struct lsm_node *node;
    struct lsm *lsm;
    hlc_time now;
    hlc_time newest[KEYS];
    hlc_time older[WRITES_MAX];
    int8_t values[WRITES_MAX];
};

struct query {
    int64_t start, end; /* An end of KEYS is open. */
    hlc_time ts;
    uint32_t limit;
    bool is_backward;
    bool wants_ones;     /* It returns only the rows whose value is 1. */
    int64_t private_key; /* If not 0, an overlay has this key with the value 1. */
    int64_t late_key;    /* If not 0, this key is inserted after the scan has been opened. */
};

static struct table *open_table(struct task *task)
{
    struct table *t = mem_zalloc(1, sizeof *t);
    struct lsm_node_config config = {.block_bytes_upper = 1024, .block_bytes_last = 2048};
    enum fs_result result;
    struct err err;
    t->task = task;
    rt_ok(fs_mkdir(task, "store", &result, &err), &err);
    rt_ok(lsm_node_open(task, "store", &config, &t->node, &err), &err);
    t->lsm = lsm_create(t->node, task->core, (struct tablet_id){.storage = 1}, 1, &schema);
    return t;
}

static void close_table(struct table *t)
{
    lsm_close(t->task, t->lsm);
    lsm_node_close(t->task, t->node);
    free(t);
}

/* Waits for compactions too, because each one discards the ranges. */
static void flush(struct table *t)
{
    struct err err;
    rt_ok(lsm_flush(t->task, t->lsm, &err), &err);
    while (t->lsm->background)
        rt_ok(task_sleep(t->task, 1000000, &err), &err);
}

static void encode_key(int64_t id, struct buf *key)
{
    struct datum value = datum_i64(id);
    key_append(key, &(struct key_part){.kind = PHYS_INT64, .dec_scale = -1}, &value);
}

/* Writes to the overlay if there is one, and else to the tablet. */
static void write_version(struct table *t, struct lsm_snapshot *overlay, int64_t id, int8_t value,
                          hlc_time ts)
{
    struct buf key = {0}, row = {0};
    struct datum stored = datum_i64(value);
    encode_key(id, &key);
    if (value != DELETED) {
        row_begin(&row);
        row_append(&row, 2, &stored);
    }
    struct lsm_write write = {.op = value == DELETED ? LSM_DELETE : LSM_PUT,
                              .key = key.data,
                              .key_len = (uint32_t)key.len,
                              .ts = ts,
                              .row = row.data,
                              .row_len = (uint32_t)row.len};
    if (overlay)
        lsm_overlay_put(NULL, overlay, &write);
    else
        lsm_write(NULL, t->lsm, ts, &write);
    buf_done(&key);
    buf_done(&row);
}

static void write_rows(struct table *t, int64_t start, int64_t end, int8_t value)
{
    for (int64_t id = start; id < end && id < KEYS; id++) {
        rt_check(++t->now < WRITES_MAX);
        write_version(t, NULL, id, value, t->now);
        t->older[t->now] = t->newest[id];
        t->newest[id] = t->now;
        t->values[t->now] = value;
    }
}

/* Returns the first key from `id` on that the query must return, or -1. */
static int64_t find_expected(const struct table *t, const struct query *q, int64_t id)
{
    for (; id >= q->start && id < q->end; id += q->is_backward ? -1 : 1) {
        hlc_time ts = t->newest[id];
        while (ts > q->ts)
            ts = t->older[ts];
        bool is_live = ts && t->values[ts] != DELETED;
        if ((id && id == q->private_key) || (is_live && (!q->wants_ones || t->values[ts] == 1)))
            return id;
    }
    return -1;
}

static void compare_rows(struct table *t, const struct query *q, struct lsm_scan *scan)
{
    int64_t expected = find_expected(t, q, q->is_backward ? q->end - 1 : q->start);
    struct err err;
    for (uint32_t count = 0; count < q->limit;) {
        struct batch *batch;
        rt_ok(lsm_scan_next(t->task, scan, q->limit - count, NULL, &batch, &err), &err);
        if (!batch) {
            rt_check(expected == -1);
            return;
        }
        vec_flatten(&batch->cols[0], batch->sel, batch->n_sel, batch->arena);
        for (uint32_t i = 0; i < batch_count(batch); i++, count++) {
            rt_check(vec_datum(&batch->cols[0], batch_row(batch, i)).u.i64 == expected);
            expected = find_expected(t, q, expected + (q->is_backward ? -1 : 1));
        }
        batch_destroy(batch);
    }
}

/* Compares the query's rows with the model, and returns how many versions the scan has seen. */
static uint64_t run_query(struct table *t, struct query q)
{
    static const uint32_t ids[1] = {1};
    struct buf start = {0}, end = {0};
    struct datum one = datum_i64(1);
    if (q.start)
        encode_key(q.start, &start);
    if (q.end < KEYS)
        encode_key(q.end, &end);
    struct kv_span span = {start.data, end.data, (uint32_t)start.len, (uint32_t)end.len};
    struct lsm_scan_spec spec = {.schema = &schema,
                                 .column_ids = ids,
                                 .n_columns = 1,
                                 .tests = &(struct kv_test){2, KV_EQ, 1, &one},
                                 .n_tests = q.wants_ones,
                                 .spans = &span,
                                 .n_spans = 1,
                                 .reverse = q.is_backward,
                                 .ts = q.ts};
    struct lsm_snapshot *snapshot = lsm_snapshot_take(t->lsm);
    struct lsm_snapshot *overlay = q.private_key ? lsm_overlay_create(snapshot) : NULL;
    if (overlay)
        write_version(t, overlay, q.private_key, 1, q.ts);
    struct lsm_scan *scan;
    struct err err;
    rt_ok(lsm_scan_open(t->task, overlay ? overlay : snapshot, &spec, &scan, &err), &err);
    if (q.late_key)
        write_rows(t, q.late_key, q.late_key + 1, 1);
    compare_rows(t, &q, scan);
    uint64_t seen = scan->stats.versions_seen;
    lsm_scan_close(scan);
    lsm_snapshot_release(overlay);
    lsm_snapshot_release(snapshot);
    buf_done(&start);
    buf_done(&end);
    return seen;
}

static uint64_t take_first(struct table *t, uint32_t limit, bool is_backward)
{
    return run_query(
        t, (struct query){.end = KEYS, .ts = t->now, .limit = limit, .is_backward = is_backward});
}

static void run_queue(struct task *task, void *flush_count)
{
    enum { DONE = 5000, JOBS = 500 };
    struct table *t = open_table(task);
    write_rows(t, 0, DONE + 1, 1);
    if (*(int *)flush_count > 0)
        flush(t);
    write_rows(t, 0, DONE, DELETED);
    if (*(int *)flush_count > 1)
        flush(t);
    rt_check(take_first(t, 1, false) >= DONE);
    for (int64_t id = DONE; id < DONE + JOBS; id++) {
        write_rows(t, id + 1, id + 2, 1);
        rt_check(take_first(t, 1, false) < FEW_VERSIONS);
        write_rows(t, id, id + 1, DELETED);
    }
    /* A job that returns to the middle of the range is found, and both halves stay known. */
    write_rows(t, DONE / 2, DONE / 2 + 1, 1);
    rt_check(take_first(t, 2, false) < 2 * (uint64_t)FEW_VERSIONS);
    write_rows(t, DONE / 2, DONE / 2 + 1, DELETED);
    write_rows(t, DONE + JOBS, DONE + JOBS + 1, DELETED);
    rt_check(take_first(t, 1, false) < 2 * (uint64_t)FEW_VERSIONS);
    rt_check(take_first(t, 1, true) < 2 * (uint64_t)FEW_VERSIONS);
    close_table(t);
}

static void test_queue_head_is_passed(void **state)
{
    struct err err;
    assert_int_equal(optimization_configure("purge_skipped_keys=off", &err), 0);
    for (int flush_count = 0; flush_count <= 2; flush_count++)
        rt_test_run_env(NULL, 1, run_queue, &flush_count);
}

/* A scan ignores a memtable that was empty when the scan was opened. */
static void run_late_row(struct task *task, void *arg)
{
    struct table *t = open_table(task);
    write_rows(t, 0, KEYS, 1);
    write_rows(t, 0, KEYS - 1, DELETED);
    flush(t);
    run_query(t, (struct query){.end = KEYS, .ts = t->now, .limit = KEYS, .late_key = KEYS / 2});
    (void)take_first(t, KEYS, false);
    (void)take_first(t, KEYS, true);
    close_table(t);
}

static void test_first_row_of_memtable_is_found(void **state)
{
    struct err err;
    assert_int_equal(optimization_configure("purge_skipped_keys=off", &err), 0);
    rt_test_run_env(NULL, 1, run_late_row, NULL);
}

/* The live rows of a block that a test prunes lie between the tombstones that the scan sees. */
static void run_pruned(struct task *task, void *arg)
{
    struct table *t = open_table(task);
    write_rows(t, 0, KEYS, 0);
    flush(t);
    for (int64_t id = 0; id < KEYS; id++)
        if (id % 50 != 49)
            write_rows(t, id, id + 1, DELETED);
    for (int backward = 0; backward <= 1; backward++) {
        struct query q = {.end = KEYS, .ts = t->now, .limit = KEYS, .is_backward = backward};
        q.wants_ones = true;
        run_query(t, q);
        q.wants_ones = false;
        for (q.start = 0; q.start < KEYS; q.start += KEYS / 100) {
            q.limit = 2;
            q.end = q.start + KEYS / 100;
            run_query(t, q);
        }
    }
    close_table(t);
}

static void test_pruned_rows_are_not_deleted(void **state)
{
    struct err err;
    assert_int_equal(optimization_configure("purge_skipped_keys=off,deleted_range_keys=4", &err),
                     0);
    rt_test_run_env(NULL, 1, run_pruned, NULL);
}

static struct query draw_query(const struct table *t, struct prng *prng)
{
    struct query q = {.end = KEYS, .ts = t->now, .limit = prng_below(prng, 8) ? 2 : KEYS};
    if (prng_below(prng, 2))
        q.start = (int64_t)prng_below(prng, KEYS);
    if (prng_below(prng, 2))
        q.end = q.start + 1 + (int64_t)prng_below(prng, (uint64_t)(KEYS - q.start));
    if (!prng_below(prng, 4))
        q.ts -= prng_below(prng, 300);
    if (!prng_below(prng, 4))
        q.private_key = (int64_t)prng_below(prng, KEYS);
    if (!prng_below(prng, 8))
        q.late_key = (int64_t)prng_below(prng, KEYS);
    q.is_backward = !prng_below(prng, 3);
    q.wants_ones = !prng_below(prng, 3);
    return q;
}

static void run_random(struct task *task, void *seed)
{
    enum { STEPS = 1500 };
    struct table *t = open_table(task);
    struct prng prng;
    prng_init(&prng, *(uint64_t *)seed);
    write_rows(t, 0, KEYS, 0);
    for (int step = 0; step < STEPS; step++) {
        int64_t id = (int64_t)prng_below(&prng, KEYS);
        uint64_t choice = prng_below(&prng, 200);
        if (choice < 2)
            flush(t);
        else if (choice < 4)
            (void)lsm_freeze(t->lsm);
        else if (choice < 30)
            write_rows(t, id, id + (int64_t)prng_below(&prng, 600), DELETED);
        else if (choice < 32)
            write_rows(t, id, id + 300, 0);
        else if (choice < 70)
            write_rows(t, id, id + 1, (int8_t)prng_below(&prng, 2));
        else
            run_query(t, draw_query(t, &prng));
    }
    close_table(t);
}

static void test_random_scans_match_model(void **state)
{
    static const char *const modes[] = {"purge_skipped_keys=off,deleted_range_keys=eager",
                                        "purge_skipped_keys=off,deleted_range_keys=20", "normal"};
    struct err err;
    for (uint64_t seed = 0; seed < 6; seed++) {
        assert_int_equal(optimization_configure(modes[seed % 3], &err), 0);
        rt_test_run_env(NULL, 1, run_random, &seed);
    }
}

int main(void)
{
    columns[0].absent = columns[1].absent = datum_null(PHYS_INT64);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_queue_head_is_passed),
        cmocka_unit_test(test_first_row_of_memtable_is_found),
        cmocka_unit_test(test_pruned_rows_are_not_deleted),
        cmocka_unit_test(test_random_scans_match_model),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
