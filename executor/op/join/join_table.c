/* join_table.c: builds and probes the in-memory table of a join. */
#include "executor/op/join/join_table.h"

#include <stdlib.h>

#include "base/mem.h"
#include "base/runtime/compute.h"
#include "base/simd/simd.h"
#include "executor/exec_int.h"
#include "executor/parallel_tasks.h"

#define INLINED static inline __attribute__((always_inline))

enum {
    FETCH_AHEAD = 16,
    HASH_MASK = INT32_MAX, /* The bits of a hash that are used. They never equal KEY_NONE. */
    PARTITIONS_MAX = 16,   /* Each partition reads the codes of all rows. */
};

static struct mem_account *account_of(const struct join_table *table)
{
    return table->rows.bytes.account;
}

void join_table_init(struct join_table *table, uint32_t n_cols, const uint32_t *key_cols,
                     const uint32_t *key_types, uint32_t n_keys, struct arena *arena)
{
    *table = (struct join_table){.cols = key_cols};
    table->filters = arena_array(arena, struct key_filter, n_keys + 1);
    key_codec_init(&table->codec, key_types, n_keys, false, arena);
    row_store_init(&table->rows, n_cols, arena->account);
}

void join_table_clear(struct join_table *table)
{
    for (uint32_t k = 0; k < table->codec.n_keys; k++)
        key_filter_done(&table->filters[k], account_of(table));
    for (uint32_t i = 0; table->key_bytes && i < table->worker_count; i++)
        arena_done(&table->key_bytes[i]);
    row_store_clear(&table->rows);
    free(table->heads);
    free(table->buckets);
    free(table->collisions);
    free(table->words);
    free(table->key_bytes);
    free((void *)table->next);
    free((void *)table->marks);
    mem_release(account_of(table), table->charged_bytes);
    *table = (struct join_table){.codec = table->codec,
                                 .cols = table->cols,
                                 .rows = table->rows,
                                 .exec = table->exec,
                                 .filters = table->filters};
}

uint64_t join_table_bytes(const struct join_table *table)
{
    uint64_t bytes = table->charged_bytes;
    for (uint32_t k = 0; k < table->codec.n_keys; k++)
        bytes += table->filters[k].charged_bytes;
    return bytes + row_store_bytes(&table->rows);
}

void join_table_add(struct join_table *table, struct batch *b)
{
    row_store_add(&table->rows, b, NULL);
    if (table->rows.n < BATCH_ROWS || table->codec.n_keys != 1 ||
        !key_filter_suits(table->codec.places->type))
        return;
    const struct stored_column *keys = &table->rows.cols[table->cols[0]];
    if (!keys->has_value)
        return;
    if (!table->bounded_count) {
        table->key_min = INT64_MAX;
        table->key_max = INT64_MIN;
    }
    /* The values of null rows can only widen the bounds. */
    size_t width = phys_width[keys->values.kind];
    simd_integers(width)->extend_bounds(
        (const char *)keys->values.data + table->bounded_count * width,
        table->rows.n - table->bounded_count, &table->key_min, &table->key_max);
    table->bounded_count = table->rows.n;
}

uint64_t join_table_growth(const struct join_table *table)
{
    /* The estimated bytes per row and per key word, which includes the filters. */
    enum { LINK_BYTES = 32, WORD_BYTES = 16 };
    /* Dense keys need an exact filter, and at most a head, a link, a rank and a mark per row. */
    enum { RANKED_BYTES = 13 };
    uint64_t words = ((uint64_t)table->key_max - (uint64_t)table->key_min) / 32 + 1;
    if (words <= 2 * (uint64_t)table->bounded_count)
        return row_store_growth(&table->rows) + words * sizeof(struct key_word) +
               (uint64_t)table->rows.n * RANKED_BYTES;
    uint64_t long_keys = table->codec.n_views ? table->rows.bytes.total_bytes : 0;
    return row_store_growth(&table->rows) + long_keys +
           (uint64_t)table->rows.n * (LINK_BYTES + WORD_BYTES * table->codec.n_words);
}

static void charge(struct join_table *table, size_t bytes)
{
    mem_charge_always(account_of(table), bytes);
    table->charged_bytes += bytes;
}

