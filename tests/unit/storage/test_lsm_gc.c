/* Compares a tablet that drops the versions in its gaps with a model that keeps all of them. SEED
 * selects other histories. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/cluster_version.h"
#include "base/config/optimization.h"
#include "base/encoding/key.h"
#include "base/encoding/row.h"
#include "base/mem.h"
#include "storage/lsm/lsm_int.h"
#include "storage/lsm/lsm_scan_pause.h"
#include "storage/lsm/transfer/lsm_history.h"
#include "tests/support/kv_rows.h"
#include "tests/support/rt_test.h"

enum { KEYS = 12, STEPS = 1500, READERS = 3, RETENTION = 5 };

struct reader {
    hlc_time ts;
    bool is_reported;
    struct lsm_scan_spec spec;
    struct lsm_scan *scan; /* It is paused until the reader ends. */
};

struct fixture {
    struct task *task;
    struct kv_rows_table table;
    struct lsm *lsm;
    struct lsm_set set;
    struct prng prng;
    hlc_time now, horizon;
    struct time_ranges gaps;
    struct reader readers[READERS];
    struct buf keys[KEYS];
    /* The table at each time. A row's value is the time of its version, or 0 if it is absent. */
    hlc_time model[STEPS + 1][KEYS];
};

static hlc_time find_horizon(const struct lsm_set *set, uint64_t storage)
{
    return container_of(set, struct fixture, set)->horizon;
}

static void find_gaps(const struct lsm_set *set, struct tablet_id id, uint64_t index,
                      struct time_ranges *out)
{
    *out = container_of(set, struct fixture, set)->gaps;
}

/* Every second tombstone names its own timestamp as the row's new key. */
static void write_row(struct fixture *f, uint64_t id, bool deletes)
{
    hlc_time ts = ++f->now;
    memcpy(f->model[ts], f->model[ts - 1], sizeof f->model[0]);
    f->model[ts][id] = deletes ? 0 : ts;

    struct buf row = {0};
    struct datum value = datum_i64((int64_t)ts);
    if (!deletes) {
        row_begin(&row);
        row_append(&row, f->table.ids[1], &value);
    } else if (ts % 2) {
        buf_put_le64(&row, ts);
    }
    lsm_write(NULL, f->lsm, ts,
              &(struct lsm_write){deletes ? LSM_DELETE : LSM_PUT, f->keys[id].data,
                                  (uint32_t)f->keys[id].len, ts, row.data, (uint32_t)row.len});
    buf_done(&row);
}

static void settle(struct fixture *f)
{
    struct err err;
    rt_ok(task_sleep(f->task, 1000, &err), &err);
    while (f->lsm->background)
        wait_queue_wait_always(f->task, &f->lsm->idle);
}

static void flush(struct fixture *f, bool compacts)
{
    struct err err;
    rt_ok(lsm_flush(f->task, f->lsm, &err), &err);
    if (compacts)
        rt_ok(lsm_compact(f->task, f->lsm, &err), &err);
    settle(f);
}

/* Acts as a leader that has the reports of the readers, and keeps all from `recent_ts` on. */
static void collect(struct fixture *f, hlc_time recent_ts)
{
    struct time_ranges needed = {0};
    time_ranges_add(&needed, recent_ts, HLC_MAX);
    for (const struct reader *r = f->readers; r < f->readers + READERS; r++)
        if (r->is_reported)
            time_ranges_add(&needed, r->ts, r->ts);

    for (uint32_t i = 1; i < needed.count; i++)
        time_ranges_add(&f->gaps, needed.items[i - 1].last + 1, needed.items[i].first - 1);

    /* A snapshot of another database can stop the horizon, and a gap then takes its place. */
    if (needed.items[0].first && prng_chance(&f->prng, 0.5))
        time_ranges_add(&f->gaps, 0, needed.items[0].first - 1);
    else
        f->horizon = needed.items[0].first;
    time_ranges_clip(&f->gaps, f->horizon, HLC_MAX);
    lsm_set_advance_horizons(&f->set);
}

