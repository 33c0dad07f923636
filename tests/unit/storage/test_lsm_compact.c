/* Counts what compaction writes and keeps on the disk, and tests write pressure. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/config/optimization.h"
#include "base/encoding/key.h"
#include "base/encoding/row.h"
#include "storage/lsm/lsm_backlog.h"
#include "storage/lsm/lsm_purge.h"
#include "storage/lsm/lsm_steps.h"
#include "tests/support/rt_test.h"

enum { ROWS = 4000, ROW_BYTES = 400, FILE_BYTES = 64 << 10, BUDGET_BYTES = 8 << 20 };
enum { ROWS_MAX = 2 * ROWS }; /* A tablet starts with ROWS rows. */
enum { ID_KEY = 1, ID_TEXT, PAUSE_NS = 2000000 };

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

/* ---- the picker alone ---- */

/* Flushes new random keys into a tablet up to its next merge into the last run. Returns the bytes
 * written for each flushed byte, including the pass that aligns the runs of a large tablet. */
static double count_amplification(uint64_t tablet_bytes, uint64_t flush_bytes)
{
    enum { RUNS_MAX = 11, UNIT_BYTES = 8192 };
    struct lsm_run runs[RUNS_MAX] = {{.bytes = tablet_bytes}};
    struct lsm_version v = {.runs = runs, .n_runs = 1};
    struct lsm_pick pick;
    for (uint64_t id = 1, written = 0;; id++) {
        assert_true(v.n_runs < RUNS_MAX);
        memmove(runs + 1, runs, v.n_runs++ * sizeof *runs);
        runs[0] = (struct lsm_run){.id = id, .bytes = flush_bytes};
        while (lsm_pick_compaction(&v, UNIT_BYTES, 0, &pick)) {
            struct lsm_run *first = &runs[pick.first_run];
            for (size_t r = 1; r < pick.n_runs; r++)
                first->bytes += first[r].bytes;
            written += first->bytes;
            if (pick.into_last)
                return 1 + (first->bytes > 2 * (uint64_t)OPTIMIZATION(compaction_step_bytes)) +
                       (double)written / (double)(id * flush_bytes);
            v.n_runs -= pick.n_runs - 1;
            memmove(first + 1, first + pick.n_runs, (v.n_runs - pick.first_run - 1) * sizeof *runs);
        }
    }
}

static void thousand_tablets_are_rewritten_rarely(void **state)
{
    enum { TABLETS = 1000 };
    static const uint64_t nodes[][2] = {/* The data in GB, and the memtables in MB. */
                                        {1, 16},    {10, 16},   {64, 16},
                                        {100, 256}, {250, 512}, {1024, 1024}};
    for (size_t i = 0; i < sizeof nodes / sizeof *nodes; i++) {
        double times =
            count_amplification((nodes[i][0] << 30) / TABLETS, (nodes[i][1] << 20) / TABLETS);
        print_message("%d GB with %d MB of memtables: %.1f\n", (int)nodes[i][0], (int)nodes[i][1],
                      times);
        assert_true(times <= 15);
    }
}

/* ---- a real tablet ---- */

struct tablet {
    struct task *task;
    struct lsm_node *node;
    struct lsm *lsm;
    hlc_time now;
    hlc_time written_at[ROWS_MAX]; /* 0 stands for a deleted row. */
};

static struct buf make_key(int64_t id)
{
    struct buf key = {0};
    struct datum value = datum_i64(id);
    key_append(&key, &(struct key_part){.kind = PHYS_INT64, .dec_scale = -1}, &value);
    return key;
}

/* Writes incompressible text to every `step`-th row, or deletes the rows if `len` is 0. */
static void write_range(struct tablet *t, int64_t first, int64_t end, int64_t step, uint32_t len)
{
    for (int64_t id = first; id < end; id += step) {
        struct buf key = make_key(id), text = {0}, row = {0};
        struct prng prng;
        for (prng_init(&prng, ++t->now); text.len <= len;)
            buf_put_le64(&text, prng_next(&prng));
        struct datum value = datum_bytes(text.data, len);
        row_begin(&row);
        row_append(&row, ID_TEXT, &value);
        lsm_write(NULL, t->lsm, t->now,
                  &(struct lsm_write){len ? LSM_PUT : LSM_DELETE, key.data, (uint32_t)key.len,
                                      t->now, len ? row.data : NULL, (uint32_t)row.len});
        t->written_at[id] = len ? t->now : 0;
        buf_done(&key);
        buf_done(&text);
        buf_done(&row);
    }
}

