/* operator_fixture.h: runs an operator on random input and compares its rows with expected ones.
 *
 * A test generates input, computes the expected rows in plain C, and gives a query that consists of
 * little more than the operator. The input is part of the query, so no storage is involved. In the
 * query, @l and @r stand for the two inputs, whose columns are id, k and v.
 *
 * Each query runs in every variant of the table below, and must contain the named operator in each.
 * Where k is text, it spells the same number and sorts in the same order, so the expected rows are
 * the same. Every execution must also return all of its memory and remove its temporary files.
 */
#ifndef CAIRN_TESTS_UNIT_EXECUTOR_OPERATOR_FIXTURE_H
#define CAIRN_TESTS_UNIT_EXECUTOR_OPERATOR_FIXTURE_H

#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "base/buf.h"
#include "base/config/optimization.h"
#include "base/prng.h"
#include "executor/exec_int.h"
#include "executor/spill.h"
#include "parser/parser.h"
#include "tests/support/kv_local.h"
#include "tests/support/rt_test.h"

#define LENGTH(array) (sizeof(array) / sizeof *(array))
/* NULL is the largest value, so it sorts last as in SQL. */
#define NULL_VALUE INT64_MAX

enum { ID, K, V, COLUMNS_MAX = 8 };

/* Columns that a row does not have are 0. */
struct test_row {
    int64_t c[COLUMNS_MAX];
};

struct test_rows {
    struct test_row *row;
    size_t count;
};

struct variant {
    const char *name;
    bool has_text_keys;
    bool spills;
    uint32_t rows_max; /* The demand of each call of exec_next. */
    const char *optimizations;
};

static const struct variant variants[] = {
    {"integer keys", false, false, BATCH_ROWS, ""},
    {"text keys, small batches, low thresholds", true, false, 7,
     "first_batch_rows=1, insertion_sort_rows=1, aggregate_by_group_rows=1,"
     "hash_join_prefetch_rows=1, window_slide_rows=1, right_semi_join_rows=0"},
    {"text keys, little memory", true, true, BATCH_ROWS,
     "operator_memory_bytes=32768, spill_buffer_bytes=0, right_semi_join_rows=0"},
};

/* Input sizes around the boundaries of a batch. */
static const uint32_t input_sizes[] = {
    0, 1, 65, BATCH_ROWS - 1, BATCH_ROWS, BATCH_ROWS + 1, 2 * BATCH_ROWS + 1};

struct fixture {
    struct task *task;
    struct kv *kv;
    struct catalog *catalog;
    struct spill_space spill;
    struct prng prng;
    struct test_rows left, right;
    struct test_rows expected; /* check_query empties it. */
    uint32_t failures;
    /* The operator under test sets these in any execution. */
    uint32_t join_types; /* It has a bit for each join type that ran. */
    bool has_spilled;
};

typedef void fixture_body(struct fixture *f);

enum row_order { ANY_ORDER, SAME_ORDER };

static void rows_add(struct test_rows *rows, struct test_row row)
{
    if ((rows->count & (rows->count - 1)) == 0) {
        struct test_row *grown = realloc(rows->row, (2 * rows->count + 1) * sizeof row);
        rt_check(grown != NULL);
        rows->row = grown;
    }
    rows->row[rows->count++] = row;
}

#define EXPECT(f, ...) rows_add(&(f)->expected, (struct test_row){{__VA_ARGS__}})

static int compare_rows(const void *left, const void *right)
{
    const struct test_row *a = left, *b = right;
    for (int i = 0; i < COLUMNS_MAX; i++)
        if (a->c[i] != b->c[i])
            return a->c[i] < b->c[i] ? -1 : 1;
    return 0;
}

static void rows_sort(struct test_rows *rows)
{
    if (rows->count)
        qsort(rows->row, rows->count, sizeof *rows->row, compare_rows);
}

/* Replaces the rows with random ones. The id is the row's position, k is below key_count, and v is
 * below 100. Each k and each v is NULL with the given probability. */
static void generate(struct fixture *f, struct test_rows *rows, uint32_t count, uint32_t key_count,
                     double null_share)
{
    rows->count = 0;
    for (uint32_t i = 0; i < count; i++) {
        struct test_row row = {{i}};
        row.c[K] = (int64_t)prng_below(&f->prng, key_count);
        row.c[V] = (int64_t)prng_below(&f->prng, 100);
        for (int c = K; c <= V; c++)
            if (prng_chance(&f->prng, null_share))
                row.c[c] = NULL_VALUE;
        rows_add(rows, row);
    }
}

