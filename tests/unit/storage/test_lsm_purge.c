/* Tests that the deleted rows of a job queue do not make its scans ever slower. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/config/optimization.h"
#include "base/encoding/key.h"
#include "base/encoding/row.h"
#include "storage/lsm/lsm_scan_int.h"
#include "tests/support/rt_test.h"

enum {
    WAITING_JOBS = 100,
    PERIOD_JOBS = 500,
    PERIODS = 10,
    HORIZON_LAG = 200, /* The horizon follows this many writes behind. */
    PAUSE_NS = 1000000,
};

/* Known ranges would save most of the work that causes a purge (test_deleted_ranges.c). */
#define NO_RANGES "deleted_range_keys=off,"

static struct kv_column columns[1] = {{.id = 1, .kind = PHYS_INT64, .dec_scale = -1}};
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

struct queue {
    const char *optimizations;
    bool has_old_snapshot; /* The horizon does not advance. */
    bool has_little_space;
    int periods;
    struct lsm *lsm;
    hlc_time now;
    uint64_t skipped[PERIODS]; /* The deleted keys that scans skipped one by one in each period. */
    struct lsm_stats stats;    /* The state of the tablet at the end. */
};

static void write_job(struct queue *queue, enum lsm_write_op op, int64_t id)
{
    struct key_part part = {.kind = PHYS_INT64, .dec_scale = -1};
    struct datum value = datum_i64(id);
    struct buf key = {0}, row = {0};
    key_append(&key, &part, &value);
    if (op == LSM_PUT)
        row_begin(&row);
    struct lsm_write write = {.op = (uint8_t)op,
                              .key = key.data,
                              .key_len = (uint32_t)key.len,
                              .ts = ++queue->now,
                              .row = row.data,
                              .row_len = (uint32_t)row.len};
    lsm_write(NULL, queue->lsm, queue->now, &write);
    if (!queue->has_old_snapshot && queue->now > HORIZON_LAG)
        lsm_horizon_set(queue->lsm, queue->now - HORIZON_LAG);
    buf_done(&key);
    buf_done(&row);
}

/* Returns the first job that is visible at `ts`, and adds the keys skipped to `*skipped`. */
static int64_t oldest_job(struct task *task, struct queue *queue, hlc_time ts, uint64_t *skipped)
{
    static const uint32_t ids[1] = {1};
    struct lsm_scan_spec spec = {.schema = &schema, .column_ids = ids, .n_columns = 1, .ts = ts};
    struct lsm_snapshot *snapshot = lsm_snapshot_take(queue->lsm);
    struct lsm_scan *scan;
    struct batch *batch;
    struct err err;
    rt_ok(lsm_scan_open(task, snapshot, &spec, &scan, &err), &err);
    rt_ok(lsm_scan_next(task, scan, 1, NULL, &batch, &err), &err);
    rt_check(batch != NULL);
    vec_flatten(&batch->cols[0], batch->sel, batch->n_sel, batch->arena);
    int64_t id = vec_datum(&batch->cols[0], batch_row(batch, 0)).u.i64;
    *skipped += scan->skipped_keys;
    batch_destroy(batch);
    lsm_scan_close(scan);
    lsm_snapshot_release(snapshot);
    return id;
}

/* Waits for a purge to end, so that the counts do not depend on the speed of the disk. */
static void await_purge(struct task *task, struct lsm *lsm)
{
    struct err err;
    while (atomic_load(&lsm->freeze_posted) || lsm->background)
        rt_ok(task_sleep(task, PAUSE_NS, &err), &err);
}

static void run_queue(struct task *task, void *arg)
{
    struct queue *queue = arg;
    struct lsm_node_config config = {0};
    struct lsm_node *node;
    enum fs_result result;
    struct err err;
    rt_ok(fs_mkdir(task, "store", &result, &err), &err);
    rt_ok(lsm_node_open(task, "store", &config, &node, &err), &err);
    queue->lsm = lsm_create(node, task->core, (struct tablet_id){.storage = 1}, 1, &schema);
    for (int64_t id = 0; id < WAITING_JOBS; id++)
        write_job(queue, LSM_PUT, id);
    int64_t jobs = (int64_t)queue->periods * PERIOD_JOBS;
    for (int64_t id = 0; id < jobs; id++) {
        write_job(queue, LSM_PUT, id + WAITING_JOBS);
        rt_check(oldest_job(task, queue, queue->now, &queue->skipped[id / PERIOD_JOBS]) == id);
        write_job(queue, LSM_DELETE, id);
        await_purge(task, queue->lsm);
    }
    /* Every snapshot above the horizon still finds the job that was the oldest at its time. */
    uint64_t ignored = 0;
    for (int64_t id = queue->has_old_snapshot ? 0 : jobs - HORIZON_LAG / 2; id < jobs; id += 37)
        rt_check(oldest_job(task, queue, (hlc_time)(WAITING_JOBS + 2 * id), &ignored) == id);
    await_purge(task, queue->lsm);
    lsm_stats_get(queue->lsm, &queue->stats);
    lsm_close(task, queue->lsm);
    lsm_node_close(task, node);
}