static void write_rows(struct tablet *t, int64_t first, int64_t step, uint32_t len)
{
    write_range(t, first, ROWS, step, len);
}

static void check_rows(struct tablet *t)
{
    for (int64_t id = 0; id < ROWS_MAX; id++) {
        struct buf key = make_key(id);
        struct lsm_version_info info;
        struct err err;
        rt_ok(lsm_newest(t->task, t->lsm, key.data, (uint32_t)key.len, &info, &err), &err);
        rt_check(t->written_at[id] == (info.found && !info.deleted ? info.ts : 0));
        buf_done(&key);
    }
}

static void await_background(struct tablet *t)
{
    struct err err;
    do
        rt_ok(task_sleep(t->task, PAUSE_NS, &err), &err);
    while (atomic_load(&t->lsm->freeze_posted) || t->lsm->background);
}

static void flush(struct tablet *t)
{
    struct err err;
    rt_ok(lsm_flush(t->task, t->lsm, &err), &err);
}

/* Returns the size of the live rows. */
static uint64_t compact(struct tablet *t)
{
    struct err err;
    flush(t);
    lsm_horizon_set(t->lsm, t->now);
    rt_ok(lsm_compact(t->task, t->lsm, &err), &err);
    await_background(t);
    return t->lsm->version->bytes;
}

static uint64_t idle(struct tablet *t)
{
    lsm_horizon_set(t->lsm, t->now);
    for (int turn = 0; turn < 4; turn++) {
        await_background(t);
        lsm_purge_if_idle(t->lsm);
    }
    await_background(t);
    return t->lsm->version->bytes;
}

static void interrupted_merge_keeps_its_steps(struct tablet *t)
{
    struct err err;
    write_rows(t, 0, 50, ROW_BYTES);
    flush(t);
    write_rows(t, 0, 7, 0);
    flush(t);
    lsm_horizon_set(t->lsm, t->now);
    uint64_t rows = t->lsm->version->rows;
    lsm_purge_start(t->lsm, false);
    while (t->lsm->version->rows > rows - ROWS / 20)
        wait_queue_wait_always(t->task, &t->lsm->idle);
    lsm_close(t->task, t->lsm);
    rt_ok(lsm_open(t->node, t->task->core, (struct tablet_id){.storage = 1}, &t->lsm, &err), &err);
    rt_check(t->lsm->version->n_runs == 2);
    check_rows(t);
    struct lsm_steps rest;
    struct lsm_pick pick = {.n_runs = 2, .into_last = true, .only_file = -1};
    lsm_steps_init(&rest, t->lsm->version, &pick, false);
    rt_check(rest.bound_count > 0 && rest.step_bytes_max < t->lsm->version->bytes / 6);
    lsm_steps_done(&rest);
    compact(t);
}

static void check_space_returns(struct tablet *t)
{
    uint64_t bytes = idle(t), compactions = t->lsm->stats.compactions;
    rt_check(idle(t) == bytes && t->lsm->stats.compactions == compactions);
    rt_check(10 * bytes <= 13 * compact(t));
}

static void idle_tablet_returns_space(struct tablet *t)
{
    write_rows(t, 0, 6, ROW_BYTES);
    write_rows(t, 1, 7, 0);
    flush(t);
    check_space_returns(t);
    write_rows(t, 0, 3, 8); /* These updates stay in the memtable. */
    check_space_returns(t);
}

static void few_long_rows_return_space(struct tablet *t)
{
    for (uint32_t len = 0; len <= 8; len += 8) {
        write_rows(t, 0, 50, 40 * ROW_BYTES);
        compact(t);
        write_rows(t, 0, 50, len);
        if (len)
            flush(t);
        check_space_returns(t);
    }
}

static void repeated_scans_flush_the_memtable(struct tablet *t)
{
    struct lsm_scan_spec spec = {.schema = &schema, .ts = HLC_MAX};
    struct err err;
    int scans = 0;
    write_rows(t, 0, 1, 0);
    compact(t);
    for (write_rows(t, 0, 1, 8); t->lsm->mem->count; await_background(t)) {
        struct lsm_snapshot *snapshot = lsm_snapshot_take(t->lsm);
        struct lsm_scan *scan;
        struct batch *batch;
        rt_ok(lsm_scan_open(t->task, snapshot, &spec, &scan, &err), &err);
        while (!lsm_scan_next(t->task, scan, BATCH_ROWS, NULL, &batch, &err) && batch)
            batch_destroy(batch);
        lsm_scan_close(scan);
        lsm_snapshot_release(snapshot);
        rt_check(++scans < 250);
    }
    rt_check(scans > 10);
}

