/* test_estimate.c: the planner over tables of known rows: estimated against real counts, the shape
 * of the plans it chooses, and that planner and executor compute the same features.
 *
 * Plans are compared with tests/golden/planner/explain.txt: a statement, its EXPLAIN (COSTS OFF)
 * lines, "==". EXPLAIN_PRINT=1 prints the file as it would be now.
 */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/prng.h"
#include "parser/parser.h"
#include "planner/catalog/physical.h"
#include "planner/plan/plan_op.h"
#include "planner/planner.h"

enum { ITEMS = 100000, KINDS = 1000, TINY = 10, SAMPLE = 3000, ITEM = 20000, KIND = 20010 };
enum { HUGE_ROWS = 50000000, HUGE_OID = 20030 };

/* item(id, kind, price, day, note) with an index on kind; kind(id, name); tiny(id, kind);
 * huge(id, kind). */
struct item {
    int32_t kind, day;
    int64_t price;
    char note[12]; /* "" = null */
};

struct world {
    struct arena arena;
    struct catalog *catalog;
    struct catalog_view view;
    uint32_t search_path[1];
    struct item *items;
    struct stat_table stats[2];
};

struct column {
    const char *name;
    uint32_t type;
};

static void add_index(struct cat_relation *r, struct arena *a, uint32_t oid, const char *name,
                      int32_t attnum, bool primary)
{
    struct cat_index *x = &r->indexes[r->n_indexes++];
    *x = (struct cat_index){.oid = oid,
                            .name = name,
                            .storage = primary ? r->storage : oid,
                            .primary = primary,
                            .unique = primary,
                            .valid = true,
                            .n_keys = 1,
                            .keys = arena_array(a, struct cat_key_part, 1)};
    x->keys[0] = (struct cat_key_part){
        .attnum = attnum, .type_oid = r->columns[attnum - 1].type_oid, .typmod = -1};
}

static void create_table(struct world *w, uint32_t oid, const char *name,
                         const struct column *columns, uint32_t n, int32_t indexed)
{
    struct cat_object *obj = cat_object_create(CLASS_RELATION, oid, 5, name);
    struct arena *a = obj->arena;
    struct cat_relation *r = obj->relation = arena_new(a, struct cat_relation);
    obj->namespace_oid = OID_PUBLIC;
    obj->owner = w->view.role_oid; /* Only a role that may read a column gets all its estimates. */
    r->kind = 'r';
    r->storage = oid;
    r->n_columns = n;
    r->columns = arena_array(a, struct cat_column, n);
    for (uint32_t i = 0; i < n; i++)
        r->columns[i] = (struct cat_column){.attnum = (int32_t)i + 1,
                                            .name = columns[i].name,
                                            .type_oid = columns[i].type,
                                            .typmod = -1,
                                            .not_null = i == 0};
    r->indexes = arena_array(a, struct cat_index, 2);
    add_index(r, a, oid + 1, arena_printf(a, "%s_pkey", name), 1, true);
    if (indexed)
        add_index(r, a, oid + 2, arena_printf(a, "%s_kind", name), indexed, false);
    r->schema = phys_schema(r, NULL, oid, oid, 1, 1, a);
    r->indexes[0].schema = r->schema;
    if (indexed)
        r->indexes[1].schema = phys_schema(r, &r->indexes[1], oid + 2, oid, 1, 1, a);
    struct catalog_change change = {oid, obj};
    struct catalog *next = catalog_apply(w->catalog, &change, 1, catalog_version(w->catalog) + 1);
    catalog_unref(w->catalog);
    cat_object_unref(obj);
    w->catalog = w->view.catalog = next;
}

/* ---- rows and their statistics ---- */

static struct datum value_of(const struct item *item, int32_t id, int32_t attnum)
{
    switch (attnum) {
    case 1:
        return (struct datum){.kind = PHYS_INT32, .dec_scale = -1, .u.i32 = id};
    case 2:
        return (struct datum){.kind = PHYS_INT32, .dec_scale = -1, .u.i32 = item->kind};
    case 3:
        return datum_i64(item->price);
    case 4:
        return (struct datum){.kind = PHYS_INT32, .dec_scale = -1, .u.i32 = item->day};
    default:
        if (!item->note[0])
            return datum_null(PHYS_BYTES);
        return datum_bytes(item->note, (uint32_t)strlen(item->note));
    }
}

