/* Compares scans of large blocks with a model while newer rows are scattered over them. Each scan
 * runs twice, because the second one uses the positions that the first one has cached. */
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
#include "storage/lsm/lsm_int.h"
#include "tests/support/rt_test.h"

enum { KEYS = 40000, VALUES = 1000, ROUNDS = 7, PAUSE_NS = 1000000 };
enum { ID_KEY = 1, ID_VALUE };

static struct kv_column columns[] = {{.id = ID_KEY, .kind = PHYS_INT64, .dec_scale = -1},
                                     {.id = ID_VALUE, .kind = PHYS_INT64, .dec_scale = -1}};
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

/* The rows at one time. A key without a row has the value 0. */
struct model {
    hlc_time ts;
    uint16_t values[KEYS];
};

struct tablet {
    struct task *task;
    struct lsm *lsm;
    struct prng prng;
    struct model now, earlier;
};

/* A scan of the keys [from, to) for the values up to `value_max`. */
struct query {
    const struct model *model;
    int64_t from, to, value_max;
    uint32_t rows_max;
    bool is_backward;
};

static uint32_t draw(struct tablet *t, uint32_t count)
{
    return (uint32_t)(prng_next(&t->prng) % count);
}

static void append_key(int64_t id, struct buf *out)
{
    struct datum value = datum_i64(id);
    key_append(out, &(struct key_part){.kind = PHYS_INT64, .dec_scale = -1}, &value);
}

static void write_row(struct tablet *t, uint32_t id, uint32_t value)
{
    struct buf key = {0}, row = {0};
    struct datum datum = datum_i64(value);
    append_key(id, &key);
    row_begin(&row);
    row_append(&row, ID_VALUE, &datum);
    struct lsm_write write = {value ? LSM_PUT : LSM_DELETE,
                              key.data,
                              (uint32_t)key.len,
                              ++t->now.ts,
                              value ? row.data : NULL,
                              value ? (uint32_t)row.len : 0};
    lsm_write(NULL, t->lsm, t->now.ts, &write);
    t->now.values[id] = (uint16_t)value;
    buf_done(&key);
    buf_done(&row);
}

static void await_background(struct tablet *t)
{
    struct err err;
    while (atomic_load(&t->lsm->freeze_posted) || t->lsm->background)
        rt_ok(task_sleep(t->task, PAUSE_NS, &err), &err);
}

static void flush(struct tablet *t)
{
    struct err err;
    rt_ok(lsm_flush(t->task, t->lsm, &err), &err);
    await_background(t);
}

/* Fills the last run with the even keys. A few of them have two versions. */
static void load(struct tablet *t)
{
    struct err err;
    for (uint32_t id = 0; id < KEYS; id += 2)
        for (uint32_t versions = id % 14 ? 1 : 2; versions; versions--)
            write_row(t, id, 1 + draw(t, VALUES));
    flush(t);
    rt_ok(lsm_compact(t->task, t->lsm, &err), &err);
    await_background(t);
}

/* Inserts, updates and deletes rows. Every other change is near a key that all calls change. */
static void change(struct tablet *t, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        uint32_t id = i % 2 ? draw(t, KEYS) : draw(t, 100) * (KEYS / 100) + draw(t, 4);
        write_row(t, id, draw(t, 5) ? 1 + draw(t, VALUES) : 0);
    }
}

/* Returns the first key from `id` on that the query must return, or the one past its span. */
static int64_t find_expected(const struct query *q, int64_t id)
{
    while (id >= q->from && id < q->to &&
           (!q->model->values[id] || q->model->values[id] > q->value_max))
        id += q->is_backward ? -1 : 1;
    return id;
}

static void check_batch(const struct query *q, struct batch *b, int64_t *next)
{
    rt_check(batch_count(b) <= q->rows_max);
    for (uint32_t c = 0; c < b->n_cols; c++)
        vec_flatten(&b->cols[c], b->sel, b->n_sel, b->arena);
    for (uint32_t i = 0; i < batch_count(b); i++) {
        int64_t id = vec_datum(&b->cols[0], batch_row(b, i)).u.i64;
        rt_check(id >= q->from && id < q->to && id == find_expected(q, *next));
        rt_check(vec_datum(&b->cols[1], batch_row(b, i)).u.i64 == q->model->values[id]);
        *next = q->is_backward ? id - 1 : id + 1;
    }
}

/* Checks the rows of a query, and returns the number of blocks that it read. */
static uint64_t check_query(struct tablet *t, const struct query *q)
{
    static const uint32_t ids[] = {ID_KEY, ID_VALUE};
    struct buf start = {0}, end = {0};
    append_key(q->from, &start);
    append_key(q->to, &end);
    struct kv_span span = {start.data, end.data, (uint32_t)start.len, (uint32_t)end.len};
    struct datum bound = datum_i64(q->value_max);
    struct kv_test test = {ID_VALUE, KV_LE, 1, &bound};
    struct lsm_scan_spec spec = {&schema,
                                 ids,
                                 2,
                                 .n_tests = q->value_max < VALUES,
                                 .tests = &test,
                                 .spans = &span,
                                 .n_spans = 1,
                                 .ts = q->model->ts,
                                 .reverse = q->is_backward};
    struct lsm_snapshot *snapshot = lsm_snapshot_take(t->lsm);
    struct lsm_scan *scan;
    struct kv_scan_stats stats = {0};
    struct err err;
    int64_t next = q->is_backward ? q->to - 1 : q->from;
    rt_ok(lsm_scan_open(t->task, snapshot, &spec, &scan, &err), &err);
    for (struct batch *b;; batch_destroy(b)) {
        rt_ok(lsm_scan_next(t->task, scan, q->rows_max, NULL, &b, &err), &err);
        if (!b)
            break;
        check_batch(q, b, &next);
    }
    rt_check(find_expected(q, next) == (q->is_backward ? q->from - 1 : q->to));
    lsm_scan_stats_add(scan, &stats);
    lsm_scan_close(scan);
    lsm_snapshot_release(snapshot);
    buf_done(&start);
    buf_done(&end);
    return stats.blocks_read;
}