static void put_input(struct buf *sql, const struct test_rows *rows, char name, bool has_text_keys)
{
    for (int c = ID; c <= V; c++) {
        bool is_text = c == K && has_text_keys;
        buf_put_text(sql, c == ID ? "unnest('{" : ", '{");
        for (size_t i = 0; i < rows->count; i++) {
            int64_t value = rows->row[i].c[c];
            buf_put_text(sql, i ? "," : "");
            if (value == NULL_VALUE)
                buf_put_text(sql, "NULL");
            else /* Every other text is too long to be stored within its view. */
                buf_printf(sql, "%05" PRId64 "%s", value, is_text && value % 2 ? "_long_text" : "");
        }
        buf_put_text(sql, is_text ? "}'::text[]" : "}'::int4[]");
    }
    buf_printf(sql, ") AS %c(id, k, v)", name);
}

static void plan_query(struct fixture *f, const char *query, const struct variant *variant,
                       struct arena *arena, struct plan *plan)
{
    struct buf sql;
    buf_init(&sql);
    for (const char *p = query; *p; p++) {
        if (*p != '@')
            buf_put_u8(&sql, (uint8_t)*p);
        else if (*++p == 'l')
            put_input(&sql, &f->left, 'l', variant->has_text_keys);
        else
            put_input(&sql, &f->right, 'r', variant->has_text_keys);
    }
    const char *text = arena_printf(arena, "%s", buf_text(&sql));
    buf_done(&sql);
    struct catalog_view view = {.catalog = f->catalog, .db_oid = 5, .role_oid = 10};
    struct planner_options options = {.view = &view,
                                      .env = &type_env_default,
                                      .text = text,
                                      .text_len = strlen(text),
                                      .unnest = true};
    struct parse_result parsed;
    struct err err = {0};
    rt_ok(parse_sql(text, options.text_len, arena, NULL, &parsed, &err), &err);
    rt_ok(plan_statement(parsed.statements[0].node, &options, arena, plan, &err), &err);
}

static int64_t number_of(struct datum value)
{
    if (value.null)
        return NULL_VALUE;
    if (value.kind != PHYS_BYTES) {
        rt_check(value.kind == PHYS_INT32 || value.kind == PHYS_INT64);
        return value.kind == PHYS_INT32 ? value.u.i32 : value.u.i64;
    }
    char text[32] = {0}, *rest = NULL;
    rt_check(value.u.bytes.len < sizeof text);
    memcpy(text, view_data(&value.u.bytes), value.u.bytes.len);
    int64_t number = strtoll(text, &rest, 10);
    rt_check(strcmp(rest, number % 2 ? "_long_text" : "") == 0);
    return number;
}

static void fetch_all(struct exec *x, uint32_t rows_max, struct test_rows *rows)
{
    for (;;) {
        struct batch *b = NULL;
        struct err err = {0};
        rt_ok(exec_next(x, rows_max, &b, &err), &err);
        if (!b)
            return;
        rt_check(batch_count(b) <= rows_max && b->n_cols <= COLUMNS_MAX);
        for (uint32_t i = 0; i < batch_count(b); i++) {
            struct test_row row = {{0}};
            for (uint32_t c = 0; c < b->n_cols; c++)
                row.c[c] = number_of(vec_datum(&b->cols[c], batch_row(b, i)));
            rows_add(rows, row);
        }
        batch_destroy(b);
    }
}

/* Records what the operators of this kind did. Returns whether the execution has one. */
static bool note_operators(struct fixture *f, const struct exec *x, enum plan_op_kind kind)
{
    bool found = false;
    for (uint32_t i = 0; i < x->n_ops; i++) {
        const struct op *op = x->ops[i];
        if (!op || op->plan->kind != kind)
            continue;
        found = true;
        f->has_spilled |= op->actual.spilled_bytes > 0;
        if (kind == PLAN_OP_HASH_JOIN)
            f->join_types |= 1U << ((const struct plan_hash_join *)op->plan)->join_type;
        if (kind == PLAN_OP_NESTED_JOIN)
            f->join_types |= 1U << ((const struct plan_nested_join *)op->plan)->join_type;
    }
    return found;
}

