/* Tests inherited values on two replicas that flush, compact and repair independently. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/config/optimization.h"
#include "base/encoding/key.h"
#include "base/mem.h"
#include "storage/lsm/lsm_inherit.h"
#include "storage/lsm/lsm_int.h"
#include "tests/support/rt_test.h"

enum { KEYS = 5, STEPS = 1200, VALUE_BYTES = 3000, ID_FIRST = 2, ID_SECOND };

static struct kv_column columns[] = {{1, PHYS_INT64, -1, {PHYS_INT64, true, -1}},
                                     {ID_FIRST, PHYS_BYTES, -1, {PHYS_BYTES, true, -1}},
                                     {ID_SECOND, PHYS_BYTES, -1, {PHYS_BYTES, true, -1}}};
static struct kv_key_part key_parts[] = {{.column = 0}};
static uint32_t groups[] = {1};
static const struct kv_schema schema = {.id = 1,
                                        .home = 1,
                                        .version = 1,
                                        .n_columns = 3,
                                        .n_key = 1,
                                        .n_shards = 1,
                                        .groups = groups,
                                        .columns = columns,
                                        .key = key_parts};

/* The seeds of a row's two values. Both are 0 if the row does not exist. */
struct content {
    uint8_t seeds[2];
};

struct replicas {
    struct task *task;
    struct lsm_node *node;
    struct lsm *lsm[2];
    struct prng prng;
    hlc_time now, horizon;
    uint64_t index, shortened_count;
    struct buf key, row, shortened;
    struct lsm_write last;
    struct lsm_set set;
    struct time_ranges gaps;
    struct content model[STEPS + 1][KEYS]; /* The table at each timestamp. */
};

static void encode(struct replicas *r, int64_t id, struct content content)
{
    struct datum value = datum_i64(id);
    buf_reset(&r->key);
    key_append(&r->key, &(struct key_part){.kind = PHYS_INT64, .dec_scale = -1}, &value);
    buf_reset(&r->row);
    row_begin(&r->row);
    for (uint32_t i = 0; i < 2; i++) {
        uint8_t bytes[VALUE_BYTES];
        memset(bytes, content.seeds[i], sizeof bytes);
        value = datum_bytes(bytes, content.seeds[i] % 4 ? VALUE_BYTES : ROW_REFERENCE_BYTES);
        row_append(&r->row, ID_FIRST + i, &value);
    }
}

static void apply_last(struct replicas *r)
{
    r->index++;
    for (int i = 0; i < 2; i++)
        lsm_write(NULL, r->lsm[i], r->index, &r->last);
}

static void write_row(struct replicas *r, struct lsm *leader, int64_t id, struct content content)
{
    struct err err;
    encode(r, id, content);
    struct lsm_snapshot *snapshot = lsm_snapshot_take(leader);
    struct lsm_inherit version = {snapshot, r->key.data, (uint32_t)r->key.len, HLC_MAX, NULL};
    buf_reset(&r->shortened);
    rt_ok(lsm_inherit_shorten(r->task, &version, r->row.data, r->row.len, &r->shortened, &err),
          &err);
    lsm_snapshot_release(snapshot);
    r->shortened_count += r->shortened.len > 0;
    const struct buf *row = r->shortened.len ? &r->shortened : &r->row;
    r->last = (struct lsm_write){
        content.seeds[0] ? LSM_PUT : LSM_DELETE, version.key,       version.key_len, ++r->now,
        content.seeds[0] ? row->data : NULL,     (uint32_t)row->len};
    apply_last(r);
}

static void check_row(struct replicas *r, struct lsm *lsm, int64_t id, hlc_time ts,
                      struct content content)
{
    struct err err;
    struct buf got = {0};
    struct lsm_version_info info;
    encode(r, id, content);
    rt_ok(lsm_get(r->task, lsm, r->key.data, (uint32_t)r->key.len, ts, &info, &got, &err), &err);
    rt_check((info.found && !info.deleted) == (content.seeds[0] != 0));
    rt_check(!content.seeds[0] || key_compare(got.data, got.len, r->row.data, r->row.len) == 0);
    buf_done(&got);
}

