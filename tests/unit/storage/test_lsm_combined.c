/* Compares scans with a model while merges run in steps and are interrupted. The tablet has
 * inherited values, version chains and tombstones. `SEED` varies the test. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/config/optimization.h"
#include "base/encoding/key.h"
#include "base/mem.h"
#include "base/mem_budget.h"
#include "storage/lsm/lsm_inherit.h"
#include "storage/lsm/lsm_int.h"
#include "storage/lsm/lsm_overlay.h"
#include "storage/lsm/lsm_purge.h"
#include "storage/lsm/lsm_scan_pause.h"
#include "storage/lsm/lsm_steps.h"
#include "storage/lsm/lsm_unread.h"
#include "tests/support/rt_test.h"

enum { KEYS = 1500, ROUNDS = 150, HOT_STRIDE = 400, LONG_BYTES = 2500, ID_KEY = 1, ID_TEXT };

static struct kv_column columns[] = {{ID_KEY, PHYS_INT64, -1, {PHYS_INT64, true, -1}},
                                     {ID_TEXT, PHYS_BYTES, -1, {PHYS_BYTES, true, -1}}};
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
static const struct tablet_id tablet_id = {1, 0};

struct tablet {
    struct task *task;
    struct lsm_node *node;
    struct lsm *lsm;
    struct prng prng;
    hlc_time now, horizon;
    uint32_t inherited_count, aligned_count;
    struct buf key, text, row, shortened;
    uint16_t model[ROUNDS + 1][KEYS]; /* The seed of each text at each timestamp, or 0 for none. */
    bool is_written[ROUNDS + 1][KEYS];
};

static void encode_key(int64_t id, struct buf *out)
{
    struct datum value = datum_i64(id);
    buf_reset(out);
    key_append(out, &(struct key_part){.kind = PHYS_INT64, .dec_scale = -1}, &value);
}

static struct datum make_text(struct tablet *t, uint16_t seed)
{
    struct prng prng;
    prng_init(&prng, seed);
    buf_reset(&t->text);
    while (t->text.len < (seed % 32 ? 1U + seed % 100 : LONG_BYTES))
        buf_put_le32(&t->text, (uint32_t)prng_below(&prng, UINT32_MAX));
    return datum_bytes(t->text.data, (uint32_t)t->text.len);
}

/* Deletes or changes the row, or writes its newest text again. Sets *seed to the result. */
static struct lsm_write make_write(struct tablet *t, int64_t id, hlc_time ts, uint16_t *seed)
{
    struct err err;
    *seed = t->model[t->now][id];
    if (!*seed || prng_chance(&t->prng, 0.1))
        *seed = (uint16_t)(1 + prng_below(&t->prng, UINT16_MAX));
    else if (prng_chance(&t->prng, 0.1))
        *seed = 0;
    encode_key(id, &t->key);
    if (!*seed)
        return (struct lsm_write){LSM_DELETE, t->key.data, (uint32_t)t->key.len, ts};
    struct datum text = make_text(t, *seed);
    buf_reset(&t->row);
    row_begin(&t->row);
    row_append(&t->row, ID_TEXT, &text);
    struct lsm_snapshot *snapshot = lsm_snapshot_take(t->lsm);
    struct lsm_inherit version = {snapshot, t->key.data, (uint32_t)t->key.len, HLC_MAX, NULL};
    buf_reset(&t->shortened);
    rt_ok(lsm_inherit_shorten(t->task, &version, t->row.data, t->row.len, &t->shortened, &err),
          &err);
    if (t->shortened.len && (id + (int64_t)ts) % 2) { /* The writer has not read the value. */
        struct lsm_unread unread = {version.key, version.key_len, row_column_bit(ID_TEXT), true};
        struct lsm_version_info info;
        buf_reset(&t->shortened);
        rt_ok(lsm_unread_get(t->task, t->lsm, &unread, &info, &t->shortened, &err), &err);
    }
    lsm_snapshot_release(snapshot);
    t->inherited_count += t->shortened.len > 0;
    const struct buf *row = t->shortened.len ? &t->shortened : &t->row;
    return (struct lsm_write){LSM_PUT, version.key, version.key_len,
                              ts,      row->data,   (uint32_t)row->len};
}

