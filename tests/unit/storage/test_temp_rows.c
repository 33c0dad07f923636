/* Compares a temporary table with a reference model under writes, savepoints, rollbacks, column
 * changes and long-lived snapshots. The memtables are so small that flushes and compactions happen
 * throughout. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/prng.h"
#include "storage/kv_temp.h"
#include "storage/txn/group/temp_rows.h"
#include "tests/support/rt_test.h"

enum { KEYS = 6000, STEPS = 250, MARKS_MAX = 6, ID_KEY = 1, ID_VALUE = 2 };

/* The expected contents of the table. Each major schema version (`form`) has a third column with
 * its own id, whose value is `extra` in rows that predate it. */
struct state {
    int64_t values[KEYS]; /* The value for each key, or 0 if the row does not exist. */
    int64_t extras[KEYS];
    uint32_t form;
    int64_t extra;
};

struct mark {
    uint32_t seq;
    struct state state;
};

struct world {
    struct task *task;
    struct prng prng;
    struct temp_rows rows;
    uint32_t seq, n_marks;
    struct state now;
    struct mark marks[MARKS_MAX]; /* The savepoints. The first is the start of the transaction. */
    struct kv_column columns[3];
    struct kv_key_part key;
    uint32_t group;
    struct kv_schema schema;
};

static uint32_t draw(struct world *w, uint32_t below)
{
    return (uint32_t)(prng_next(&w->prng) % below);
}

static const struct kv_schema *schema_of(struct world *w, const struct state *state)
{
    const uint32_t ids[] = {ID_KEY, ID_VALUE, 3 + state->form};
    for (int c = 0; c < 3; c++)
        w->columns[c] = (struct kv_column){ids[c], PHYS_INT64, -1, datum_i64(state->extra)};
    w->schema = (struct kv_schema){.id = KV_TEMP_BIT | 1,
                                   .home = KV_TEMP_BIT | 1,
                                   .version = state->form * KV_FORM_VERSIONS + 1,
                                   .n_columns = 3,
                                   .n_key = 1,
                                   .n_shards = 1,
                                   .groups = &w->group,
                                   .columns = w->columns,
                                   .key = &w->key};
    return &w->schema;
}

static uint8_t write_one(struct world *w, uint8_t op, uint32_t k, int64_t value, bool only_live)
{
    struct arena arena;
    struct buf key = {0};
    struct vec columns[2];
    struct datum datums[] = {datum_i64(k), datum_i64(value), datum_i64(-value)};
    struct err err;
    uint8_t result;
    arena_init(&arena, NULL);
    key_append(&key, &(struct key_part){.kind = PHYS_INT64, .dec_scale = -1}, &datums[0]);
    struct bytes_view view = view_of(key.data, (uint32_t)key.len);
    for (int c = 0; c < 2; c++)
        vec_const(&columns[c], &datums[c + 1], 1, &arena);
    struct kv_write write = {
        .schema = schema_of(w, &w->now), .op = op, .n_rows = 1, .keys = &view, .columns = columns};
    rt_ok(temp_rows_write(w->task, &w->rows, &write, only_live, &w->seq, &result, &err), &err);
    buf_done(&key);
    arena_done(&arena);
    return result;
}

static void run_statement(struct world *w)
{
    uint32_t n = draw(w, 40) ? 1 + draw(w, 30) : 4000, span = draw(w, 2) ? 40 : KEYS;
    w->seq++;
    while (n--) {
        uint32_t k = draw(w, span);
        uint8_t op = (uint8_t)draw(w, KV_UNDO), expected = KV_ROW_OK;
        int64_t value = 1 + draw(w, 1000000);
        bool only_live = op == KV_DELETE && draw(w, 2);
        if (op == KV_INSERT && w->now.values[k])
            expected = KV_ROW_EXISTS;
        if (only_live && !w->now.values[k])
            expected = KV_ROW_CHANGED;
        rt_check(write_one(w, op, k, value, only_live) == expected);
        if (expected != KV_ROW_OK)
            continue;
        if (!draw(w, 10)) {
            rt_check(write_one(w, KV_UNDO, k, 0, false) == KV_ROW_OK);
            continue;
        }
        w->now.values[k] = op == KV_DELETE ? 0 : value;
        w->now.extras[k] = -value;
    }
}