static void flush(struct replicas *r, struct lsm *lsm, bool compacts)
{
    struct err err;
    rt_ok(lsm_flush(r->task, lsm, &err), &err);
    if (compacts)
        rt_ok(lsm_compact(r->task, lsm, &err), &err);
    while (lsm->background)
        wait_queue_wait_always(r->task, &lsm->idle);
}

static void write_random(struct replicas *r, bool may_delete)
{
    int64_t id = (int64_t)prng_below(&r->prng, KEYS);
    memcpy(r->model[r->now + 1], r->model[r->now], sizeof r->model[0]);
    struct content *content = &r->model[r->now + 1][id];
    for (int i = 0; i < 2; i++)
        if (!content->seeds[i] || prng_chance(&r->prng, 0.1))
            content->seeds[i] = (uint8_t)(1 + prng_below(&r->prng, 5));
    if (may_delete && prng_chance(&r->prng, 0.03))
        *content = (struct content){0};
    write_row(r, r->lsm[prng_below(&r->prng, 2)], id, *content);
}

static void move_horizon(struct replicas *r, struct lsm *lsm)
{
    if (r->set.find_gaps && prng_chance(&r->prng, 0.9)) {
        hlc_time length = 1 + prng_below(&r->prng, 15);
        time_ranges_add(&r->gaps, r->now > length ? r->now - length : 0, r->now - 1);
        return;
    }

    r->horizon += prng_below(&r->prng, r->now - r->horizon + 1);
    lsm_horizon_set(lsm, r->horizon);
}

/* Afterwards `to` has some versions twice, once with references and once with values. */
static void repair(struct replicas *r, struct lsm *to, struct lsm *from)
{
    struct err err;
    uint64_t index;
    size_t count;
    rt_ok(lsm_mend_begin(r->task, to, &index, &err), &err);
    for (int i = 0; i < 20; i++)
        write_random(r, false);
    move_horizon(r, from);
    flush(r, from, true);
    struct lsm_snapshot *snapshot = lsm_snapshot_take(from);
    const struct manifest_file *listed = lsm_snapshot_files(snapshot, &count);
    struct manifest_file *files = mem_alloc((count + 1) * sizeof *files);
    memcpy(files, listed, count * sizeof *files);
    rt_ok(lsm_mend_finish(r->task, to, files, count, r->index, &err), &err);
    lsm_mend_end(to);
    lsm_snapshot_release(snapshot);
    free(files);
}

static void run_model(struct replicas *r)
{
    while (r->now + 21 < STEPS) {
        uint64_t which = prng_below(&r->prng, 2), action = prng_below(&r->prng, 60);
        write_random(r, true);
        if (action < 6)
            move_horizon(r, r->lsm[which]);
        if (action >= 3 && action < 10)
            flush(r, r->lsm[which], action == 3);
        if (action == 3 || action == 4) /* A new leader may send a large commit's rows again. */
            apply_last(r);
        if (action == 10)
            repair(r, r->lsm[which], r->lsm[!which]);
        for (int64_t id = 0; id < KEYS; id++) {
            hlc_time ts = r->horizon + prng_below(&r->prng, r->now - r->horizon + 1);
            while (time_ranges_overlap(&r->gaps, ts, ts))
                ts++;
            check_row(r, r->lsm[which], id, ts, r->model[ts][id]);
        }
    }
    rt_check(r->shortened_count > STEPS / 2);
}

static hlc_time find_no_horizon(const struct lsm_set *set, uint64_t storage)
{
    return 0;
}

static void find_gaps(const struct lsm_set *set, struct tablet_id id, uint64_t index,
                      struct time_ranges *out)
{
    *out = container_of(set, struct replicas, set)->gaps;
}