static void small_change_is_not_compacted(struct tablet *t)
{
    write_rows(t, 0, 30, ROW_BYTES);
    flush(t);
    idle(t);
    rt_check(t->lsm->stats.compactions == 1);
}

static void runs_raise_pressure_gradually(struct tablet *t)
{
    struct lsm_backlog backlog = {0};
    lsm_slot_take(t->task, t->lsm);
    for (int runs = 2, before = 0; runs <= 16; runs++) {
        write_rows(t, runs, ROWS / 2, 8);
        flush(t);
        int pressure = lsm_backlog_pressure(t->node);
        rt_check(runs <= 4 ? !pressure : pressure > before && pressure < before + 10);
        before = pressure;
    }
    lsm_backlog_add(t->lsm, &backlog);
    rt_check(backlog.tablet_runs_max == 16 && backlog.debt_bytes > 0);
    rt_check(lsm_backlog_pressure(t->node) == LSM_PRESSURE_MAX);
    lsm_slot_give(t->node);
    await_background(t);
    rt_check(!lsm_backlog_pressure(t->node) && !lsm_compaction_debt(t->lsm));
}

static void memtables_raise_pressure_gradually(struct tablet *t)
{
    int rises = 0;
    for (int id = 0, before = 0; id < 48; id++) {
        write_rows(t, id, ROWS, BUDGET_BYTES / 16);
        rt_check(lsm_freeze(t->lsm));
        int pressure = lsm_backlog_pressure(t->node);
        rt_check(id < 23 ? !pressure : pressure >= before);
        rises += pressure > before;
        before = pressure;
    }
    rt_check(rises > 10 && lsm_backlog_pressure(t->node) == LSM_PRESSURE_MAX);
    flush(t);
    rt_check(!lsm_backlog_pressure(t->node));
}

static void flush_small_runs(struct tablet *t, int count)
{
    for (int i = 0; i < count; i++) {
        write_rows(t, i, ROWS / 2, 8);
        flush(t);
    }
}

static void load_beside_compaction_is_not_rewritten(struct tablet *t)
{
    uint64_t before = t->lsm->stats.bytes_compacted;
    lsm_slot_take(t->task, t->lsm);
    flush_small_runs(t, 3);
    write_range(t, ROWS, ROWS_MAX, 1, 3 * ROW_BYTES);
    flush(t);

    lsm_slot_give(t->node);
    await_background(t);
    rt_check(t->lsm->stats.bytes_compacted - before < FILE_BYTES);
}

static void growth_spares_files_with_few_updates(struct tablet *t)
{
    enum { ADDED = ROWS / 10, DELETED = ROWS / 10 };
    hlc_time loaded_at = t->now;
    write_range(t, 0, DELETED, 1, 0);
    for (int i = 0; i < 3; i++) {
        write_rows(t, DELETED + i, 200, ROW_BYTES);
        write_range(t, ROWS + i * ADDED, ROWS + (i + 1) * ADDED, 1, ROW_BYTES);
        flush(t);
    }
    await_background(t);

    const struct lsm_version *v = t->lsm->version;
    const struct lsm_run *last = &v->runs[v->n_runs - 1];
    uint64_t spared_rows = 0;
    for (size_t i = 0; i < last->n_files; i++)
        if (last->files[i]->meta.max_ts <= loaded_at)
            spared_rows += last->files[i]->meta.row_count;
    rt_check(spared_rows > ROWS / 2 && last->files[0]->meta.delete_count > 0);
    rt_check(v->rows - last->rows < ROWS / 50 && !lsm_compaction_debt(t->lsm));
}

static void retention_spares_files_with_few_updates(struct tablet *t)
{
    struct err err;
    uint64_t bytes = t->lsm->version->bytes, compacted = t->lsm->stats.bytes_compacted;
    rt_ok(optimization_configure("compaction_step_bytes=100000,reclaimed_bytes=4096", &err), &err);
    write_rows(t, 0, 200, ROW_BYTES);
    write_range(t, 0, ROWS / 3, 1, 0);
    lsm_horizon_set(t->lsm, t->now);
    await_background(t);
    rt_check(t->lsm->version->bytes < bytes * 3 / 4);
    rt_check(t->lsm->stats.bytes_compacted - compacted < bytes / 5);

    /* A wrong estimate does not cause one partial purge after another. */
    t->lsm->excess_rows = ROWS / 2;
    for (int i = 0; i < 2; i++) {
        lsm_horizon_set(t->lsm, ++t->now);
        await_background(t);
    }
    rt_check(t->lsm->version->n_runs == 1 && !t->lsm->excess_rows);
}