static void check_reading(struct world *w, uint32_t read_seq, const struct state *state)
{
    const uint32_t ids[] = {ID_KEY, ID_VALUE, 3 + state->form};
    struct lsm *lsm = temp_rows_tablet(&w->rows);
    uint32_t left = 0;
    for (uint32_t k = 0; k < KEYS; k++)
        left += state->values[k] != 0;
    rt_check(lsm || !left);
    if (!lsm)
        return;
    struct lsm_snapshot *snapshot = lsm_snapshot_take(lsm);
    struct lsm_scan_spec spec = {.schema = schema_of(w, state),
                                 .column_ids = ids,
                                 .n_columns = state->form == w->now.form ? 3 : 2,
                                 .ts = temp_rows_read_ts(&w->rows, read_seq)};
    struct lsm_scan *scan;
    struct err err;
    rt_ok(lsm_scan_open(w->task, snapshot, &spec, &scan, &err), &err);
    for (struct batch *b;; batch_destroy(b)) {
        rt_ok(lsm_scan_next(w->task, scan, BATCH_ROWS, NULL, &b, &err), &err);
        if (!b)
            break;
        for (uint32_t c = 0; c < b->n_cols; c++)
            vec_flatten(&b->cols[c], b->sel, b->n_sel, b->arena);
        for (uint32_t i = 0; i < batch_count(b); i++, left--) {
            uint32_t row = batch_row(b, i);
            int64_t k = vec_datum(&b->cols[0], row).u.i64;
            rt_check(left && vec_datum(&b->cols[1], row).u.i64 == state->values[k]);
            rt_check(b->n_cols == 2 || vec_datum(&b->cols[2], row).u.i64 == state->extras[k]);
        }
    }
    rt_check(!left);
    lsm_scan_close(scan);
    lsm_snapshot_release(snapshot);
}

/* Replaces the third column. After a rollback, the same column id is reused with a different
 * default for older rows. */
static void alter(struct world *w)
{
    struct err err;
    w->now.form++;
    w->now.extra = draw(w, 1000000);
    for (uint32_t k = 0; k < KEYS; k++)
        w->now.extras[k] = w->now.extra;
    rt_ok(temp_rows_alter(w->task, &w->rows, schema_of(w, &w->now), ++w->seq, &err), &err);
    temp_rows_forget_since(&w->rows, w->marks[w->n_marks - 1].seq);
}

static void end_transaction(struct world *w, bool commits)
{
    if (!commits) {
        temp_rows_roll_back(&w->rows, 0);
        w->now = w->marks[0].state;
    }
    temp_rows_end(&w->rows);
    w->seq = 0;
    w->n_marks = 1;
    w->marks[0].state = w->now;
}

static void step(struct world *w)
{
    uint32_t what = draw(w, 20), at = draw(w, w->n_marks);
    if (what < 8) {
        run_statement(w);
    } else if (what < 11 && w->n_marks < MARKS_MAX) {
        w->marks[w->n_marks].seq = ++w->seq;
        w->marks[w->n_marks++].state = w->now;
    } else if (what < 15 && at) {
        w->seq++;
        temp_rows_roll_back(&w->rows, w->marks[at].seq);
        w->now = w->marks[at].state;
        w->n_marks = at + 1;
    } else if (what == 15) {
        alter(w);
    } else if (what == 16) {
        end_transaction(w, draw(w, 3));
    } else if (what == 17) { /* Read like a cursor that was opened at the savepoint. */
        check_reading(w, w->marks[at].seq, &w->marks[at].state);
    } else {
        check_reading(w, ++w->seq, &w->now);
    }
}

static size_t count_files(struct task *task, const char *dir)
{
    struct fs_entry *entries = NULL;
    enum fs_result result;
    struct err err;
    size_t n = 0;
    rt_ok(fs_list(task, dir, &result, &entries, &n, &err), &err);
    free(entries);
    return n;
}

static void body_model(struct task *task, void *arg)
{
    struct lsm_node_config config = {.memtable_bytes_one = 64 << 10, .block_bytes_last = 4 << 10};
    struct lsm_node *node;
    struct lsm_node_stats stats;
    enum fs_result result;
    struct err err;
    rt_ok(fs_mkdir(task, "store", &result, &err), &err);
    rt_ok(fs_mkdir(task, "store/temp", &result, &err), &err);
    rt_ok(lsm_node_open(task, "store", &config, &node, &err), &err);
    for (uint64_t seed = 1; seed <= 8; seed++) {
        struct world *w = calloc(1, sizeof *w);
        rt_check(w);
        w->task = task;
        w->n_marks = 1;
        prng_init(&w->prng, seed);
        temp_rows_init(&w->rows, node, schema_of(w, &w->now), NULL);
        for (int i = 0; i < STEPS; i++) {
            step(w);
            task_yield(task);
        }
        check_reading(w, ++w->seq, &w->now);
        temp_rows_done(&w->rows);
        free(w);
    }
    lsm_node_stats_get(node, &stats);
    rt_check(stats.flushes && !count_files(task, "store/sst"));
    lsm_node_close(task, node);
    while (count_files(task, "store/temp"))
        rt_ok(task_sleep(task, UINT64_C(1000000), &err), &err);
}

static void test_model(void **state)
{
    rt_test_run(body_model, NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_model),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
