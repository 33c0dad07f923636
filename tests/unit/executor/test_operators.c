/* test_operators.c: aggregation, sorting, LIMIT, DISTINCT, set operations and window functions,
 * compared with simple computations on the same random rows. test_joins.c has the joins. */
#include "tests/unit/executor/operator_fixture.h"

enum { KEYS_MAX = 3000 };

/* The index of a key in an array of KEYS_MAX + 1 entries, whose last entry is for NULL. */
static size_t slot_of(int64_t key)
{
    return key == NULL_VALUE ? KEYS_MAX : (size_t)key;
}

static int64_t key_of(size_t slot)
{
    return slot == KEYS_MAX ? NULL_VALUE : (int64_t)slot;
}

/* Calls `check` for each input size with many keys, and once with a few keys. */
static void for_each_input(struct fixture *f, fixture_body *check)
{
    for (size_t i = 0; i < LENGTH(input_sizes); i++) {
        generate(f, &f->left, input_sizes[i], KEYS_MAX, 0.1);
        check(f);
    }
    generate(f, &f->left, BATCH_ROWS + 1, 3, 0.1);
    check(f);
}

/* ---- aggregation ---- */

struct totals {
    int64_t rows, values, sum, min, max, distinct, large;
    bool has_value[100];
};

static void totals_add(struct totals *t, int64_t value)
{
    t->rows++;
    if (value == NULL_VALUE)
        return;
    t->min = t->values == 0 || value < t->min ? value : t->min;
    t->max = value > t->max ? value : t->max;
    t->values++;
    t->sum += value;
    t->large += value > 50;
    t->distinct += !t->has_value[value];
    t->has_value[value] = true;
}

/* sum, min and max are NULL without input. */
static int64_t if_any(const struct totals *t, int64_t result)
{
    return t->values ? result : NULL_VALUE;
}

static void check_aggregates(struct fixture *f)
{
    struct totals all = {0}, *groups = calloc(KEYS_MAX + 1, sizeof *groups);
    rt_check(groups != NULL);
    for (size_t i = 0; i < f->left.count; i++) {
        totals_add(&all, f->left.row[i].c[V]);
        totals_add(&groups[slot_of(f->left.row[i].c[K])], f->left.row[i].c[V]);
    }
    EXPECT(f, all.rows, all.values, if_any(&all, all.sum), if_any(&all, all.min), all.distinct);
    check_query(f, PLAN_OP_AGGREGATE, ANY_ORDER,
                "SELECT count(*), count(v), sum(v), min(v), count(DISTINCT v) FROM @l");

    for (size_t slot = 0; slot <= KEYS_MAX; slot++) {
        const struct totals *t = &groups[slot];
        if (t->rows)
            EXPECT(f, key_of(slot), t->rows, t->values, if_any(t, t->sum), if_any(t, t->min),
                   if_any(t, t->max), t->large);
    }
    check_query(f, PLAN_OP_AGGREGATE, ANY_ORDER,
                "SELECT k, count(*), count(v), sum(v), min(v), max(v),"
                " count(*) FILTER (WHERE v > 50) FROM @l GROUP BY k");

    for (size_t slot = 0; slot <= KEYS_MAX; slot++)
        if (groups[slot].rows)
            EXPECT(f, key_of(slot), 0, groups[slot].distinct);
    EXPECT(f, NULL_VALUE, 1, all.distinct);
    check_query(f, PLAN_OP_AGGREGATE, ANY_ORDER,
                "SELECT k, grouping(k), count(DISTINCT v) FROM @l GROUP BY ROLLUP (k)");
    free(groups);
}

static void aggregates(struct fixture *f)
{
    for_each_input(f, check_aggregates);
}

static void test_aggregation(void **state)
{
    assert_true(run_fixture(aggregates).has_spilled);
}

/* ---- sort and LIMIT ---- */

/* Expects the rows (k, v, id) in the order of `k, v DESC NULLS FIRST, id`. */
static void expect_sorted(struct fixture *f)
{
    for (size_t i = 0; i < f->left.count; i++) {
        const int64_t *c = f->left.row[i].c;
        EXPECT(f, c[K], -c[V], c[ID]);
    }
    rows_sort(&f->expected);
    for (size_t i = 0; i < f->expected.count; i++)
        f->expected.row[i].c[1] *= -1;
}

static void keep_range(struct test_rows *rows, size_t offset, size_t limit)
{
    size_t kept = 0;
    for (size_t i = offset; i < rows->count && kept < limit; i++)
        rows->row[kept++] = rows->row[i];
    rows->count = kept;
}

static void check_sort(struct fixture *f)
{
    expect_sorted(f);
    check_query(f, PLAN_OP_SORT, SAME_ORDER, "SELECT k, v, id FROM @l ORDER BY k, v DESC, id");
}