static void make_rows(struct world *w)
{
    static const uint32_t types[] = {TYPE_INT4, TYPE_INT4, TYPE_INT8, TYPE_DATE, TYPE_TEXT};
    struct prng p;
    prng_init(&p, 11);
    w->items = arena_array(&w->arena, struct item, ITEMS);
    for (int i = 0; i < ITEMS; i++) {
        struct item *it = &w->items[i];
        it->kind = (int32_t)exp((double)prng_below(&p, 1000000) / 1e6 * log(KINDS));
        it->day = (int32_t)prng_below(&p, 3650);
        it->price = (int64_t)(prng_below(&p, 1000) * prng_below(&p, 1000));
        if (prng_below(&p, 5))
            snprintf(it->note, sizeof it->note, "%c%c note", 'a' + (int)prng_below(&p, 26),
                     'a' + (int)prng_below(&p, 26));
    }
    struct stat_table *t = &w->stats[0];
    *t = (struct stat_table){
        .rows = ITEMS, .n_columns = 5, .columns = arena_array(&w->arena, struct stat_column, 5)};
    for (int32_t c = 0; c < 5; c++) {
        struct stat_sample s = {.attnum = c + 1,
                                .type = types[c],
                                .n = SAMPLE,
                                .values = arena_array(&w->arena, struct datum, SAMPLE)};
        for (int i = 0; i < SAMPLE; i++) {
            uint32_t id = (uint32_t)prng_below(&p, ITEMS);
            s.values[i] = value_of(&w->items[id], (int32_t)id, c + 1);
        }
        stat_build(&s, ITEMS, &w->arena, &t->columns[c]);
    }
}

static void size_est(void *ctx, const struct kv_schema *schema, uint64_t *rows, uint64_t *bytes)
{
    *rows = schema->home == ITEM ? ITEMS : schema->home == KIND ? KINDS : TINY;
    *rows = schema->home == HUGE_OID ? HUGE_ROWS : *rows;
    *bytes = *rows * 40;
}

static const struct stat_table *stats(void *ctx, const struct cat_object *table)
{
    return table->oid == ITEM ? &((struct world *)ctx)->stats[0] : NULL;
}

static int set_up(void **state)
{
    static struct world w;
    static const struct column item[] = {{"id", TYPE_INT4},
                                         {"kind", TYPE_INT4},
                                         {"price", TYPE_INT8},
                                         {"day", TYPE_DATE},
                                         {"note", TYPE_TEXT}};
    static const struct column kind[] = {{"id", TYPE_INT4}, {"name", TYPE_TEXT}};
    static const struct column tiny[] = {{"id", TYPE_INT4}, {"kind", TYPE_INT4}};
    arena_init(&w.arena, NULL);
    w.catalog = catalog_create(1);
    w.search_path[0] = OID_PUBLIC;
    w.view = (struct catalog_view){.catalog = w.catalog,
                                   .db_oid = 5,
                                   .role_oid = 10,
                                   .n_search_path = 1,
                                   .search_path = w.search_path};
    create_table(&w, ITEM, "item", item, 5, 2);
    create_table(&w, KIND, "kind", kind, 2, 0);
    create_table(&w, 20020, "tiny", tiny, 2, 0);
    create_table(&w, HUGE_OID, "huge", tiny, 2, 0);
    make_rows(&w);
    *state = &w;
    return 0;
}

static int tear_down(void **state)
{
    struct world *w = *state;
    catalog_unref(w->catalog);
    arena_done(&w->arena);
    return 0;
}

static void make_plan(struct world *w, const char *text, bool remote, struct arena *arena,
                      struct plan *out)
{
    struct parse_result parsed;
    struct err err;
    struct planner_options po = {.view = &w->view,
                                 .env = &type_env_default,
                                 .text = text,
                                 .text_len = strlen(text),
                                 .explain = true,
                                 .unnest = true,
                                 .remote = remote,
                                 .size_est = size_est,
                                 .stats = stats,
                                 .ctx = w};
    err_clear(&err);
    int rc = parse_sql(text, strlen(text), arena, NULL, &parsed, &err);
    if (!rc)
        rc = plan_statement(parsed.statements[0].node, &po, arena, out, &err);
    if (rc)
        fail_msg("%s: %s", text, err.message);
}

static const struct plan_op *root_of(const struct plan *plan)
{
    return plan_at(
        plan,
        plan_at(plan, plan_list_get(plan, plan_head(plan)->fragments, 0), struct plan_fragment)
            ->root,
        struct plan_op);
}

/* ---- rows ---- */