static void *alloc_charged(struct join_table *table, size_t bytes, uint8_t fill)
{
    charge(table, bytes);
    return alloc_filled(bytes, fill);
}

static void free_charged(struct join_table *table, void *memory, size_t bytes)
{
    free(memory);
    mem_release(account_of(table), bytes);
    table->charged_bytes -= bytes;
}

/* ---- keys ---- */

static uint32_t tags_of(uint32_t hash)
{
    return 1u << (hash >> 26) % 32 | 1u << (hash >> 21) % 32;
}

INLINED bool are_keys_equal(const uint64_t *a, const uint64_t *b, size_t n_words, size_t n_views)
{
    for (size_t w = 2 * n_views; w < n_words; w++)
        if (a[w] != b[w])
            return false;
    for (size_t w = 0; w < 2 * n_views; w += 2)
        if (a[w] != b[w] ||
            (a[w + 1] != b[w + 1] && !view_equal((const void *)(a + w), (const void *)(b + w))))
            return false;
    return true;
}

/* ---- linking ---- */

struct linker {
    struct join_table *table;
    uint32_t *codes; /* For each row, its key's rank or hash, or KEY_NONE if it has a null. */
    uint32_t slot_count, partition_count; /* A slot is a head or a bucket. */
    _Atomic bool has_duplicates;
};

/* The canonical form of most strings points into the stored value. The others must be copied. */
static void keep_computed_strings(const struct join_table *table, const struct batch *b,
                                  uint64_t *words, struct arena *arena)
{
    const struct key_codec *codec = &table->codec;
    for (uint32_t k = 0; k < codec->n_keys; k++) {
        const struct vec *column = &b->cols[table->cols[k]];
        const struct bytes_view *stored = column->kind == PHYS_BYTES ? column->data : NULL;
        for (size_t i = 0; codec->places[k].kind == PHYS_BYTES && i < b->n_rows; i++) {
            struct bytes_view *key = (void *)(words + i * codec->n_words + codec->places[k].word);
            if (key->len <= VIEW_INLINE || (stored && view_data(&stored[i]) == key->ptr))
                continue;
            struct datum value = {.kind = PHYS_BYTES, .u.bytes = *key};
            *key = compute_copy_datum(&value, arena).u.bytes;
        }
    }
}

/* The first pass, for one batch of rows. */
static int compute_codes(void *ctx, uint32_t index, uint32_t worker, struct err *err)
{
    const struct linker *linker = ctx;
    const struct join_table *table = linker->table;
    uint32_t first = index * BATCH_ROWS, *codes = linker->codes + first;
    uint32_t n = table->rows.n - first < BATCH_ROWS ? table->rows.n - first : BATCH_ROWS;
    if (table->ranks) {
        key_filter_rank(table->filters, &table->rows.cols[table->cols[0]].values, first, NULL, n,
                        codes);
        return 0;
    }
    struct batch *b = batch_create(table->rows.n_cols, NULL);
    b->n_rows = n;
    for (uint32_t k = 0; k < table->codec.n_keys; k++) {
        struct vec *v = &b->cols[table->cols[k]];
        *v = table->rows.cols[table->cols[k]].values;
        v->n = n;
        v->data = (char *)v->data + (size_t)first * phys_width[v->kind];
        v->valid = v->valid ? v->valid + first / 64 : NULL;
    }
    struct key_rows keys;
    int rc = key_rows_of(&table->codec, b, table->cols, &keys, err);
    if (!rc) {
        size_t n_words = table->codec.n_words;
        keep_computed_strings(table, b, keys.words, &table->key_bytes[worker]);
        memcpy(table->words + first * n_words, keys.words, n * n_words * sizeof *keys.words);
        for (uint32_t i = 0; i < n; i++)
            codes[i] = keys.null && keys.null[i] ? KEY_NONE : keys.hashes[i] & HASH_MASK;
    }
    batch_destroy(b);
    return rc;
}

