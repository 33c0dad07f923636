/* test_joins.c: hash joins and nested loop joins of every type, compared with two nested loops. */
#include "tests/unit/executor/operator_fixture.h"

enum join { INNER, LEFT, RIGHT, FULL, SEMI, ANTI };

/* This condition is always true, but it makes the planner expect few rows. It then builds the hash
 * table of a semi join or an anti join from the left input. */
#define FEW_ROWS "l.id BETWEEN 0 AND 99999 AND "

/* The join condition goes between the two parts of the query. */
static const struct {
    enum join join;
    const char *before, *after;
} join_queries[] = {
    {INNER, "SELECT l.id, l.k, r.id, r.k FROM @l JOIN @r ON ", ""},
    {LEFT, "SELECT l.id, l.k, r.id, r.k FROM @l LEFT JOIN @r ON ", ""},
    {RIGHT, "SELECT l.id, l.k, r.id, r.k FROM @l RIGHT JOIN @r ON ", ""},
    {FULL, "SELECT l.id, l.k, r.id, r.k FROM @l FULL JOIN @r ON ", ""},
    {SEMI, "SELECT l.id, l.k FROM @l WHERE EXISTS (SELECT FROM @r WHERE ", ")"},
    {ANTI, "SELECT l.id, l.k FROM @l WHERE NOT EXISTS (SELECT FROM @r WHERE ", ")"},
    {SEMI, "SELECT l.id, l.k FROM @l WHERE " FEW_ROWS "EXISTS (SELECT FROM @r WHERE ", ")"},
    {ANTI, "SELECT l.id, l.k FROM @l WHERE " FEW_ROWS "NOT EXISTS (SELECT FROM @r WHERE ", ")"},
};

struct condition {
    const char *sql;
    bool (*holds)(const int64_t *l, const int64_t *r);
};

static bool keys_match(const int64_t *l, const int64_t *r)
{
    return l[K] == r[K] && l[K] != NULL_VALUE;
}

static bool keys_and_values_match(const int64_t *l, const int64_t *r)
{
    return keys_match(l, r) && l[V] == r[V] && l[V] != NULL_VALUE;
}

static bool keys_match_and_value_is_less(const int64_t *l, const int64_t *r)
{
    return keys_match(l, r) && l[V] < r[V] && r[V] != NULL_VALUE;
}

static bool values_have_sum(const int64_t *l, const int64_t *r)
{
    return l[V] != NULL_VALUE && r[V] != NULL_VALUE && l[V] + r[V] < 30;
}

static const struct condition one_key = {"l.k = r.k", keys_match};
static const struct condition two_keys = {"l.k = r.k AND l.v = r.v", keys_and_values_match};
static const struct condition residual = {"l.k = r.k AND l.v < r.v", keys_match_and_value_is_less};
static const struct condition no_key = {"l.v + r.v < 30", values_have_sum};

/* Returns the pairs of row numbers for which the condition holds. */
static struct test_rows matching_pairs(const struct fixture *f, const struct condition *condition)
{
    struct test_rows pairs = {0};
    for (uint32_t i = 0; i < f->left.count; i++)
        for (uint32_t j = 0; j < f->right.count; j++)
            if (condition->holds(f->left.row[i].c, f->right.row[j].c))
                rows_add(&pairs, (struct test_row){{i, j}});
    return pairs;
}

static void expect_join(struct fixture *f, enum join join, const struct test_rows *pairs)
{
    bool left_has_match[2 * BATCH_ROWS + 1] = {0}, right_has_match[2 * BATCH_ROWS + 1] = {0};
    for (size_t p = 0; p < pairs->count; p++) {
        int64_t i = pairs->row[p].c[0], j = pairs->row[p].c[1];
        left_has_match[i] = right_has_match[j] = true;
        if (join != SEMI && join != ANTI)
            EXPECT(f, i, f->left.row[i].c[K], j, f->right.row[j].c[K]);
    }
    for (uint32_t i = 0; i < f->left.count; i++) {
        if (join == (left_has_match[i] ? SEMI : ANTI))
            EXPECT(f, i, f->left.row[i].c[K]);
        if (!left_has_match[i] && (join == LEFT || join == FULL))
            EXPECT(f, i, f->left.row[i].c[K], NULL_VALUE, NULL_VALUE);
    }
    for (uint32_t j = 0; j < f->right.count; j++)
        if (!right_has_match[j] && (join == RIGHT || join == FULL))
            EXPECT(f, NULL_VALUE, NULL_VALUE, j, f->right.row[j].c[K]);
}

static void check_joins(struct fixture *f, enum plan_op_kind kind,
                        const struct condition *condition)
{
    struct test_rows pairs = matching_pairs(f, condition);
    for (size_t i = 0; i < LENGTH(join_queries); i++) {
        enum join join = join_queries[i].join;
        char query[200];
        if (join == FULL && kind == PLAN_OP_NESTED_JOIN)
            continue; /* As in PostgreSQL, a FULL JOIN needs an equality. */
        snprintf(query, sizeof query, "%s%s%s", join_queries[i].before, condition->sql,
                 join_queries[i].after);
        expect_join(f, join, &pairs);
        check_query(f, kind, ANY_ORDER, query);
    }
    free(pairs.row);
}