/* The test waits for the slot in the name of another tablet, and so decides when the merge runs. */
static void long_merge_makes_way(struct tablet *t)
{
    struct err err;
    struct lsm *other =
        lsm_create(t->node, t->task->core, (struct tablet_id){.storage = 2}, 1, &schema);
    t->node->excess_runs = other->excess_runs = 100;
    lsm_slot_take(t->task, other);
    lsm_purge_start(t->lsm, true);
    while (!list_node_is_in(&t->lsm->slot_link))
        rt_ok(task_sleep(t->task, PAUSE_NS, &err), &err);

    for (int turn = 0; turn < 6; turn++) {
        lsm_slot_give(t->node);
        lsm_slot_take(t->task, other);
        rt_check(t->lsm->is_purging && t->lsm->version->n_runs <= 4);
        flush_small_runs(t, 4);
    }

    t->node->excess_runs = other->excess_runs = 0;
    lsm_slot_give(t->node);
    lsm_close(t->task, other);
}

static void statistics_read_few_zone_maps(struct tablet *t)
{
    write_range(t, ROWS, ROWS_MAX, 1, 3 * ROW_BYTES);
    compact(t);
    rt_check(t->lsm->version->runs[0].n_files > KV_ZONE_FILES_MAX);

    struct lsm_snapshot *snapshot = lsm_snapshot_take(t->lsm);
    struct kv_zone zone = {0};
    struct arena arena;
    struct err err;
    arena_init(&arena, NULL);
    rt_ok(lsm_zone_add(t->task, snapshot, ID_KEY, &arena, &zone, &err), &err);
    rt_check(zone.has_bounds && zone.rows < ROWS_MAX);
    arena_done(&arena);
    lsm_snapshot_release(snapshot);
}

struct tablet_test {
    void (*run)(struct tablet *t);
};

static void with_tablet(struct task *task, void *test)
{
    static struct tablet t;
    struct lsm_node_config config = {
        .memtable_bytes_max = BUDGET_BYTES, .file_bytes_max = FILE_BYTES, .block_bytes_last = 8192};
    enum fs_result result;
    struct err err;
    t = (struct tablet){.task = task};
    rt_ok(fs_mkdir(task, "store", &result, &err), &err);
    rt_ok(lsm_node_open(task, "store", &config, &t.node, &err), &err);
    t.lsm = lsm_create(t.node, task->core, (struct tablet_id){.storage = 1}, 1, &schema);
    write_rows(&t, 0, 1, ROW_BYTES);
    compact(&t);
    ((struct tablet_test *)test)->run(&t);
    await_background(&t);
    check_rows(&t);
    lsm_close(task, t.lsm);
    lsm_node_close(task, t.node);
}

static void run_on_runtime(void **test)
{
    struct err err;
    assert_int_equal(optimization_configure(
                         "compaction_step_bytes=100000,idle_tablet_ms=1,write_stall_runs=4", &err),
                     0);
    rt_test_run_env(NULL, 1, with_tablet, *test);
}

#define TABLET_TEST(name)                                                                          \
    ((struct CMUnitTest){#name, run_on_runtime, .initial_state = &(struct tablet_test){name}})

int main(void)
{
    columns[0].absent = datum_null(PHYS_INT64);
    columns[1].absent = datum_null(PHYS_BYTES);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(thousand_tablets_are_rewritten_rarely),
        TABLET_TEST(interrupted_merge_keeps_its_steps),
        TABLET_TEST(idle_tablet_returns_space),
        TABLET_TEST(few_long_rows_return_space),
        TABLET_TEST(repeated_scans_flush_the_memtable),
        TABLET_TEST(small_change_is_not_compacted),
        TABLET_TEST(load_beside_compaction_is_not_rewritten),
        TABLET_TEST(growth_spares_files_with_few_updates),
        TABLET_TEST(retention_spares_files_with_few_updates),
        TABLET_TEST(long_merge_makes_way),
        TABLET_TEST(statistics_read_few_zone_maps),
        TABLET_TEST(runs_raise_pressure_gradually),
        TABLET_TEST(memtables_raise_pressure_gradually),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