static bool is_kind_1(const struct item *i)
{
    return i->kind == 1;
}
static bool is_kind_77(const struct item *i)
{
    return i->kind == 77;
}
static bool is_low_kind(const struct item *i)
{
    return i->kind < 5;
}
static bool is_one_of(const struct item *i)
{
    return i->kind == 2 || i->kind == 5 || i->kind == 9;
}
static bool is_cheap(const struct item *i)
{
    return i->price <= 1000;
}
static bool is_in_year(const struct item *i)
{
    return i->day >= 1096 && i->day < 1461;
}
static bool has_no_note(const struct item *i)
{
    return !i->note[0];
}
static bool is_like(const struct item *i)
{
    return i->note[0] == 'c';
}
static bool is_other_kind(const struct item *i)
{
    return i->kind != 1;
}
static bool is_either(const struct item *i)
{
    return i->kind == 1 || i->price > 500000;
}
static bool is_both(const struct item *i)
{
    return is_low_kind(i) && is_in_year(i);
}

static void test_rows_against_counts(void **state)
{
    static const struct {
        const char *where;
        bool (*passes)(const struct item *i);
    } cases[] = {
        {"kind = 1", is_kind_1},
        {"kind = 77", is_kind_77},
        {"kind < 5", is_low_kind},
        {"5 > kind", is_low_kind},
        {"kind in (2, 5, 9)", is_one_of},
        {"price <= 1000", is_cheap},
        {"day >= date '2003-01-01' and day < date '2003-01-01' + interval '1 year'", is_in_year},
        {"note is null", has_no_note},
        {"note like 'c%'", is_like},
        {"kind <> 1", is_other_kind},
        {"kind = 1 or price > 500000", is_either},
        {"kind < 5 and day between date '2003-01-01' and date '2003-12-31'", is_both},
    };
    struct world *w = *state;
    for (size_t c = 0; c < sizeof cases / sizeof *cases; c++) {
        struct arena arena;
        struct plan plan;
        char text[300];
        double truth = 0;
        arena_init(&arena, NULL);
        snprintf(text, sizeof text, "select id from item where %s", cases[c].where);
        make_plan(w, text, false, &arena, &plan);
        for (int i = 0; i < ITEMS; i++)
            truth += cases[c].passes(&w->items[i]);
        double got = (double)root_of(&plan)->rows_est;
        if (fabs(got - truth) > 0.4 * truth + 0.002 * ITEMS)
            fail_msg("%s: %.0f rows, estimated %.0f", cases[c].where, truth, got);
        arena_done(&arena);
    }
}

static void test_join_and_group_rows(void **state)
{
    static const struct {
        const char *text;
        double least, most;
    } cases[] = {
        {"select 1 from item i join kind k on i.kind = k.id", 70000, 130000},
        {"select 1 from item i join kind k on i.kind = k.id where k.id = 7", 50, 20000},
        {"select 1 from item a join item b on a.id = b.id", 90000, 110000},
        {"select 1 from kind k left join tiny t on t.kind = k.id", 1000, 1010},
        {"select 1 from kind k where exists (select 1 from tiny t where t.kind = k.id)", 5, 15},
        {"select kind, count(*) from item group by kind", 300, 1500},
        {"select distinct kind from item", 300, 1500},
        {"select id, count(*) from item group by id", 90000, 100000},
        {"select 1 from item where id = 5", 1, 1},
        {"select 1 from item where note like 'cx%'", 10, 300},
        {"select 1 from item where left(note, 1) in ('a', 'b', 'c', 'd')", 8000, 17000},
        {"select 1 from item order by price limit 7", 7, 7},
    };
    for (size_t c = 0; c < sizeof cases / sizeof *cases; c++) {
        struct arena arena;
        struct plan plan;
        arena_init(&arena, NULL);
        make_plan(*state, cases[c].text, false, &arena, &plan);
        double got = (double)root_of(&plan)->rows_est;
        if (got < cases[c].least || got > cases[c].most)
            fail_msg("%s: estimated %.0f", cases[c].text, got);
        arena_done(&arena);
    }
}

/* ---- features ---- */

/* Counters are whole numbers: so must the estimates be, to be met exactly. */
static void round_estimates(const struct cost_shape *s)
{
    for (uint32_t i = 0; i < s->n_order; i++) {
        struct plan_op *op = (struct plan_op *)s->nodes[s->order[i]].op;
        op->rows_est = roundf(op->rows_est);
        op->work.scanned = roundf(op->work.scanned);
        op->work.sifted = roundf(op->work.sifted);
        op->work.asked = roundf(op->work.asked);
    }
}

/* The executor's counters when everything went as planned. */
static void count_as_planned(const struct cost_shape *s, const struct cost_rows *rows,
                             struct plan_actual *actual)
{
    for (uint32_t i = 0; i < s->n_order; i++) {
        const struct cost_rows *r = &rows[s->order[i]];
        actual[s->order[i]] = (struct plan_actual){.executed = true,
                                                   .rows = (uint64_t)r->out,
                                                   .scanned = (uint64_t)r->scanned,
                                                   .key_filtered = (uint64_t)r->sifted,
                                                   .asked = (uint64_t)r->asked,
                                                   .loops = (uint64_t)r->loops};
    }
}

