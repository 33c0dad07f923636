/* key_set.c: a hash table of keys that continues in sorted runs with Bloom filters. */
#include "executor/write/key_set.h"

#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/runtime/compute.h"
#include "base/sort.h"
#include "base/varint.h"
#include "executor/sorted_set.h"
#include "types/type/type.h"

enum {
    MERGED_RUNS = 4,
    RUN_KEYS_MIN = 16,      /* Even a forced spill does not write a file for each row. */
    PART_BYTES = 64 * 1024, /* Long keys are claimed in parts of this size. */
    FILTER_KEYS_PER_WORD = 4,
    FILTER_BITS_PER_KEY = 5,
    FILTER_ROOM_SHARE = 8,
};

struct key_run {
    struct key_run *next;
    struct sorted_set *keys;
    uint64_t key_count;
    uint32_t level; /* The number of merges that its oldest keys have been through. */
    uint64_t *filter;
    uint64_t filter_words;
};

static const struct plan_sort_key KEY_ORDER = {.type_oid = TYPE_BYTEA};

void key_set_init(struct key_set *set, struct exec *x)
{
    *set = (struct key_set){.x = x};
    arena_init(&set->arena, x->env.account);
    row_table_init(&set->recent, 1, &set->arena);
}

static void destroy_run(struct key_set *set, struct key_run *run)
{
    sorted_set_destroy(run->keys);
    mem_release(set->x->env.account, run->filter_words * sizeof *run->filter);
    free(run->filter);
    free(run);
}

void key_set_done(struct key_set *set)
{
    if (!set->x)
        return;

    while (set->runs) {
        struct key_run *run = set->runs;
        set->runs = run->next;
        destroy_run(set, run);
    }
    row_table_done(&set->recent);
    arena_done(&set->arena);
    set->x = NULL;
}

static uint64_t hash_key(const struct vec *keys, uint32_t row)
{
    const struct bytes_view *key = (const struct bytes_view *)keys->data + row;
    return hash_text(view_data(key), key->len);
}

/* ---- filters ---- */

/* The low half of a hash chooses a word of the filter, and the high half its bits. */
static uint64_t *filter_word(const struct key_run *run, uint64_t hash)
{
    return &run->filter[(hash & UINT32_MAX) * run->filter_words >> 32];
}

static uint64_t filter_bits(uint64_t hash)
{
    uint64_t bits = 0;
    for (uint32_t i = 0; i < FILTER_BITS_PER_KEY; i++)
        bits |= UINT64_C(1) << (hash >> (32 + 6 * i) & 63);
    return bits;
}

/* A filter that gets less memory than it wants only causes more reads. */
static int build_filter(struct key_set *set, struct key_run *run, struct err *err)
{
    struct mem_account *account = set->x->env.account;
    uint64_t wanted = run->key_count / FILTER_KEYS_PER_WORD;
    uint64_t available = mem_room(account) / FILTER_ROOM_SHARE / sizeof *run->filter;
    run->filter_words = 1 + (wanted < available ? wanted : available);
    mem_charge_always(account, run->filter_words * sizeof *run->filter);
    run->filter = alloc_filled(run->filter_words * sizeof *run->filter, 0);

    for (uint32_t number = 0; number < sorted_set_page_count(run->keys); number++) {
        struct batch *page = NULL;
        if (compute_check(16, err) || sorted_set_read_page(run->keys, number, &page, err))
            return err->code;

        for (uint32_t i = 0; i < page->n_rows; i++) {
            uint64_t hash = hash_key(page->cols, i);
            *filter_word(run, hash) |= filter_bits(hash);
        }
        batch_destroy(page);
    }
    return 0;
}

/* ---- writing runs ---- */

static uint64_t count_bytes(const struct key_set *set)
{
    return set->recent.charged_bytes + set->arena.total_bytes;
}

static int compare_keys(const void *a, const void *b, void *ctx)
{
    return compute_over(1) ? 0 : sort_key_compare(&KEY_ORDER, a, b);
}

/* Sorts the keys where they are, which leaves the hash table unusable. A copy might not fit,
 * because the statement is short of memory and the caller holds a batch of rows. */
static int write_recent(struct key_set *set, struct spill *file, struct err *err)
{
    struct row_table *recent = &set->recent;
    sort_stable(recent->keys, recent->n, sizeof *recent->keys, compare_keys, NULL, compute_over);

    uint32_t block_rows = runs_block_rows(set->x, recent->n, count_bytes(set));
    for (uint32_t first = 0; first < recent->n; first += block_rows) {
        if (compute_check(block_rows / 8, err))
            return err->code;

        struct batch *rows = batch_for(set->x, 1);
        rows->n_rows = recent->n - first < block_rows ? recent->n - first : block_rows;
        struct bytes_view *views = arena_array(rows->arena, struct bytes_view, rows->n_rows);
        for (uint32_t i = 0; i < rows->n_rows; i++)
            views[i] = recent->keys[first + i].u.bytes;
        rows->cols[0] = key_set_vector(views, rows->n_rows);

        int rc = spill_put(file, rows, err);
        batch_destroy(rows);
        if (rc)
            return rc;
    }
    return 0;
}

/* Empties the hash table into the run. */
static int move_recent(struct key_set *set, struct key_run *run, struct err *err)
{
    struct spill *file = spill_create(set->x);
    if (write_recent(set, file, err)) {
        spill_destroy(file);
        return err->code;
    }
    run->key_count += set->recent.n;

    row_table_done(&set->recent);
    arena_reset(&set->arena);
    row_table_init(&set->recent, 1, &set->arena);
    return sorted_set_add_run(run->keys, file, err);
}