static void sorts(struct fixture *f)
{
    for_each_input(f, check_sort);
}

static void test_sort(void **state)
{
    assert_true(run_fixture(sorts).has_spilled);
}

static const struct {
    uint32_t offset, limit;
} ranges[] = {{0, 0},
              {0, 1},
              {3, 10},
              {0, BATCH_ROWS},
              {BATCH_ROWS - 1, 2},
              {BATCH_ROWS, BATCH_ROWS + 1},
              {2 * BATCH_ROWS, 5},
              {2 * BATCH_ROWS + 1, 5}};

static void top_n(struct fixture *f)
{
    char query[200];
    generate(f, &f->left, 2 * BATCH_ROWS + 1, 50, 0.1);
    for (size_t i = 1; i < LENGTH(ranges); i++) {
        expect_sorted(f);
        keep_range(&f->expected, ranges[i].offset, ranges[i].limit);
        snprintf(query, sizeof query,
                 "SELECT k, v, id FROM @l ORDER BY k, v DESC, id OFFSET %u LIMIT %u",
                 ranges[i].offset, ranges[i].limit);
        check_query(f, PLAN_OP_SORT, SAME_ORDER, query);
    }
}

static void test_top_n(void **state)
{
    run_fixture(top_n);
}

static void limits(struct fixture *f)
{
    char query[200];
    generate(f, &f->left, 2 * BATCH_ROWS + 1, 50, 0.1);
    for (size_t i = 0; i < LENGTH(ranges); i++) {
        for (size_t row = 0; row < f->left.count; row++)
            rows_add(&f->expected, f->left.row[row]);
        keep_range(&f->expected, ranges[i].offset, ranges[i].limit);
        snprintf(query, sizeof query, "SELECT * FROM @l OFFSET %u LIMIT %u", ranges[i].offset,
                 ranges[i].limit);
        check_query(f, PLAN_OP_LIMIT, SAME_ORDER, query);
    }

    expect_sorted(f);
    size_t end = BATCH_ROWS;
    while (f->expected.row[end].c[0] == f->expected.row[BATCH_ROWS - 1].c[0])
        end++;
    rt_check(end > BATCH_ROWS);
    keep_range(&f->expected, 0, end);
    snprintf(query, sizeof query,
             "SELECT k, v, id FROM @l ORDER BY k FETCH FIRST %d ROWS WITH TIES", BATCH_ROWS);
    check_query(f, PLAN_OP_LIMIT, ANY_ORDER, query);
}

static void test_limit(void **state)
{
    run_fixture(limits);
}

/* ---- DISTINCT and set operations ---- */

/* Keeps the first of each series of rows that are equal in their first column_count columns. */
static void keep_first(struct test_rows *rows, size_t column_count)
{
    size_t kept = 0;
    for (size_t i = 0; i < rows->count; i++)
        if (!kept || memcmp(rows->row[i].c, rows->row[kept - 1].c, column_count * 8) != 0)
            rows->row[kept++] = rows->row[i];
    rows->count = kept;
}

static void check_distinct(struct fixture *f)
{
    for (size_t i = 0; i < f->left.count; i++)
        EXPECT(f, f->left.row[i].c[K], f->left.row[i].c[V]);
    rows_sort(&f->expected);
    keep_first(&f->expected, 2);
    check_query(f, PLAN_OP_DISTINCT, ANY_ORDER, "SELECT DISTINCT k, v FROM @l");

    expect_sorted(f);
    keep_first(&f->expected, 1);
    check_query(f, PLAN_OP_DISTINCT, SAME_ORDER,
                "SELECT DISTINCT ON (k) k, v, id FROM @l ORDER BY k, v DESC, id");
}

static void distincts(struct fixture *f)
{
    for_each_input(f, check_distinct);
}

static void test_distinct(void **state)
{
    assert_true(run_fixture(distincts).has_spilled);
}

enum set_operation { UNION, INTERSECT, INTERSECT_ALL, EXCEPT, EXCEPT_ALL, SET_OPERATION_COUNT };

/* How often a key is in the result, given how often it is in each input. */
static int result_count(enum set_operation operation, int left, int right)
{
    switch (operation) {
    case UNION:
        return left || right;
    case INTERSECT:
        return left && right;
    case INTERSECT_ALL:
        return left < right ? left : right;
    case EXCEPT:
        return left && !right;
    default:
        return left > right ? left - right : 0;
    }
}