/* Appends the query's result to `rows`. Returns whether the plan has an operator of this kind. */
static bool run_query(struct fixture *f, const char *query, const struct variant *variant,
                      enum plan_op_kind kind, struct test_rows *rows)
{
    struct arena arena;
    struct plan plan;
    struct err err = {0};
    struct exec_plan *loaded = NULL;
    struct exec *x = NULL;
    struct kv_read read;
    struct mem_account account = {0};
    rt_ok(optimization_configure(variant->optimizations, &err), &err);
    arena_init(&arena, NULL);
    plan_query(f, query, variant, &arena, &plan);
    rt_ok(exec_plan_load(&plan, &loaded, &err), &err);
    struct exec_env env = {
        .task = f->task,
        .kv = f->kv,
        .txn = kv_txn_begin(f->kv, &(struct kv_txn_options){.isolation = KV_READ_COMMITTED}),
        .read = &read,
        .account = &account,
        .spill = variant->spills ? &f->spill : NULL};
    rt_ok(kv_stmt_begin(f->task, env.txn, NULL, 0, NULL, &read, &err), &err);
    rt_ok(exec_open(loaded, &env, &x, &err), &err);
    fetch_all(x, variant->rows_max, rows);
    bool has_operator = note_operators(f, x, kind);
    exec_close(x);
    exec_plan_unref(loaded);
    kv_abort(f->task, env.txn);
    arena_done(&arena);
    rt_check(account.used_bytes == 0);
    return has_operator;
}

static void print_row(const char *label, const struct test_rows *rows, size_t index)
{
    fprintf(stderr, "  %s %zu rows; row %zu is", label, rows->count, index);
    for (int c = 0; index < rows->count && c < COLUMNS_MAX; c++)
        if (rows->row[index].c[c] == NULL_VALUE)
            fprintf(stderr, " NULL");
        else
            fprintf(stderr, " %" PRId64, rows->row[index].c[c]);
    fprintf(stderr, index < rows->count ? "\n" : " missing\n");
}

/* Counts and prints a failure for each variant in which the query does not give f->expected. */
static void check_query(struct fixture *f, enum plan_op_kind kind, enum row_order order,
                        const char *query)
{
    if (order == ANY_ORDER)
        rows_sort(&f->expected);
    for (const struct variant *variant = variants; variant < variants + LENGTH(variants);
         variant++) {
        struct test_rows got = {0};
        bool has_operator = run_query(f, query, variant, kind, &got);
        if (order == ANY_ORDER)
            rows_sort(&got);
        size_t same = 0;
        while (same < got.count && same < f->expected.count &&
               compare_rows(&got.row[same], &f->expected.row[same]) == 0)
            same++;
        if (!has_operator || same < got.count || same < f->expected.count) {
            f->failures++;
            fprintf(stderr, "%s\n  %s on %zu and %zu rows with %s\n", query,
                    has_operator ? "gave a wrong result" : "was planned without the operator",
                    f->left.count, f->right.count, variant->name);
            print_row("expected", &f->expected, same);
            print_row("got", &got, same);
        }
        free(got.row);
    }
    f->expected.count = 0;
}

struct fixture_run {
    fixture_body *body;
    struct fixture fixture;
};

static void run_in_fiber(struct task *task, void *arg)
{
    struct fixture_run *run = arg;
    struct fixture *f = &run->fixture;
    struct err err = {0};
    *f = (struct fixture){.task = task, .kv = kv_local_create(), .catalog = catalog_create(1)};
    prng_init(&f->prng, 1);
    rt_ok(spill_space_open(task, &f->spill, "temp", &err), &err);
    run->body(f);

    struct fs_entry *files = NULL;
    enum fs_result result;
    size_t file_count = 0;
    rt_ok(fs_list(task, "temp", &result, &files, &file_count, &err), &err);
    rt_check(file_count == 0);
    free(files);
    free(f->left.row);
    free(f->right.row);
    free(f->expected.row);
    catalog_unref(f->catalog);
    kv_local_destroy(f->kv);
}

/* Runs the body and asserts that none of its checks failed. In the returned fixture, only
 * join_types and has_spilled may be used. */
static struct fixture run_fixture(fixture_body *body)
{
    struct fixture_run run = {.body = body};
    rt_test_run(run_in_fiber, &run);
    assert_int_equal(run.fixture.failures, 0);
    return run.fixture;
}

#endif