static void check_random_queries(struct tablet *t)
{
    static const int64_t value_bounds[] = {VALUES, VALUES, VALUES / 2, VALUES / 100};
    for (int i = 0; i < 16; i++) {
        struct query q = {.model = draw(t, 4) ? &t->now : &t->earlier};
        q.from = i % 2 ? draw(t, KEYS / 2) : 0;
        q.to = i % 2 ? KEYS - draw(t, KEYS / 2) : KEYS;
        q.value_max = value_bounds[draw(t, 4)];
        q.rows_max = draw(t, 3) ? BATCH_ROWS : 130 + draw(t, 300);
        q.is_backward = !draw(t, 4);
        check_query(t, &q);
        check_query(t, &q);
    }
}

static void scans_equal_the_model(struct tablet *t)
{
    load(t);
    for (uint32_t round = 0; round < ROUNDS; round++) {
        uint32_t count = round == ROUNDS - 1 ? 3000 : 300;
        change(t, count);
        t->earlier = t->now;
        change(t, count);
        if (round % 2)
            check_random_queries(t);
        flush(t);
        check_random_queries(t);
        change(t, 30);
        check_random_queries(t);
    }
}

/* Each row has its own log entry, so an ordinary flush would write small blocks. */
static void scans_cause_a_flush_into_large_blocks(struct tablet *t)
{
    enum { CHANGES = 2500, NEW_BLOCKS_MAX = 2 };
    struct query all = {&t->now, 0, KEYS, VALUES, BATCH_ROWS};
    /* Older versions make the tablet so large that a flush is much cheaper than a purge. */
    for (int i = 0; i < 6; i++)
        load(t);
    uint64_t blocks = check_query(t, &all);
    for (uint32_t i = 0; i < CHANGES; i++)
        write_row(t, i * (KEYS / CHANGES), 1);
    for (int i = 0; i < 3; i++) /* The third snapshot accounts for the work of two scans. */
        check_query(t, &all);
    await_background(t);
    rt_check(t->lsm->mem->count == 0 && t->lsm->version->n_runs == 2);
    rt_check(check_query(t, &all) <= blocks + NEW_BLOCKS_MAX);
}

/* The scans waste as much as a purge would cost, but a flush removes nearly all of that waste. */
static void few_rows_in_memory_cause_no_purge(struct tablet *t)
{
    enum { CHANGES = 800, SCANS = 100 };
    struct query all = {&t->now, 0, KEYS, VALUES, BATCH_ROWS};
    for (int i = 0; i < 6; i++)
        load(t);
    for (uint32_t i = 0; i < CHANGES; i++)
        write_row(t, i * (KEYS / CHANGES), 1);
    for (int i = 0; i < SCANS; i++) {
        check_query(t, &all);
        await_background(t);
    }
    rt_check(t->lsm->mem->count == 0);
    rt_check(t->lsm->version->n_runs == 2);
}

struct tablet_test {
    void (*run)(struct tablet *t);
    const char *optimizations;
};

static void with_tablet(struct task *task, void *test)
{
    struct lsm_node_config config = {.block_cache_bytes = 16 << 20};
    struct tablet *t = mem_zalloc(1, sizeof *t);
    struct lsm_node *node;
    enum fs_result result;
    struct err err;
    t->task = task;
    prng_init(&t->prng, 1);
    rt_ok(fs_mkdir(task, "store", &result, &err), &err);
    rt_ok(lsm_node_open(task, "store", &config, &node, &err), &err);
    t->lsm = lsm_create(node, task->core, (struct tablet_id){.storage = 1}, 1, &schema);
    ((struct tablet_test *)test)->run(t);
    await_background(t);
    lsm_close(task, t->lsm);
    lsm_node_close(task, node);
    free(t);
}

static void run_on_runtime(void **test)
{
    struct err err;
    assert_int_equal(optimization_configure(((struct tablet_test *)*test)->optimizations, &err), 0);
    rt_test_run_env(NULL, 1, with_tablet, *test);
}

#define TABLET_TEST(name, optimizations)                                                           \
    ((struct CMUnitTest){#name " " optimizations, run_on_runtime,                                  \
                         .initial_state = &(struct tablet_test){name, optimizations}})

int main(void)
{
    columns[0].absent = columns[1].absent = datum_null(PHYS_INT64);
    const struct CMUnitTest tests[] = {
        TABLET_TEST(scans_equal_the_model, "purge_skipped_keys=off"),
        TABLET_TEST(scans_equal_the_model, "purge_skipped_keys=off,large_block_rows=eager"),
        TABLET_TEST(scans_equal_the_model, "purge_skipped_keys=off,patched_slices=eager"),
        TABLET_TEST(scans_equal_the_model, "purge_skipped_keys=off,cached_key_positions=off"),
        TABLET_TEST(scans_cause_a_flush_into_large_blocks, "purge_skipped_keys=eager"),
        TABLET_TEST(few_rows_in_memory_cause_no_purge, "purge_skipped_keys=eager"),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