/* Makes `row` the first row of its key in the bucket. Returns the previous one, or KEY_NONE. */
INLINED uint32_t put_in_bucket(const struct join_table *table, uint32_t row, uint32_t hash)
{
    struct join_bucket *bucket = &table->buckets[hash & table->bucket_mask];
    size_t n_words = table->codec.n_words;
    bool may_have_key = !(bucket->unused_tags & tags_of(hash));
    for (uint32_t *link = &bucket->first; may_have_key && *link != KEY_NONE;
         link = &table->collisions[*link]) {
        uint32_t other = *link;
        if (!are_keys_equal(table->words + other * n_words, table->words + row * n_words, n_words,
                            table->codec.n_views))
            continue;
        table->collisions[row] = table->collisions[other];
        *link = row;
        return other;
    }
    table->collisions[row] = bucket->first;
    *bucket = (struct join_bucket){row, bucket->unused_tags & ~tags_of(hash)};
    return KEY_NONE;
}

/* Prepends rows to the chains for their keys, from the last to the first, so that the chains end up
 * in insertion order. Returns true if a key had a row already. The table is passed by value so
 * that its fields stay in registers. */
static bool chain_rows(struct join_table table, const uint32_t *codes, const uint32_t *rows,
                       uint32_t n)
{
    bool has_duplicates = false;
    for (uint32_t i = n; i-- > 0;) {
        uint32_t row = rows[i], ahead = codes[rows[i < FETCH_AHEAD ? 0 : i - FETCH_AHEAD]], next;
        if (table.ranks) {
            __builtin_prefetch(&table.heads[ahead], 1);
            next = table.heads[codes[row]];
            table.heads[codes[row]] = row;
        } else {
            __builtin_prefetch(&table.buckets[ahead & table.bucket_mask], 1);
            next = put_in_bucket(&table, row, codes[row]);
        }
        if (table.next)
            atomic_store_explicit(&table.next[row], next, memory_order_relaxed);
        has_duplicates |= next != KEY_NONE;
    }
    return has_duplicates;
}

/* The second pass, for one range of slots. */
static int link_partition(void *ctx, uint32_t index, uint32_t worker, struct err *err)
{
    struct linker *linker = ctx;
    const struct join_table *table = linker->table;
    const uint32_t *codes = linker->codes;
    uint32_t size = linker->slot_count / linker->partition_count + 1, rows[BATCH_ROWS];
    /* The highest bit puts KEY_NONE outside all partitions. */
    uint32_t mask = table->ranks ? UINT32_MAX : table->bucket_mask | ~(uint32_t)HASH_MASK;
    for (uint32_t end = table->rows.n, first; end; end = first) {
        uint32_t n = 0;
        first = (end - 1) / BATCH_ROWS * BATCH_ROWS;
        for (uint32_t row = first; row < end; row++) {
            rows[n] = row;
            n += (codes[row] & mask) - index * size < size;
        }
        if (chain_rows(*table, codes, rows, n))
            atomic_store_explicit(&linker->has_duplicates, true, memory_order_relaxed);
        if (compute_check(1 + (end - first) / 16, err))
            return err->code;
    }
    return 0;
}

/* Allocates the heads or the buckets, and returns their number. */
static uint32_t allocate_slots(struct join_table *table)
{
    size_t n_rows = table->rows.n, count = 1;
    if (table->ranks) {
        table->heads = alloc_charged(table, table->filters->n_keys * sizeof *table->heads, 0xff);
        return table->filters->n_keys;
    }
    while (count < n_rows + n_rows / 2 && count < ROW_STORE_ROWS_MAX)
        count *= 2;
    size_t key_bytes = table->codec.n_words * sizeof *table->words;
    table->buckets = alloc_charged(table, count * sizeof *table->buckets, 0xff);
    table->bucket_mask = (uint32_t)count - 1;
    charge(table, n_rows * (key_bytes + sizeof *table->collisions));
    table->words = mem_alloc(n_rows * key_bytes);
    table->collisions = mem_alloc(n_rows * sizeof *table->collisions);
    table->key_bytes = mem_alloc(table->worker_count * sizeof *table->key_bytes);
    for (uint32_t i = 0; i < table->worker_count; i++)
        arena_init(&table->key_bytes[i], NULL);
    return (uint32_t)count;
}