static void begin_reader(struct fixture *f, struct reader *r, hlc_time ts, bool is_reported)
{
    struct err err;
    *r = (struct reader){ts, is_reported};
    r->spec = (struct lsm_scan_spec){.schema = &f->table.schema,
                                     .column_ids = f->table.ids,
                                     .n_columns = 2,
                                     .ts = ts,
                                     .may_pause = true};
    struct lsm_snapshot *snapshot = lsm_snapshot_take(f->lsm);
    rt_ok(lsm_scan_open(f->task, snapshot, &r->spec, &r->scan, &err), &err);
    lsm_snapshot_release(snapshot);
    lsm_scan_pause(r->scan);
}

/* A scan that has begun must be right even if a gap has covered its timestamp since. */
static void end_reader(struct fixture *f, struct reader *r)
{
    if (!r->scan)
        return;

    hlc_time rows[KEYS] = {0};
    struct err err;
    for (struct batch *b;; batch_destroy(b)) {
        rt_ok(lsm_scan_next(f->task, r->scan, BATCH_ROWS, NULL, &b, &err), &err);
        if (!b)
            break;
        for (uint32_t i = 0; i < batch_count(b); i++)
            rows[vec_datum(&b->cols[0], batch_row(b, i)).u.i64] =
                (hlc_time)vec_datum(&b->cols[1], batch_row(b, i)).u.i64;
    }

    rt_check(!memcmp(rows, f->model[r->ts], sizeof rows));
    lsm_scan_close(r->scan);
    *r = (struct reader){0};
}

static struct lsm_version_info get(struct fixture *f, int id, hlc_time ts, struct buf *row)
{
    struct lsm_version_info info;
    struct err err;
    rt_ok(
        lsm_get(f->task, f->lsm, f->keys[id].data, (uint32_t)f->keys[id].len, ts, &info, row, &err),
        &err);
    return info;
}

/* A writer of a snapshot's row must learn whether the row has changed, and how it has ended. */
static void check_row(struct fixture *f, int id, hlc_time ts)
{
    struct lsm_version_info info = get(f, id, ts, NULL);
    hlc_time version = f->model[ts][id];
    rt_check((info.found && !info.deleted ? info.ts : 0) == version);
    if (!version)
        return;
    rt_check((get(f, id, HLC_MAX, NULL).ts > ts) == (f->model[f->now][id] != version));

    while (ts <= f->now && f->model[ts][id])
        ts++;
    if (ts > f->now)
        return;
    struct buf moved_to = {0};
    info = get(f, id, ts, &moved_to);
    rt_check(info.deleted && info.ts == ts);
    rt_check(ts % 2 ? moved_to.len == sizeof ts && load_le64(moved_to.data) == ts : !moved_to.len);
    buf_done(&moved_to);
}

/* The previous backup may be from any time, also one in a gap. */
static void check_incremental_backup(struct fixture *f, hlc_time ts)
{
    struct history_range range = {1 + prng_below(&f->prng, ts), ts, ts,
                                  .after = (const uint8_t *)""};
    struct buf page = {0};
    struct err err;
    uint8_t flags = 0;
    rt_ok(lsm_history_read_changes(f->task, f->lsm, &range, &page, &flags, &err), &err);

    hlc_time rows[KEYS] = {0};
    struct history_version v;
    if (flags & HISTORY_CHANGES_ONLY)
        memcpy(rows, f->model[range.known], sizeof rows);
    for (struct buf_reader in = buf_reader_of(page.data, page.len); history_take(&in, &v);)
        for (int id = 0; id < KEYS; id++)
            if (!key_compare(v.key, v.key_len, f->keys[id].data, f->keys[id].len))
                rows[id] = v.kind == HISTORY_DELETE ? 0 : v.ts;
    rt_check(!memcmp(rows, f->model[ts], sizeof rows));
    buf_done(&page);
}

static void check_readable_times(struct fixture *f)
{
    for (hlc_time ts = f->horizon ? f->horizon : 1; ts <= f->now; ts++) {
        if (time_ranges_overlap(&f->gaps, ts, ts))
            continue;
        struct reader reader;
        begin_reader(f, &reader, ts, false);
        end_reader(f, &reader);
        for (int id = 0; id < KEYS; id++)
            check_row(f, id, ts);
        check_incremental_backup(f, ts);
    }
}

