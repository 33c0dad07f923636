/* stat_frequent.c: counts keys in a hash table, and selects the most common ones. */
#include "planner/stat/stat_frequent.h"

#include "base/sort.h"
#include "planner/stat/key_numbers.h"
#include "planner/stat/stat_keyed.h"

/* A key becomes a candidate for the list when it is seen for the CANDIDATE_ROWS-th time. Keys that
 * first appear after KEYS_MAX others are not counted. */
enum { CANDIDATE_ROWS = 3, KEYS_MAX = 1 << 17, KEY_BYTES_MAX = 64 };

struct key_count {
    uint32_t rows;
    uint16_t last_batch, batches; /* The batches that had the key. */
};

struct candidate {
    struct candidate *next;
    const struct key_count *count;
    struct datum key;
};

struct stat_frequent {
    struct arena *scratch;
    struct key_numbers numbers;
    struct key_count *counts;
    struct candidate *candidates;
    uint32_t candidate_count;
    uint16_t batch;
    uint64_t table_rows, rows, nulls;
};

struct stat_frequent *stat_frequent_create(uint64_t rows, struct arena *scratch)
{
    struct stat_frequent *f = arena_new(scratch, struct stat_frequent);
    uint32_t count_max = rows < KEYS_MAX - BATCH_ROWS ? (uint32_t)rows + BATCH_ROWS : KEYS_MAX;
    *f = (struct stat_frequent){.scratch = scratch, .table_rows = rows};
    key_numbers_init(&f->numbers, count_max, scratch);
    f->counts = arena_alloc(scratch, count_max * sizeof *f->counts);
    return f;
}

static void add_candidate(struct stat_frequent *f, const struct key_count *count, struct datum key)
{
    if (key.kind == PHYS_BYTES && key.u.bytes.len > KEY_BYTES_MAX)
        return;
    struct candidate *c = arena_alloc(f->scratch, sizeof *c);
    *c = (struct candidate){f->candidates, count, datum_copy(&key, f->scratch)};
    f->candidates = c;
    f->candidate_count++;
}

void stat_frequent_add(struct stat_frequent *f, struct batch *b)
{
    uint32_t live = batch_count(b);
    struct vec *v = b->cols;
    vec_flatten(v, b->sel, b->n_sel, b->arena);
    f->rows += live;
    f->batch++;
    for (uint32_t i = 0; i < live; i++) {
        uint32_t row = batch_row(b, i), before = f->numbers.count;
        if (vec_is_null(v, row)) {
            f->nulls++;
            continue;
        }
        int32_t number = key_numbers_add(&f->numbers, key_code_at(v->kind, v->data, row));
        if (number < 0)
            continue;
        struct key_count *count = &f->counts[number];
        if (f->numbers.count > before)
            *count = (struct key_count){.last_batch = f->batch, .batches = 1};
        count->batches += count->last_batch != f->batch;
        count->last_batch = f->batch;
        if (++count->rows == CANDIDATE_ROWS)
            add_candidate(f, count, vec_datum(v, row));
    }
}

struct ranked {
    uint32_t rows;
    const struct datum *key;
};

static int compare_ranked(const void *a, const void *b, void *ctx)
{
    const struct ranked *x = a, *y = b;
    return x->rows != y->rows ? (x->rows > y->rows ? -1 : 1) : datum_compare(x->key, y->key);
}

/* Returns the smallest count, up to a limit, that at most STAT_FREQUENT_MAX candidates reach. */
static uint32_t find_least_rows(const struct stat_frequent *f)
{
    enum { ROWS_MAX = 1024 };
    uint32_t *keys_with = arena_array(f->scratch, uint32_t, ROWS_MAX + 1), least = ROWS_MAX;
    for (const struct candidate *c = f->candidates; c; c = c->next)
        keys_with[c->count->rows < ROWS_MAX ? c->count->rows : ROWS_MAX]++;
    for (uint32_t n = keys_with[least]; least > 0 && n + keys_with[least - 1] <= STAT_FREQUENT_MAX;)
        n += keys_with[--least];
    return least;
}

void stat_frequent_finish(const struct stat_frequent *f, struct arena *arena,
                          struct stat_column *out)
{
    enum { BATCHES_LEAST = 3 };
    if (!f->rows)
        return;
    bool is_whole = (double)f->rows >= 0.8 * (double)f->table_rows;
    struct ranked *ranked = arena_alloc(f->scratch, (f->candidate_count + 1) * sizeof *ranked);
    uint32_t n = 0, least = find_least_rows(f);
    /* In a part of a table, a key that only neighbors share says nothing about the other parts. */
    for (const struct candidate *c = f->candidates; c; c = c->next)
        if (c->count->rows >= least && (is_whole || c->count->batches >= BATCHES_LEAST))
            ranked[n++] = (struct ranked){c->count->rows, &c->key};
    sort_stable(ranked, n, sizeof *ranked, compare_ranked, NULL, NULL);
    out->null_frac = (double)f->nulls / (double)f->rows;
    out->distinct = is_whole && f->numbers.count < f->numbers.count_max ? f->numbers.count : 0;
    out->n_common = n < STAT_FREQUENT_MAX ? n : STAT_FREQUENT_MAX;
    out->common = arena_array(arena, struct datum, out->n_common + 1);
    out->common_frac = arena_array(arena, float, out->n_common + 1);
    for (uint32_t i = 0; i < out->n_common; i++) {
        out->common[i] = datum_copy(ranked[i].key, arena);
        out->common_frac[i] = (float)ranked[i].rows / (float)f->rows;
    }
}