static void hash_join_sizes(struct fixture *f)
{
    static const uint32_t sizes[][2] = {{0, 65},
                                        {65, 0},
                                        {BATCH_ROWS - 1, BATCH_ROWS + 1},
                                        {BATCH_ROWS, BATCH_ROWS},
                                        {2 * BATCH_ROWS + 1, 65},
                                        {65, 2 * BATCH_ROWS + 1}};
    for (size_t i = 0; i < LENGTH(sizes); i++) {
        generate(f, &f->left, sizes[i][0], 1500, 0.1);
        generate(f, &f->right, sizes[i][1], 1500, 0.1);
        check_joins(f, PLAN_OP_HASH_JOIN, &one_key);
    }
}

static void test_hash_join(void **state)
{
    struct fixture f = run_fixture(hash_join_sizes);
    assert_true(f.has_spilled);
    assert_int_equal(f.join_types, 1 << PLAN_JOIN_INNER | 1 << PLAN_JOIN_LEFT |
                                       1 << PLAN_JOIN_FULL | 1 << PLAN_JOIN_SEMI |
                                       1 << PLAN_JOIN_ANTI | 1 << PLAN_JOIN_RIGHT_SEMI |
                                       1 << PLAN_JOIN_RIGHT_ANTI);
}

static void hash_join_conditions(struct fixture *f)
{
    generate(f, &f->left, BATCH_ROWS + 1, 40, 0.1);
    generate(f, &f->right, BATCH_ROWS + 1, 40, 0.1);
    check_joins(f, PLAN_OP_HASH_JOIN, &two_keys);
    generate(f, &f->left, BATCH_ROWS + 1, 1000, 0.1);
    generate(f, &f->right, BATCH_ROWS + 1, 1000, 0.1);
    check_joins(f, PLAN_OP_HASH_JOIN, &residual);
}

static void test_hash_join_with_two_keys_or_a_residual(void **state)
{
    assert_true(run_fixture(hash_join_conditions).has_spilled);
}

/* The matches of one row fill more than a batch, and partitioning cannot split them. */
static void hash_join_one_key(struct fixture *f)
{
    generate(f, &f->left, 3, 1, 0);
    generate(f, &f->right, BATCH_ROWS + 1, 1, 0);
    check_joins(f, PLAN_OP_HASH_JOIN, &one_key);
    generate(f, &f->left, 65, 1, 1);
    generate(f, &f->right, BATCH_ROWS + 1, 1, 1);
    check_joins(f, PLAN_OP_HASH_JOIN, &one_key);
}

static void test_hash_join_with_equal_or_null_keys(void **state)
{
    run_fixture(hash_join_one_key);
}

/* NOT IN is true for every row if the list is empty, and for no row if the list has a NULL. */
static void not_in(struct fixture *f)
{
    static const struct {
        uint32_t count;
        double null_share;
    } lists[] = {{0, 0}, {BATCH_ROWS + 1, 0}, {BATCH_ROWS + 1, 0.002}};
    generate(f, &f->left, BATCH_ROWS + 1, 3000, 0.1);
    for (size_t n = 0; n < LENGTH(lists); n++) {
        generate(f, &f->right, lists[n].count, 3000, lists[n].null_share);
        for (uint32_t i = 0; i < f->left.count; i++) {
            int64_t k = f->left.row[i].c[K];
            bool differs = true;
            for (size_t j = 0; j < f->right.count && differs; j++) {
                int64_t other = f->right.row[j].c[K];
                differs = k != other && k != NULL_VALUE && other != NULL_VALUE;
            }
            if (differs)
                EXPECT(f, i);
        }
        check_query(f, PLAN_OP_HASH_JOIN, ANY_ORDER,
                    "SELECT id FROM @l WHERE k NOT IN (SELECT k FROM @r)");
    }
}

static void test_null_aware_anti_join(void **state)
{
    run_fixture(not_in);
}

static void nested_loop_sizes(struct fixture *f)
{
    static const uint32_t sizes[][2] = {
        {0, 5}, {5, 0}, {1, 1}, {BATCH_ROWS + 1, 9}, {9, BATCH_ROWS}, {9, BATCH_ROWS + 1}};
    for (size_t i = 0; i < LENGTH(sizes); i++) {
        generate(f, &f->left, sizes[i][0], 100, 0.1);
        generate(f, &f->right, sizes[i][1], 100, 0.1);
        check_joins(f, PLAN_OP_NESTED_JOIN, &no_key);
    }
}

static void test_nested_loop_join(void **state)
{
    assert_int_equal(run_fixture(nested_loop_sizes).join_types,
                     1 << PLAN_JOIN_INNER | 1 << PLAN_JOIN_LEFT | 1 << PLAN_JOIN_SEMI |
                         1 << PLAN_JOIN_ANTI);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_hash_join),
        cmocka_unit_test(test_hash_join_with_two_keys_or_a_residual),
        cmocka_unit_test(test_hash_join_with_equal_or_null_keys),
        cmocka_unit_test(test_null_aware_anti_join),
        cmocka_unit_test(test_nested_loop_join),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