static void run_model(struct fixture *f)
{
    while (f->now < STEPS) {
        write_row(f, prng_below(&f->prng, KEYS), prng_chance(&f->prng, 0.3));
        uint64_t action = prng_below(&f->prng, 50);
        if (action == 0) {
            struct reader *r = &f->readers[prng_below(&f->prng, READERS)];
            end_reader(f, r);
            begin_reader(f, r, f->now, prng_chance(&f->prng, 0.7));
        } else if (action < 6) {
            flush(f, action == 1);
            check_readable_times(f);
        } else if (action < 15 && f->now > RETENTION) {
            collect(f, f->now - RETENTION);
        }
    }
}

/* Half of the keys are updated, and the others are inserted and deleted as in a queue. */
static void run_bounded(struct fixture *f)
{
    for (uint64_t id = 0; id < KEYS / 2; id++)
        write_row(f, id, false);
    begin_reader(f, f->readers, f->now, true);
    for (int round = 0; round < 100; round++)
        for (uint64_t id = 0; id < KEYS; id++)
            write_row(f, id, id >= KEYS / 2 && round % 2);
    flush(f, true);
    rt_check(f->lsm->version->rows == f->now);

    /* The rows that the reader keeps cause no further purge. */
    uint64_t compactions = f->lsm->stats.compactions;
    for (hlc_time delay = 1; delay < 10; delay++) {
        collect(f, f->now + delay);
        lsm_set_maintain(&f->set);
        settle(f);
    }
    rt_check(f->lsm->version->rows == KEYS && f->lsm->stats.compactions == compactions + 1);

    /* The paused scan does not keep the old files either. */
    struct lsm_snapshot *snapshot = lsm_scan_snapshot(f->readers->scan);
    rt_check(snapshot->version == f->lsm->version);
    lsm_snapshot_release(snapshot);
}

struct scenario {
    void (*run)(struct fixture *f);
    const char *optimizations;
};

static void run_scenario(struct task *task, void *arg)
{
    struct fixture *f = mem_zalloc(1, sizeof *f);
    f->task = task;
    prng_init(&f->prng, getenv("SEED") ? strtoull(getenv("SEED"), NULL, 10) : 1);
    kv_rows_table_init(&f->table, 1, 2, 1);
    f->table.schema.groups = f->table.groups;
    for (int id = 0; id < KEYS; id++) {
        struct datum value = datum_i64(id);
        key_append(&f->keys[id], &(struct key_part){.kind = PHYS_INT64, .dec_scale = -1}, &value);
    }

    struct lsm_node *node;
    struct err err;
    enum fs_result result;
    rt_ok(fs_mkdir(task, "store", &result, &err), &err);
    rt_ok(lsm_node_open(task, "store", &(struct lsm_node_config){0}, &node, &err), &err);
    f->lsm = lsm_create(node, task_core(task), (struct tablet_id){1, 0}, 1, &f->table.schema);
    lsm_set_init(&f->set, find_horizon);
    f->set.find_gaps = find_gaps;
    lsm_set_add(&f->set, f->lsm);
    ((const struct scenario *)arg)->run(f);

    for (int i = 0; i < READERS; i++)
        end_reader(f, &f->readers[i]);
    for (int id = 0; id < KEYS; id++)
        buf_done(&f->keys[id]);
    lsm_close(task, f->lsm);
    lsm_node_close(task, node);
    free(f);
}

static void test_scenario(void **state)
{
    struct scenario *scenario = *state;
    struct err err;
    assert_int_equal(optimization_configure(scenario->optimizations, &err), 0);
    rt_test_run(run_scenario, scenario);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        {"model", test_scenario, .initial_state = &(struct scenario){run_model, "normal"}},
        {"eager model", test_scenario, .initial_state = &(struct scenario){run_model, "eager"}},
        {"bounded", test_scenario,
         .initial_state = &(struct scenario){run_bounded, "reclaimed_bytes=eager"}},
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