static void test_planner_and_executor_agree(void **state)
{
    static const char *const texts[] = {
        "select kind, sum(price) from item where day < date '2004-01-01' group by kind order by 2",
        "select * from item i join kind k on i.kind = k.id where price > 10 order by i.id",
        "select * from tiny t join item i on i.id = t.kind",
        "select id, (select count(*) from kind) from tiny",
        "with c as materialized (select kind from item) select count(*) from c, tiny",
    };
    for (size_t t = 0; t < 2 * sizeof texts / sizeof *texts; t++) {
        struct arena arena;
        struct plan plan;
        struct cost_shape s;
        arena_init(&arena, NULL);
        make_plan(*state, texts[t / 2], t & 1, &arena, &plan);
        cost_shape_init(&plan, &arena, &s);
        round_estimates(&s);
        struct cost_rows *planned = arena_array(&arena, struct cost_rows, s.n_ops),
                         *counted = arena_array(&arena, struct cost_rows, s.n_ops);
        struct plan_actual *actual = arena_array(&arena, struct plan_actual, s.n_ops);
        cost_rows_planned(&s, planned);
        count_as_planned(&s, planned, actual);
        cost_rows_actual(&s, actual, counted);
        for (uint32_t p = 0; p < s.n_pipelines; p++) {
            float a[COST_FEATURE_COUNT], b[COST_FEATURE_COUNT];
            cost_features(&s, p, planned, a);
            cost_features(&s, p, counted, b);
            assert_memory_equal(a, b, sizeof a);
            for (int f = 0; f < COST_FEATURE_COUNT; f++)
                assert_true(isfinite(a[f]) && a[f] >= 0);
        }
        arena_done(&arena);
    }
}

/* Every piece of work belongs to one pipeline. */
static void test_pipelines_add_up(void **state)
{
    struct arena arena;
    struct plan plan;
    struct cost_shape s;
    arena_init(&arena, NULL);
    make_plan(*state, "select kind, count(*) from item group by kind", false, &arena, &plan);
    cost_shape_init(&plan, &arena, &s);
    struct cost_rows *rows = arena_array(&arena, struct cost_rows, s.n_ops);
    cost_rows_planned(&s, rows);
    double sum = 0, total = (double)root_of(&plan)->cost_est;
    for (uint32_t p = 0; p < s.n_pipelines; p++) {
        struct cost_time t;
        cost_pipeline(&s, p, rows, &t);
        sum += cost_sum(&t);
    }
    assert_true(fabs(sum - total) < 0.001 * total);
    arena_done(&arena);
}

/* ---- shapes ---- */

static char *read_file(const char *path)
{
    struct buf b = {0};
    char block[4096];
    size_t got;
    FILE *f = fopen(path, "r");
    while (f && (got = fread(block, 1, sizeof block, f)) > 0)
        buf_put(&b, block, got);
    if (f)
        fclose(f);
    buf_put_u8(&b, 0);
    return (char *)b.data;
}

static void test_chosen_plans(void **state)
{
    char *file = read_file("tests/golden/planner/explain.txt");
    bool print = getenv("EXPLAIN_PRINT") != NULL;
    int n = 0, failed = 0;
    for (char *p = file, *end; (end = strstr(p, "==\n")) != NULL; p = end + 3, n++) {
        struct arena arena;
        struct plan plan;
        struct buf out = {0};
        char *lines = strstr(p, ";\n");
        assert_true(lines && lines < end);
        *lines = 0;
        lines += 2;
        arena_init(&arena, NULL);
        make_plan(*state, p, false, &arena, &plan);
        struct explain_options plain = {0};
        struct explain_summary none = {0};
        plan_explain(&plan, NULL, &plain, &none, &out);
        if (print) {
            printf("%s;\n%s==\n", p, buf_text(&out));
        } else if (out.len != (size_t)(end - lines) || memcmp(out.data, lines, out.len)) {
            failed++;
            fprintf(stderr, "%s;\nexpected:\n%.*sgot:\n%s", p, (int)(end - lines), lines,
                    buf_text(&out));
        }
        buf_done(&out);
        arena_done(&arena);
    }
    free(file);
    assert_true(n > 0);
    assert_int_equal(failed, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_rows_against_counts), cmocka_unit_test(test_join_and_group_rows),
        cmocka_unit_test(test_planner_and_executor_agree), cmocka_unit_test(test_pipelines_add_up),
        cmocka_unit_test(test_chosen_plans)};
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