static int report_little_space(struct task *task, struct env *env, const char *path,
                               uint64_t *free_bytes, uint64_t *total_bytes, struct err *err)
{
    *free_bytes = 4096;
    *total_bytes = UINT64_C(1) << 30;
    return 0;
}

static void use_nearly_full_disk(struct env *env)
{
    static struct env_ops ops;
    ops = *env->ops;
    ops.fs_free_space = report_little_space;
    env->ops = &ops;
}

static void run(struct queue *queue)
{
    struct err err;
    assert_int_equal(optimization_configure(queue->optimizations, &err), 0);
    rt_test_run_env(queue->has_little_space ? use_nearly_full_disk : NULL, 1, run_queue, queue);
    print_message("skipped keys for each job:");
    for (int i = 0; i < queue->periods; i++)
        print_message(" %llu", (unsigned long long)(queue->skipped[i] / PERIOD_JOBS));
    print_message("; %llu compactions\n", (unsigned long long)queue->stats.compactions);
}

static void test_work_grows_without_purges(void **state)
{
    struct queue queue = {.optimizations = NO_RANGES "purge_skipped_keys=off", .periods = 3};
    run(&queue);
    assert_true(queue.skipped[2] > 4 * queue.skipped[0]);
    assert_int_equal(queue.stats.flushes, 0);
}

static void test_work_stays_level(void **state)
{
    struct queue queue = {.optimizations = NO_RANGES "purge_skipped_keys=20000",
                          .periods = PERIODS};
    run(&queue);
    /* A single period spans too few purges to be compared with another. */
    uint64_t halves[2] = {0};
    for (int i = 0; i < PERIODS; i++)
        halves[i >= PERIODS / 2] += queue.skipped[i];
    assert_true(halves[1] <= halves[0] + halves[0] / 10);
    assert_int_equal(queue.stats.runs, 1);
    assert_true(queue.stats.compactions < PERIODS * 3);
}

/* The tablet grows, so purges become rarer. The work for a job grows with the root of its size. */
static void test_old_snapshot(void **state)
{
    struct queue queue = {.optimizations = NO_RANGES "purge_skipped_keys=20000",
                          .has_old_snapshot = true,
                          .periods = PERIODS};
    run(&queue);
    assert_true(queue.skipped[PERIODS - 1] < 4 * queue.skipped[0]);
    assert_true(queue.stats.compactions < PERIODS * 3);
}

static void test_same_jobs_without_bitmap_skipping(void **state)
{
    struct queue queue = {
        .optimizations = NO_RANGES "purge_skipped_keys=eager,skip_deleted_keys=off", .periods = 2};
    run(&queue);
    assert_true(queue.stats.compactions > 0);
}

/* Each request for a purge flushes the memtable, so the flushes count the requests. */
static void test_no_purge_on_nearly_full_disk(void **state)
{
    struct queue queue = {.optimizations = NO_RANGES "purge_skipped_keys=20000",
                          .has_little_space = true,
                          .periods = 2};
    run(&queue);
    assert_int_equal(queue.stats.compactions, 0);
    assert_in_range(queue.stats.flushes, 1, 3);
}

/* Checks that a scan returns the ids from 0 to count - 1 in order. */
static void scan_all(struct task *task, struct queue *queue, int64_t count)
{
    static const uint32_t ids[1] = {1};
    struct lsm_scan_spec spec = {
        .schema = &schema, .column_ids = ids, .n_columns = 1, .ts = queue->now};
    struct lsm_snapshot *snapshot = lsm_snapshot_take(queue->lsm);
    struct lsm_scan *scan;
    struct err err;
    rt_ok(lsm_scan_open(task, snapshot, &spec, &scan, &err), &err);
    for (int64_t next = 0; next < count;) {
        struct batch *batch;
        rt_ok(lsm_scan_next(task, scan, BATCH_ROWS, NULL, &batch, &err), &err);
        rt_check(batch != NULL);
        vec_flatten(&batch->cols[0], batch->sel, batch->n_sel, batch->arena);
        for (uint32_t i = 0; i < batch_count(batch); i++, next++)
            rt_check(vec_datum(&batch->cols[0], batch_row(batch, i)).u.i64 == next);
        batch_destroy(batch);
    }
    lsm_scan_close(scan);
    lsm_snapshot_release(snapshot);
}

