/* statistics_keyed.c: scans a table for the rows that have given key values, and samples a
 * column for its most common keys, for the planner's estimates. */
#include "server/query/plan/statistics_keyed.h"

#include "base/mem.h"
#include "planner/catalog/physical.h"
#include "planner/stat/key_numbers.h"
#include "planner/stat/stat_frequent.h"

/* Once the kept values have VALUES_BYTES_MAX, only those without separate storage are added. */
enum { COLUMNS_MAX = 32, VALUES_BYTES_MAX = 2 << 20 };

struct search {
    struct task *task;
    struct arena *arena;
    struct stat_keyed *out; /* The result. Its first column is the key column. */
    struct key_numbers numbers;
    uint32_t n;
    uint32_t *places; /* The index in stat_keys.keys for each number. */
    uint64_t value_bytes;
};

static void keep_value(struct search *s, struct stat_keyed_column *c, uint32_t at, struct datum d)
{
    uint32_t len = !d.null && d.kind == PHYS_BYTES ? d.u.bytes.len : 0;
    if (len > (s->value_bytes < VALUES_BYTES_MAX ? STAT_WIDTH_MAX : VIEW_INLINE) || c->known[at])
        return;
    c->values[at] = d.null ? d : datum_copy(&d, s->arena);
    c->known[at] = true;
    s->value_bytes += len;
}

/* Finds the rows of a batch that have one of the keys and saves their values. The other columns are
 * decoded only for those rows. */
static int take_batch(void *ctx, struct batch *b, struct err *err)
{
    struct search *s = ctx;
    uint32_t n = 0, live = batch_count(b);
    uint16_t *rows = arena_alloc(b->arena, (live + 1) * sizeof *rows);
    uint32_t *places = arena_alloc(b->arena, (live + 1) * sizeof *places);
    vec_flatten(b->cols, b->sel, b->n_sel, b->arena);
    for (uint32_t i = 0; i < live; i++) {
        uint32_t row = batch_row(b, i);
        int32_t number =
            vec_is_null(b->cols, row)
                ? -1
                : key_numbers_find(&s->numbers, key_code_at(b->cols->kind, b->cols->data, row));
        if (number < 0)
            continue;
        rows[n] = (uint16_t)row;
        places[n++] = s->places[number];
    }
    for (uint32_t c = 0; n && c < s->out->n_columns; c++) {
        vec_flatten(&b->cols[c], rows, n, b->arena);
        for (uint32_t i = 0; i < n; i++)
            keep_value(s, &s->out->columns[c], places[i], vec_datum(&b->cols[c], rows[i]));
    }
    batch_destroy(b);
    task_tick(s->task, live);
    return task_check(s->task, err);
}

static void add_column(const struct cat_relation *r, const struct cat_column *c, struct search *s,
                       uint32_t *ids)
{
    struct stat_keyed *out = s->out;
    if (c->dropped || !phys_column(r, NULL, c->attnum, &ids[out->n_columns]))
        return;
    struct stat_keyed_column *added = &out->columns[out->n_columns++];
    *added = (struct stat_keyed_column){.attnum = c->attnum,
                                        .type = c->type_oid,
                                        .known = arena_array(s->arena, bool, s->n),
                                        .values = arena_array(s->arena, struct datum, s->n)};
    struct datum null = datum_null(type_storage(c->type_oid, -1).kind);
    for (uint32_t i = 0; i < s->n; i++)
        added->values[i] = null;
}

int statistics_read_keyed(struct task *task, struct session *s, const struct stat_keys *keys,
                          struct arena *arena, struct stat_keyed *out, struct err *err)
{
    const struct cat_relation *r = keys->table->relation;
    struct search search = {.task = task, .arena = arena, .out = out, .n = keys->n};
    uint32_t ids[COLUMNS_MAX];
    key_numbers_init(&search.numbers, keys->n, arena);
    search.places = arena_array(arena, uint32_t, keys->n);
    for (uint32_t i = 0; i < keys->n; i++)
        search.places[key_numbers_add(&search.numbers, key_code(&keys->keys[i]))] = i;
    *out =
        (struct stat_keyed){.columns = arena_array(arena, struct stat_keyed_column, COLUMNS_MAX)};
    add_column(r, cat_column_at(r, keys->attnum), &search, ids);
    if (!out->n_columns)
        return 0;
    for (uint32_t i = 0; i < r->n_columns && out->n_columns < COLUMNS_MAX; i++)
        if (r->columns[i].attnum != keys->attnum)
            add_column(r, &r->columns[i], &search, ids);
    /* Request a sample so large that it includes every row, however unevenly the rows are spread
     * over the sampled parts. */
    return kv_sample(task, s->node->kv, r->schema, ids, (uint16_t)out->n_columns,
                     64 * STAT_KEYED_ROWS_MAX, take_batch, &search, err);
}

struct counting {
    struct task *task;
    struct stat_frequent *counts;
    struct mem_account *account;
};

static int count_batch(void *ctx, struct batch *b, struct err *err)
{
    struct counting *c = ctx;
    uint32_t live = batch_count(b);
    stat_frequent_add(c->counts, b);
    batch_destroy(b);
    task_tick(c->task, live);
    return mem_check(c->account, err) ? err->code : task_check(c->task, err);
}

int statistics_read_frequent(struct task *task, struct session *s, const struct cat_object *table,
                             int32_t attnum, struct arena *arena, struct stat_column *out,
                             struct err *err)
{
    const struct cat_relation *r = table->relation;
    uint64_t rows, bytes;
    uint32_t id;
    *out = (struct stat_column){.attnum = attnum, .type = cat_column_at(r, attnum)->type_oid};
    if (!phys_column(r, NULL, attnum, &id))
        return 0;
    kv_size_est(s->node->kv, r->schema, &rows, &bytes);
    struct arena scratch;
    arena_init(&scratch, &s->account);
    struct counting counting = {task, stat_frequent_create(rows, &scratch), &s->account};
    /* A table that is not much larger than the sample is read whole, however uneven its parts. */
    uint32_t sample_rows =
        STAT_FREQUENT_SAMPLE_ROWS * (rows <= 3 * STAT_FREQUENT_SAMPLE_ROWS / 2 ? 64 : 1);
    int rc =
        kv_sample(task, s->node->kv, r->schema, &id, 1, sample_rows, count_batch, &counting, err);
    if (!rc)
        stat_frequent_finish(counting.counts, arena, out);
    arena_done(&scratch);
    return rc;
}