static void write_round(struct tablet *t, double share)
{
    t->now++;
    memcpy(t->model[t->now], t->model[t->now - 1], sizeof t->model[0]);
    for (int64_t id = 0; id < KEYS; id++) {
        if (!prng_chance(&t->prng, id % HOT_STRIDE ? share : 0.8))
            continue;
        struct lsm_write write = make_write(t, id, t->now, &t->model[t->now][id]);
        lsm_write(NULL, t->lsm, t->now, &write);
        t->is_written[t->now][id] = true;
    }
}

/* Flushes and at times compacts the tablet, and checks that the paused scan keeps nothing old. */
static void disturb_scan(struct tablet *t, const struct lsm_scan *scan)
{
    struct err err;
    struct memtable *flushed = t->lsm->mem;
    memtable_ref(flushed);
    rt_ok(lsm_flush(t->task, t->lsm, &err), &err);
    rt_check(flushed->refs == 1);
    memtable_unref(flushed);
    if (t->now % 5 == 0)
        rt_ok(lsm_compact(t->task, t->lsm, &err), &err);
    struct lsm_snapshot *snapshot = lsm_scan_snapshot(scan);
    rt_check(snapshot->version == t->lsm->version);
    lsm_snapshot_release(snapshot);
}

/* Checks that the scan returns the rows of `wanted` in order, and clears them there. */
static void check_rows(struct tablet *t, struct lsm_scan *scan, bool is_backward, uint16_t *wanted)
{
    for (int64_t last = is_backward ? KEYS : -1;;) {
        struct err err;
        struct batch *b;
        rt_ok(lsm_scan_next(t->task, scan, (uint32_t)prng_below(&t->prng, 600), NULL, &b, &err),
              &err);
        if (!b)
            return;
        if (t->now > ROUNDS / 2 && t->lsm->mem->count && prng_chance(&t->prng, 0.2))
            disturb_scan(t, scan);
        for (uint32_t c = 0; c < b->n_cols; c++)
            vec_flatten(&b->cols[c], b->sel, b->n_sel, b->arena);
        for (uint32_t i = 0; i < batch_count(b); i++) {
            int64_t id = vec_datum(&b->cols[0], batch_row(b, i)).u.i64;
            struct bytes_view text = vec_datum(&b->cols[1], batch_row(b, i)).u.bytes;
            rt_check((is_backward ? id < last : id > last) && wanted[id]);
            make_text(t, wanted[id]);
            rt_check(key_compare(view_data(&text), text.len, t->text.data, t->text.len) == 0);
            wanted[id] = 0;
            last = id;
        }
        batch_destroy(b);
    }
}

/* Scans the keys [from, to) at a random timestamp, at times with uncommitted rows on top. */
static void check_scan(struct tablet *t, int64_t from, int64_t to)
{
    struct err err;
    struct buf start = {0}, end = {0};
    encode_key(from, &start);
    encode_key(to, &end);
    struct kv_span span = {.start = start.data,
                           .start_len = (uint32_t)start.len,
                           .end = end.data,
                           .end_len = (uint32_t)end.len};
    hlc_time ts = t->horizon + prng_below(&t->prng, t->now - t->horizon + 1);
    struct lsm_scan_spec spec = {.schema = &schema,
                                 .column_ids = (uint32_t[]){ID_KEY, ID_TEXT},
                                 .n_columns = 2,
                                 .spans = &span,
                                 .n_spans = 1,
                                 .reverse = prng_chance(&t->prng, 0.5),
                                 .may_pause = true,
                                 .keeps_snapshot = true,
                                 .ts = ts,
                                 .uncertain_limit = ts + 1};
    struct lsm_snapshot *stored = lsm_snapshot_take(t->lsm), *overlay = lsm_overlay_create(stored);
    uint16_t wanted[KEYS] = {0};
    bool has_own = prng_chance(&t->prng, 0.5), is_uncertain = false;
    for (int64_t id = from; id < to; id++) {
        wanted[id] = t->model[ts][id];
        is_uncertain |= ts < t->now && t->is_written[ts + 1][id];
        if (has_own && prng_chance(&t->prng, 0.05)) {
            struct lsm_write write = make_write(t, id, ts, &wanted[id]);
            lsm_overlay_put(t->task, overlay, &write);
        }
    }
    struct lsm_scan *scan;
    rt_ok(lsm_scan_open(t->task, overlay, &spec, &scan, &err), &err);
    lsm_snapshot_release(overlay);
    lsm_snapshot_release(stored);
    check_rows(t, scan, spec.reverse, wanted);
    for (int64_t id = from; id < to; id++)
        rt_check(!wanted[id]);
    rt_check(!is_uncertain || lsm_scan_uncertain(scan) == ts + 1);
    lsm_scan_close(scan);
    buf_done(&start);
    buf_done(&end);
}