static bool completes_level(const struct key_run *run)
{
    uint32_t count = 1;
    for (const struct key_run *older = run->next; older && older->level == run->level;
         older = older->next)
        count++;
    return count == MERGED_RUNS;
}

/* Lets the unfinished run take over the older ones of its level, and of each level that it then
 * completes. */
static int absorb_older(struct key_set *set, struct key_run *run, struct err *err)
{
    for (; completes_level(run); run->level++) {
        while (run->next && run->next->level == run->level) {
            struct key_run *older = run->next;
            run->next = older->next;
            run->key_count += older->key_count;

            int rc = sorted_set_absorb(run->keys, older->keys, err);
            destroy_run(set, older);
            if (rc)
                return rc;
        }
    }
    return 0;
}

static int write_run(struct key_set *set, struct err *err)
{
    struct key_run *run = mem_zalloc(1, sizeof *run);
    run->keys = sorted_set_create(set->x, (struct sort_keys){&KEY_ORDER, 1});
    run->next = set->runs;
    set->runs = run;

    uint64_t spilled_bytes = 0;
    if (move_recent(set, run, err) || absorb_older(set, run, err) ||
        sorted_set_finish(run->keys, &spilled_bytes, err))
        return err->code;
    return build_filter(set, run, err);
}

static bool is_full(const struct key_set *set, uint32_t added_count)
{
    const struct row_table *recent = &set->recent;
    uint64_t growth_bytes = recent->n + added_count > recent->cap ? recent->charged_bytes : 0;
    return recent->n >= RUN_KEYS_MIN && spill_wanted(set->x, count_bytes(set), growth_bytes);
}

/* ---- lookups ---- */

static int claim_in_runs(struct key_set *set, const struct vec *keys, uint32_t count, bool *live,
                         struct err *err)
{
    struct batch *rows = batch_for(set->x, 1);
    uint16_t *candidates = arena_array(rows->arena, uint16_t, count);
    bool *is_found = arena_array(rows->arena, bool, count);
    rows->cols[0] = *keys;
    rows->n_rows = count;
    rows->sel = candidates;

    uint64_t *hashes = arena_array(rows->arena, uint64_t, count);
    for (uint32_t i = 0; i < count; i++)
        hashes[i] = live[i] ? hash_key(keys, i) : 0;

    int rc = 0;
    for (const struct key_run *run = set->runs; run && !rc; run = run->next) {
        rows->n_sel = 0;
        for (uint32_t i = 0; i < count; i++)
            if (live[i] && !(filter_bits(hashes[i]) & ~*filter_word(run, hashes[i])))
                candidates[rows->n_sel++] = (uint16_t)i;

        rc = sorted_set_find(run->keys, rows, is_found, err);
        for (uint32_t k = 0; k < rows->n_sel; k++)
            live[candidates[k]] = !is_found[candidates[k]];
    }
    batch_destroy(rows);
    return rc;
}

static int claim_part(struct key_set *set, const struct vec *keys, bool *live, bool add,
                      struct err *err)
{
    if ((add && is_full(set, keys->n) && write_run(set, err)) ||
        (set->runs && claim_in_runs(set, keys, keys->n, live, err)))
        return err->code;

    for (uint32_t i = 0; i < keys->n; i++) {
        bool is_added = false;
        if (live[i] &&
            row_table_find(&set->recent, keys, i, hash_key(keys, i), add, &is_added) != UINT32_MAX)
            live[i] = is_added;
    }
    return 0;
}

/* Returns a key as it is stored: a varint with the scope and a bit for null, and then its bytes. */
static struct bytes_view encode_key(uint64_t scope, const struct vec *keys, uint32_t row,
                                    struct arena *arena)
{
    bool is_null = vec_is_null(keys, row);
    const struct bytes_view *key = (const struct bytes_view *)keys->data + row;
    uint32_t length = is_null ? 0 : key->len;

    uint8_t *bytes = arena_alloc(arena, VARINT_BYTES_MAX + (size_t)length);
    size_t prefix_bytes = (size_t)(varint_put(bytes, scope << 1 | is_null) - bytes);
    if (length)
        memcpy(bytes + prefix_bytes, view_data(key), length);
    return view_of(bytes, (uint32_t)prefix_bytes + length);
}

int key_set_claim(struct key_set *set, uint64_t scope, const struct vec *keys, uint32_t count,
                  bool *live, bool add, struct err *err)
{
    if (bug_if(count > BATCH_ROWS || (count && keys->kind != PHYS_BYTES), err))
        return err->code;

    int rc = 0;
    for (uint32_t first = 0, end = 0; first < count && !rc; first = end) {
        struct arena scratch;
        arena_init(&scratch, set->x->env.account);
        struct bytes_view *views = arena_array(&scratch, struct bytes_view, count - first);
        for (uint64_t bytes = 0; end < count && bytes < PART_BYTES; end++) {
            if (live[end])
                views[end - first] = encode_key(scope, keys, end, &scratch);
            bytes += views[end - first].len;
        }

        struct vec part = key_set_vector(views, end - first);
        rc = claim_part(set, &part, live + first, add, err);
        arena_done(&scratch);
    }
    return rc;
}