static int link_rows(struct join_table *table, struct err *err)
{
    uint32_t n_rows = table->rows.n;
    uint32_t workers = table->exec ? parallel_tasks_worker_count(table->exec, n_rows) : 1;
    size_t array_bytes = n_rows * sizeof(uint32_t);
    table->worker_count = workers;
    charge(table, array_bytes);
    struct linker linker = {.table = table,
                            .codes = mem_alloc(array_bytes),
                            .slot_count = allocate_slots(table),
                            .partition_count = workers < PARTITIONS_MAX ? workers : PARTITIONS_MAX};
    if (!table->ranks || table->filters->n_keys < n_rows)
        table->next = alloc_charged(table, array_bytes, 0xff);
    int rc = parallel_tasks_run(table->exec, workers, (n_rows - 1) / BATCH_ROWS + 1, compute_codes,
                                &linker, err);
    for (uint32_t i = 0; table->key_bytes && i < workers; i++)
        charge(table, table->key_bytes[i].total_bytes);
    if (!rc)
        rc = parallel_tasks_run(table->exec, workers, linker.partition_count, link_partition,
                                &linker, err);
    free_charged(table, linker.codes, array_bytes);
    if (table->next && !linker.has_duplicates) {
        free_charged(table, (void *)table->next, array_bytes);
        table->next = NULL;
    }
    return rc;
}

/* Sets the heads of one batch of rows. No other row has the same rank. */
static int place_unique_rows(void *ctx, uint32_t index, uint32_t worker, struct err *err)
{
    const struct join_table *table = ctx;
    uint32_t first = index * BATCH_ROWS, ranks[BATCH_ROWS], *heads = table->heads;
    uint32_t n = table->rows.n - first < BATCH_ROWS ? table->rows.n - first : BATCH_ROWS;
    key_filter_rank(table->filters, &table->rows.cols[table->cols[0]].values, first, NULL, n,
                    ranks);
    for (uint32_t i = 0; i < n; i++)
        heads[ranks[i]] = first + i;
    return 0;
}

/* Links dense keys without nulls and duplicates in one pass, because they need no chains. */
static int link_unique_rows(struct join_table *table, struct err *err)
{
    uint32_t n_rows = table->rows.n;
    table->worker_count = table->exec ? parallel_tasks_worker_count(table->exec, n_rows) : 1;
    charge(table, n_rows * sizeof *table->heads);
    table->heads = mem_alloc(n_rows * sizeof *table->heads);
    return parallel_tasks_run(table->exec, table->worker_count, (n_rows - 1) / BATCH_ROWS + 1,
                              place_unique_rows, table, err);
}

static void link_without_keys(struct join_table *table)
{
    if (table->rows.n < 2)
        return;
    table->next = alloc_charged(table, table->rows.n * sizeof *table->next, 0xff);
    for (uint32_t row = 1; row < table->rows.n; row++) {
        atomic_store_explicit(&table->next[row - 1], row, memory_order_relaxed);
        if (row % 8192 == 0)
            compute_tick(100);
    }
}

/* Returns true if each integer key is greater than the one before, as in a scan by that key. */
static bool are_keys_ascending(const struct vec *keys)
{
    size_t width = phys_width[keys->kind];
    uint8_t is_less[BATCH_ROWS];
    for (size_t row = 1; !keys->valid && row < keys->n; row += BATCH_ROWS) {
        const char *values = (const char *)keys->data + row * width;
        size_t n = keys->n - row < BATCH_ROWS ? keys->n - row : BATCH_ROWS;
        simd_integers(width)->compare(SIMD_LESS, (struct simd_operand){values - width},
                                      (struct simd_operand){values}, n, is_less);
        if (memchr(is_less, 0, n))
            return false;
        compute_tick(10);
    }
    return !keys->valid;
}

int join_table_link(struct join_table *table, bool with_marks, double rows_probed, struct err *err)
{
    if (!table->rows.n)
        return 0;
    for (uint32_t k = 0; k < table->codec.n_keys; k++) {
        const struct vec *keys = &table->rows.cols[table->cols[k]].values;
        table->has_null_key |= keys->valid != NULL; /* A stored column has no needless bitmap. */
        if (key_filter_suits(table->codec.places[k].type))
            key_filter_init(&table->filters[k], keys, rows_probed, account_of(table));
    }
    table->ranks = table->codec.n_keys == 1 && table->filters[0].exact;
    if (with_marks)
        table->marks = alloc_charged(table, table->rows.n, 0);
    if (!table->codec.n_keys)
        link_without_keys(table);
    else if (!table->ranks || table->filters->n_keys < table->rows.n)
        return link_rows(table, err);
    else if (!are_keys_ascending(&table->rows.cols[table->cols[0]].values))
        return link_unique_rows(table, err);
    return compute_check(0, err);
}

