/* statistics_keyed.c: scans a table for the rows that have given key values, for the planner's
 * estimates. */
#include "server/sql/plan/statistics_keyed.h"

#include <stdlib.h>

#include "planner/catalog/physical.h"

enum { COLUMNS_MAX = 32 };

struct place {
    struct datum key;
    uint32_t at; /* The key's index in stat_keys.keys. */
};

struct search {
    struct task *task;
    struct arena *arena;
    struct stat_keyed *out; /* The result. Its first column is the key column. */
    uint32_t n;
    struct place sorted[STAT_COMMON_MAX];
};

static int compare_places(const void *a, const void *b)
{
    return datum_compare(&((const struct place *)a)->key, &((const struct place *)b)->key);
}

static void keep_value(struct search *s, struct stat_keyed_column *c, uint32_t at, struct datum d)
{
    bool is_long = !d.null && d.kind == PHYS_BYTES && d.u.bytes.len > STAT_WIDTH_MAX;
    if (is_long || (c->known >> at & 1))
        return;
    c->values[at] = d.null ? d : datum_copy(&d, s->arena);
    c->known |= (uint64_t)1 << at;
}

/* Finds the rows of a batch that have one of the keys and saves their values. The other columns are
 * decoded only for those rows. */
static int take_batch(void *ctx, struct batch *b, struct err *err)
{
    struct search *s = ctx;
    uint16_t rows[STAT_COMMON_MAX];
    uint32_t places[STAT_COMMON_MAX], n = 0, live = batch_count(b);
    vec_flatten(b->cols, b->sel, b->n_sel, b->arena);
    for (uint32_t i = 0; i < live && n < STAT_COMMON_MAX; i++) {
        struct place row = {vec_datum(b->cols, batch_row(b, i))};
        const struct place *found =
            row.key.null || row.key.kind != s->sorted->key.kind
                ? NULL
                : bsearch(&row, s->sorted, s->n, sizeof row, compare_places);
        if (!found)
            continue;
        rows[n] = (uint16_t)batch_row(b, i);
        places[n++] = found->at;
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
    out->columns[out->n_columns++] =
        (struct stat_keyed_column){.attnum = c->attnum,
                                   .type = c->type_oid,
                                   .values = arena_array(s->arena, struct datum, s->n)};
}

int statistics_read_keyed(struct task *task, struct session *s, const struct stat_keys *keys,
                          struct arena *arena, struct stat_keyed *out, struct err *err)
{
    const struct cat_relation *r = keys->table->relation;
    struct search search = {.task = task, .arena = arena, .out = out, .n = keys->n};
    uint32_t ids[COLUMNS_MAX];
    for (uint32_t i = 0; i < keys->n; i++)
        search.sorted[i] = (struct place){keys->keys[i], i};
    qsort(search.sorted, keys->n, sizeof *search.sorted, compare_places);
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
