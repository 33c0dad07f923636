/* test_runs.c: merging sorted runs gives every row once, in the order of a stable sort. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "base/prng.h"
#include "executor/runs.h"
#include "tests/support/rt_test.h"

enum { KEY_COUNT = 200 };

/* A row's value is its key times KEY_FACTOR plus its position in the input. A stable merge
 * therefore returns strictly ascending values. */
#define KEY_FACTOR INT64_C(1000000)

struct merge_test {
    struct exec exec;
    struct prng prng;
    int64_t row_count, value_sum;
};

static struct datum key_of(int64_t value, char text[40])
{
    int key = (int)(value / KEY_FACTOR);
    return datum_bytes(text,
                       (uint32_t)snprintf(text, 40, "%03d%s", key, key % 2 ? "_a_long_key" : ""));
}

static int compare_values(const void *left, const void *right)
{
    int64_t a = *(const int64_t *)left, b = *(const int64_t *)right;
    return (a > b) - (a < b);
}

static struct spill *make_run(struct merge_test *t, uint32_t count)
{
    int64_t values[BATCH_ROWS + 1];
    for (uint32_t i = 0; i < count; i++) {
        values[i] = (int64_t)prng_below(&t->prng, KEY_COUNT) * KEY_FACTOR + t->row_count++;
        t->value_sum += values[i];
    }
    qsort(values, count, sizeof *values, compare_values);
    struct spill *run = spill_create(&t->exec);
    for (uint32_t first = 0; first < count; first += BATCH_ROWS) {
        struct err err = {0};
        struct batch *b = batch_create(2, NULL);
        b->n_rows = count - first < BATCH_ROWS ? count - first : BATCH_ROWS;
        vec_alloc(&b->cols[0], PHYS_INT64, b->n_rows, b->arena);
        vec_alloc(&b->cols[1], PHYS_BYTES, b->n_rows, b->arena);
        for (uint32_t i = 0; i < b->n_rows; i++) {
            char text[40];
            struct datum value = datum_i64(values[first + i]), key = key_of(value.u.i64, text);
            vec_put(&b->cols[0], i, &value, b->arena);
            vec_put(&b->cols[1], i, &key, b->arena);
        }
        rt_ok(spill_put(run, b, &err), &err);
        batch_destroy(b);
    }
    return run;
}

static void check_merge(struct merge_test *t, uint32_t run_count)
{
    static const uint32_t sizes[] = {BATCH_ROWS + 1, 0, 1, 100, BATCH_ROWS};
    const struct plan_col column = {.type_oid = TYPE_INT8, .kind = PHYS_INT64, .dec_scale = -1};
    struct runs runs = {.x = &t->exec, .cols = &column, .n_cols = 1};
    struct err err = {0};
    t->row_count = t->value_sum = 0;
    for (uint32_t i = 0; i < run_count; i++)
        rt_ok(runs_add(&runs, make_run(t, sizes[i % 5]), &err), &err);
    for (int64_t previous = -1;;) {
        struct batch *b = NULL;
        uint32_t rows_max = (uint32_t)prng_range(&t->prng, 1, BATCH_ROWS);
        bool with_key = prng_chance(&t->prng, 0.5);
        rt_ok(runs_next(&runs, rows_max, with_key, &b, &err), &err);
        if (!b)
            break;
        rt_check(batch_count(b) <= rows_max && b->n_cols == 1 + with_key);
        for (uint32_t i = 0; i < batch_count(b); i++) {
            char text[40];
            int64_t value = vec_datum(&b->cols[0], batch_row(b, i)).u.i64;
            rt_check(value > previous);
            previous = value;
            t->row_count--;
            t->value_sum -= value;
            struct datum key = key_of(value, text);
            struct datum got = with_key ? vec_datum(&b->cols[1], batch_row(b, i)) : key;
            rt_check(datum_compare(&got, &key) == 0);
        }
        batch_destroy(b);
    }
    rt_check(t->row_count == 0 && t->value_sum == 0);
    runs_clear(&runs);
}

/* Beyond RUNS_MAX runs, adding a run first merges the others into one. */
static void merge_runs(struct task *task, void *arg)
{
    static const uint32_t run_counts[] = {0, 1, 2, RUNS_MAX, RUNS_MAX + 1, 2 * RUNS_MAX + 1};
    struct mem_account account = {0};
    struct spill_space space = {0};
    struct err err = {0};
    struct merge_test t = {.exec.env = {.task = task, .account = &account, .spill = &space}};
    prng_init(&t.prng, 1);
    rt_ok(spill_space_open(task, &space, "temp", &err), &err);
    for (size_t i = 0; i < sizeof run_counts / sizeof *run_counts; i++)
        check_merge(&t, run_counts[i]);

    struct fs_entry *files = NULL;
    enum fs_result result;
    size_t file_count = 0;
    rt_ok(fs_list(task, "temp", &result, &files, &file_count, &err), &err);
    free(files);
    rt_check(atomic_load(&space.next) > 0); /* Files were written. */
    rt_check(file_count == 0 && account.used_bytes == 0);
}

static void test_merge_is_complete_and_stable(void **state)
{
    rt_test_run(merge_runs, NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_merge_is_complete_and_stable)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