/* ---- probing ---- */

/* Advances all keys by one link at a time, so that their cache misses overlap. `open` is room for
 * the numbers of the keys that are still being searched. */
INLINED void probe_buckets(struct join_table table, struct key_rows keys, uint32_t *firsts,
                           uint32_t *open, size_t n_words, size_t n_views)
{
    uint32_t open_count = 0;
    for (uint32_t i = 0; i < keys.n; i++) {
        uint32_t hash = (uint32_t)keys.hashes[i];
        if (i + FETCH_AHEAD < keys.n)
            __builtin_prefetch(&table.buckets[keys.hashes[i + FETCH_AHEAD] & table.bucket_mask]);
        struct join_bucket bucket = table.buckets[hash & table.bucket_mask];
        bool is_absent = (keys.null && keys.null[i]) || bucket.unused_tags & tags_of(hash);
        firsts[i] = bucket.first | -(uint32_t)is_absent;
        open[open_count] = i;
        open_count += !is_absent;
    }
    while (open_count) {
        uint32_t unequal = 0;
        compute_tick(1 + open_count / 8);
        for (uint32_t k = 0; k < open_count; k++) {
            if (k + FETCH_AHEAD < open_count)
                __builtin_prefetch(table.words + firsts[open[k + FETCH_AHEAD]] * n_words);
            uint32_t i = open[unequal] = open[k];
            unequal += !are_keys_equal(table.words + firsts[i] * n_words, keys.words + i * n_words,
                                       n_words, n_views);
        }
        open_count = 0;
        for (uint32_t k = 0; k < unequal; k++) {
            uint32_t i = open[open_count] = open[k];
            firsts[i] = table.collisions[firsts[i]];
            open_count += firsts[i] != KEY_NONE;
        }
    }
}

static int find_by_hash(const struct join_table *table, struct batch *b, const uint32_t *cols,
                        uint32_t *firsts, struct err *err)
{
    struct key_rows keys;
    if (key_rows_of(&table->codec, b, cols, &keys, err))
        return err->code;
    uint32_t *open = arena_alloc(b->arena, keys.n * sizeof *open);
    if (table->codec.n_words == 1)
        probe_buckets(*table, keys, firsts, open, 1, 0);
    else
        probe_buckets(*table, keys, firsts, open, table->codec.n_words, table->codec.n_views);
    return 0;
}

int join_table_find(const struct join_table *table, struct batch *b, const uint32_t *cols,
                    uint32_t *firsts, struct err *err)
{
    uint32_t n = batch_count(b);
    if (!table->rows.n || !table->codec.n_keys) {
        memset(firsts, table->rows.n ? 0 : 0xff, n * sizeof *firsts);
        return 0;
    }
    if (!table->ranks)
        return find_by_hash(table, b, cols, firsts, err);
    vec_flatten(&b->cols[cols[0]], b->sel, b->n_sel, b->arena);
    key_filter_rank(table->filters, &b->cols[cols[0]], 0, b->sel, n, firsts);
    const uint32_t *heads = table->heads;
    for (uint32_t i = 0; heads && i < n; i++) {
        uint32_t absent = (uint32_t)-(firsts[i] == KEY_NONE);
        firsts[i] = heads[firsts[i] & ~absent] | absent;
    }
    return 0;
}

/* Several cores may shorten the same link at once. This is safe because a match flag is never
 * cleared, so whichever link is stored last skips only matched rows. */
uint32_t join_table_next_unmarked(const struct join_table *table, uint32_t row)
{
    uint32_t next = join_table_next(table, row), passed = 0;
    for (; next != KEY_NONE && join_table_is_marked(table, next); passed++) {
        next = join_table_next(table, next);
        if (passed % 1024 == 1023)
            compute_tick(200);
    }
    if (passed)
        atomic_store_explicit(&table->next[row], next, memory_order_relaxed);
    return next;
}