/* Starts a purge of the flushed tablet, and reopens the tablet after a few steps. */
static void interrupt_purge(struct tablet *t)
{
    struct err err;
    uint64_t space_bytes;
    struct lsm_pick pick = {.n_runs = t->lsm->version->n_runs, .into_last = true, .only_file = -1};
    t->aligned_count += lsm_steps_need_alignment(t->lsm->version, &pick, &space_bytes);
    lsm_purge_start(t->lsm, false);
    rt_ok(task_sleep(t->task, 1, &err), &err);
    for (uint64_t steps = prng_below(&t->prng, 20); steps && t->lsm->compacting; steps--)
        wait_queue_wait_always(t->task, &t->lsm->idle);
    lsm_close(t->task, t->lsm);
    rt_ok(lsm_open(t->node, task_core(t->task), tablet_id, &t->lsm, &err), &err);
    lsm_horizon_set(t->lsm, t->horizon);
}

static void run_round(struct tablet *t)
{
    struct err err;
    uint64_t action = prng_below(&t->prng, 10);
    write_round(t, 0.02);
    if (action < 5)
        rt_ok(lsm_flush(t->task, t->lsm, &err), &err);
    if (action == 0)
        interrupt_purge(t);
    if (action == 9) {
        t->horizon += prng_below(&t->prng, t->now - t->horizon + 1);
        lsm_horizon_set(t->lsm, t->horizon);
    }
    check_scan(t, (int64_t)prng_below(&t->prng, KEYS / 4), KEYS - (int64_t)prng_below(&t->prng, 3));
    check_scan(t, HOT_STRIDE, HOT_STRIDE + 1);
}

/* A scan must keep its files once a compaction may drop the versions that it sees. */
static void check_scan_below_horizon(struct tablet *t)
{
    struct err err;
    struct lsm_scan *scan;
    struct lsm_scan_spec spec = {.schema = &schema, .may_pause = true, .ts = t->now - 1};
    struct lsm_snapshot *before = lsm_snapshot_take(t->lsm);
    rt_ok(lsm_scan_open(t->task, before, &spec, &scan, &err), &err);
    lsm_scan_pause(scan);
    lsm_horizon_set(t->lsm, t->now);
    rt_ok(lsm_compact(t->task, t->lsm, &err), &err);
    struct lsm_snapshot *after = lsm_scan_snapshot(scan);
    rt_check(after == before && after->version != t->lsm->version);
    lsm_snapshot_release(after);
    lsm_snapshot_release(before);
    lsm_scan_close(scan);
}

static void run_model(struct task *task, void *arg)
{
    struct lsm_node_config config = {
        .file_bytes_max = 16 << 10, .block_bytes_upper = 2 << 10, .block_bytes_last = 8 << 10};
    struct tablet *t = mem_zalloc(1, sizeof *t);
    struct err err;
    enum fs_result result;
    t->task = task;
    t->horizon = 1;
    prng_init(&t->prng, getenv("SEED") ? strtoull(getenv("SEED"), NULL, 10) : 1);
    rt_ok(fs_mkdir(task, "store", &result, &err), &err);
    rt_ok(lsm_node_open(task, "store", &config, &t->node, &err), &err);
    t->lsm = lsm_create(t->node, task_core(task), tablet_id, 1, &schema);
    write_round(t, 0.9);
    while (t->now < ROUNDS)
        run_round(t);
    rt_check(t->inherited_count && t->aligned_count);
    check_scan_below_horizon(t);
    lsm_close(task, t->lsm);
    lsm_node_close(task, t->node);
    buf_done(&t->key);
    buf_done(&t->text);
    buf_done(&t->row);
    buf_done(&t->shortened);
    free(t);
}

static void test_model(void **optimizations)
{
    struct err err;
    assert_int_equal(optimization_configure(*optimizations, &err), 0);
    rt_test_run(run_model, NULL);
    assert_true(mem_budget_used(BUDGET_SCANS) + mem_budget_used(BUDGET_MEMTABLES) < 256 << 10);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        {"eager", test_model,
         .initial_state = "eager,memtable_bytes=normal,purge_skipped_keys=normal"},
        {"long slices", test_model,
         .initial_state = "compaction_step_bytes=eager,version_chain_rows=5,inherited_value_bytes="
                          "8,block_slice_rows=16"},
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