static void run_model_with_gaps(struct replicas *r)
{
    lsm_set_init(&r->set, find_no_horizon);
    r->set.find_gaps = find_gaps;
    for (int i = 0; i < 2; i++)
        lsm_set_add(&r->set, r->lsm[i]);
    run_model(r);
}

static uint64_t count_cache_lookups(struct replicas *r)
{
    struct lsm_node_stats stats;
    lsm_node_stats_get(r->node, &stats);
    return stats.cache_hits + stats.cache_misses;
}

/* The leader moves the values to the second version, and the follower leaves them in the first. */
static void run_hot_row(struct replicas *r)
{
    const struct content content = {{1, 2}};
    uint64_t versions = getenv("VERSIONS") ? strtoull(getenv("VERSIONS"), NULL, 10) : 20000;
    while (r->now < versions) {
        write_row(r, r->lsm[0], 0, content);
        if (r->now == 2) {
            lsm_horizon_set(r->lsm[0], 2);
            flush(r, r->lsm[0], true);
        }
    }
    for (int i = 0; i < 2; i++) {
        struct lsm *lsm = r->lsm[i];
        flush(r, lsm, true);
        rt_check(lsm->version->bytes < 100 * versions);
        uint64_t before = count_cache_lookups(r);
        check_row(r, lsm, 0, r->now, content);
        rt_check(count_cache_lookups(r) - before < 40);
        lsm_horizon_set(lsm, r->now);
        rt_check(!lsm_purge_awaits_horizon(lsm));
        flush(r, lsm, true);
        rt_check(lsm->version->rows == 1 && lsm->inheriting_rows == 0);
        check_row(r, lsm, 0, r->now, content);
    }
}

static void run_wrong_holder(struct replicas *r)
{
    struct err err;
    struct lsm_version_info info;
    write_row(r, r->lsm[0], 0, (struct content){{1, 2}});
    write_row(r, r->lsm[0], 0, (struct content){{1, 2}});
    struct buf stale = r->shortened;
    r->shortened = (struct buf){0};
    write_row(r, r->lsm[0], 1, (struct content){{3, 2}});
    r->last.ts++;
    r->last.row = stale.data;
    r->last.row_len = (uint32_t)stale.len;
    apply_last(r);
    rt_check(lsm_get(r->task, r->lsm[0], r->last.key, r->last.key_len, HLC_MAX, &info, &r->row,
                     &err) == ERR_DATA_CORRUPTED);
    buf_done(&stale);
}

struct scenario {
    void (*run)(struct replicas *r);
    const char *optimizations;
};

static void run_scenario(struct task *task, void *arg)
{
    const struct scenario *scenario = arg;
    struct replicas *r = mem_zalloc(1, sizeof *r);
    struct err err;
    enum fs_result result;
    r->task = task;
    prng_init(&r->prng, getenv("SEED") ? strtoull(getenv("SEED"), NULL, 10) : 1);
    rt_ok(fs_mkdir(task, "store", &result, &err), &err);
    rt_ok(lsm_node_open(task, "store", &(struct lsm_node_config){0}, &r->node, &err), &err);
    for (uint16_t i = 0; i < 2; i++)
        r->lsm[i] = lsm_create(r->node, task_core(task), (struct tablet_id){1, i}, 1, &schema);
    scenario->run(r);
    for (int i = 0; i < 2; i++)
        lsm_close(task, r->lsm[i]);
    lsm_node_close(task, r->node);
    buf_done(&r->key);
    buf_done(&r->row);
    buf_done(&r->shortened);
    free(r);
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
        {"gaps", test_scenario, .initial_state = &(struct scenario){run_model_with_gaps, "normal"}},
        {"hot row", test_scenario,
         .initial_state = &(struct scenario){run_hot_row, "reclaimed_bytes=eager"}},
        {"wrong holder", test_scenario,
         .initial_state = &(struct scenario){run_wrong_holder, "normal"}},
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