static void run_interleaved(struct task *task, void *arg)
{
    enum { ROWS = 20000, STRETCH = 20, SCANS = 5 };
    struct queue queue = {0};
    struct lsm_node_config config = {0};
    struct lsm_node *node;
    enum fs_result result;
    struct err err;
    rt_ok(fs_mkdir(task, "store", &result, &err), &err);
    rt_ok(lsm_node_open(task, "store", &config, &node, &err), &err);
    queue.lsm = lsm_create(node, task->core, (struct tablet_id){.storage = 1}, 1, &schema);
    for (int file = 0; file < 2; file++) {
        for (int64_t id = 0; id < ROWS; id++)
            if ((id % STRETCH == 0) == file)
                write_job(&queue, LSM_PUT, id);
        rt_ok(lsm_flush(task, queue.lsm, &err), &err);
        await_purge(task, queue.lsm);
    }
    rt_check(queue.lsm->version->n_runs == 2);
    for (int i = 0; i < SCANS; i++) {
        scan_all(task, &queue, ROWS);
        await_purge(task, queue.lsm);
    }
    rt_check(queue.lsm->version->n_runs == 1);
    lsm_close(task, queue.lsm);
    lsm_node_close(task, node);
}

static void test_scans_merge_interleaved_files(void **state)
{
    struct err err;
    assert_int_equal(optimization_configure("normal", &err), 0);
    rt_test_run_env(NULL, 1, run_interleaved, NULL);
}

/* Writes the ids below `count` as one file. */
static void flush_ids(struct task *task, struct queue *queue, int64_t count)
{
    struct err err;
    for (int64_t id = 0; id < count; id++)
        write_job(queue, LSM_PUT, id);
    rt_ok(lsm_flush(task, queue->lsm, &err), &err);
    await_purge(task, queue->lsm);
}

static void count_blocks_after_merge(struct task *task, void *block_count)
{
    enum { ROWS = 20000 };
    struct queue queue = {0};
    struct lsm_node_config config = {0};
    struct lsm_node *node;
    struct sst_index *index;
    enum fs_result result;
    struct err err;
    rt_ok(fs_mkdir(task, "store", &result, &err), &err);
    rt_ok(lsm_node_open(task, "store", &config, &node, &err), &err);
    queue.lsm = lsm_create(node, task->core, (struct tablet_id){.storage = 1}, 1, &schema);
    flush_ids(task, &queue, ROWS);
    flush_ids(task, &queue, ROWS);
    struct lsm_pick pick = {.n_runs = 2, .only_file = -1};
    rt_ok(lsm_run_compaction(task, queue.lsm, &pick, &err), &err);
    rt_ok(sst_file_index(task, queue.lsm->version->runs->files[0]->sst, NULL, &index, &err), &err);
    *(uint32_t *)block_count = index->n_blocks;
    sst_cached_unref(&index->cached);
    scan_all(task, &queue, ROWS);
    lsm_close(task, queue.lsm);
    lsm_node_close(task, node);
}

static void test_merge_keeps_block_size(void **state)
{
    uint32_t small_count, large_count;
    struct err err;
    assert_int_equal(optimization_configure("normal", &err), 0);
    rt_test_run_env(NULL, 1, count_blocks_after_merge, &small_count);
    assert_int_equal(optimization_configure("large_block_rows=eager", &err), 0);
    rt_test_run_env(NULL, 1, count_blocks_after_merge, &large_count);
    assert_true(small_count >= 4 * large_count);
}

int main(void)
{
    columns[0].absent = datum_null(PHYS_INT64);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_work_grows_without_purges),
        cmocka_unit_test(test_work_stays_level),
        cmocka_unit_test(test_old_snapshot),
        cmocka_unit_test(test_same_jobs_without_bitmap_skipping),
        cmocka_unit_test(test_no_purge_on_nearly_full_disk),
        cmocka_unit_test(test_scans_merge_interleaved_files),
        cmocka_unit_test(test_merge_keeps_block_size),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