static void check_set_operations(struct fixture *f)
{
    static const char *const names[] = {"UNION", "INTERSECT", "INTERSECT ALL", "EXCEPT",
                                        "EXCEPT ALL"};
    int left[KEYS_MAX + 1] = {0}, right[KEYS_MAX + 1] = {0};
    for (size_t i = 0; i < f->left.count; i++)
        left[slot_of(f->left.row[i].c[K])]++;
    for (size_t i = 0; i < f->right.count; i++)
        right[slot_of(f->right.row[i].c[K])]++;
    for (enum set_operation operation = UNION; operation < SET_OPERATION_COUNT; operation++) {
        char query[100];
        for (size_t slot = 0; slot <= KEYS_MAX; slot++)
            for (int i = result_count(operation, left[slot], right[slot]); i > 0; i--)
                EXPECT(f, key_of(slot));
        snprintf(query, sizeof query, "SELECT k FROM @l %s SELECT k FROM @r", names[operation]);
        check_query(f, operation == UNION ? PLAN_OP_DISTINCT : PLAN_OP_SETOP, ANY_ORDER, query);
    }
}

static void for_each_input_pair(struct fixture *f, fixture_body *check)
{
    static const uint32_t sizes[][2] = {
        {0, 65}, {65, 0}, {BATCH_ROWS - 1, BATCH_ROWS + 1}, {2 * BATCH_ROWS + 1, BATCH_ROWS}};
    for (size_t i = 0; i < LENGTH(sizes); i++) {
        generate(f, &f->left, sizes[i][0], 1000, 0.1);
        generate(f, &f->right, sizes[i][1], 1000, 0.1);
        check(f);
    }
}

static void set_operations(struct fixture *f)
{
    for_each_input_pair(f, check_set_operations);
}

static void test_set_operations(void **state)
{
    run_fixture(set_operations);
}

static void check_append(struct fixture *f)
{
    const struct test_rows *inputs[] = {&f->left, &f->right, &f->left};
    for (size_t n = 0; n < 3; n++)
        for (size_t i = 0; i < inputs[n]->count; i++)
            rows_add(&f->expected, inputs[n]->row[i]);
    check_query(f, PLAN_OP_APPEND, SAME_ORDER,
                "SELECT * FROM @l UNION ALL SELECT * FROM @r UNION ALL SELECT * FROM @l");
}

static void appends(struct fixture *f)
{
    for_each_input_pair(f, check_append);
}

static void test_append(void **state)
{
    run_fixture(appends);
}

/* ---- window functions ---- */

/* Expects the results for one partition. Its rows come from expect_sorted. */
static void expect_partition(struct fixture *f, const struct test_row *rows, int64_t count)
{
    struct totals running = {0};
    int64_t rank = 0, dense_rank = 0;
    for (int64_t i = 0; i < count; i++) {
        if (i == running.rows) { /* This row is the first of its peers. */
            rank = i + 1;
            dense_rank++;
            while (running.rows < count && rows[running.rows].c[1] == rows[i].c[1])
                totals_add(&running, rows[running.rows].c[1]);
        }
        struct totals moving = {0};
        for (int64_t j = i < 20 ? 0 : i - 20; j <= i + 2 && j < count; j++)
            totals_add(&moving, rows[j].c[1]);
        EXPECT(f, rows[i].c[2], rank, dense_rank, if_any(&running, running.sum), i + 1,
               i ? rows[i - 1].c[2] : NULL_VALUE, if_any(&moving, moving.max), count);
    }
}

static void check_windows(struct fixture *f)
{
    expect_sorted(f);
    struct test_rows sorted = f->expected;
    f->expected = (struct test_rows){0};
    for (size_t start = 0, end = 0; start < sorted.count; start = end) {
        while (end < sorted.count && sorted.row[end].c[0] == sorted.row[start].c[0])
            end++;
        expect_partition(f, &sorted.row[start], (int64_t)(end - start));
    }
    free(sorted.row);
    check_query(f, PLAN_OP_WINDOW, ANY_ORDER,
                "SELECT id, rank() OVER peers, dense_rank() OVER peers, sum(v) OVER peers,"
                " row_number() OVER single, lag(id) OVER single,"
                " max(v) OVER (single ROWS BETWEEN 20 PRECEDING AND 2 FOLLOWING),"
                " count(*) OVER (PARTITION BY k) FROM @l"
                " WINDOW peers AS (PARTITION BY k ORDER BY v DESC),"
                " single AS (PARTITION BY k ORDER BY v DESC, id)");
}

static void windows(struct fixture *f)
{
    for_each_input(f, check_windows);
    generate(f, &f->left, 2 * BATCH_ROWS + 1, 1, 0); /* One partition spans three batches. */
    check_windows(f);
}

static void test_window(void **state)
{
    run_fixture(windows);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_aggregation), cmocka_unit_test(test_sort),
        cmocka_unit_test(test_top_n),       cmocka_unit_test(test_limit),
        cmocka_unit_test(test_distinct),    cmocka_unit_test(test_set_operations),
        cmocka_unit_test(test_append),      cmocka_unit_test(test_window),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
