/* join_alternatives.c: hashes the keys of both sides, and merges the buckets of a left row. */
#include "executor/op/join/join_alternatives.h"

#include "base/hash.h"
#include "base/mem.h"
#include "base/runtime/compute.h"
#include "types/type/array.h"

enum { LEFT, RIGHT };
enum { KEY_COUNT_MAX = 1 << 30 };
/* The most memory for each key, including its share of the index. */
enum { KEY_BYTES = 32 };

/* The entries of a bucket ascend by their row. */
struct alternative_entry {
    uint32_t hash;
    uint32_t row;
};

/* The hashes of row i are at the positions from starts[i] up to starts[i + 1]. */
struct hashed_rows {
    uint32_t row_count;
    uint32_t *starts;
    uint32_t *hashes;
};

struct join_alternatives {
    struct exec *x;
    uint32_t key_count;
    struct plan_join_key keys[PLAN_JOIN_KEYS_MAX];
    struct program programs[PLAN_JOIN_KEYS_MAX];
    struct hashed_rows left;
    uint32_t *positions; /* For each hash in `left`, the next entry of its bucket to examine. */
};

int join_alternatives_open(struct exec *x, struct plan_list keys, struct join_alternatives **out,
                           struct err *err)
{
    const struct plan *plan = &x->plan->plan;
    struct join_alternatives *a = op_alloc(x, sizeof *a);
    a->x = x;
    a->key_count = keys.n;
    for (uint32_t k = 0; k < keys.n; k++) {
        a->keys[k] = *plan_at(plan, plan_list_get(plan, keys, k), struct plan_join_key);
        if (program_open(x, a->keys[k].program, &a->programs[k], err))
            return err->code;
    }
    *out = a;
    return 0;
}

/* ---- hashing ---- */

/* The state while the keys of one batch are hashed. */
struct hasher {
    struct vec values[PLAN_JOIN_KEYS_MAX];
    struct buf bytes;
    uint32_t *hashes;
    uint32_t count;
};

/* Integers of different widths can be equal, so they are hashed by their value. */
static void add_hash(struct hasher *h, const struct plan_join_key *key, const struct datum *value)
{
    if (value->null || (key->form == PLAN_JOIN_KEY_CONDITION && !value->u.b))
        return;

    uint64_t hash;
    if (type_is_integer(key->type_oid)) {
        int64_t number = value->kind == PHYS_INT16   ? value->u.i16
                         : value->kind == PHYS_INT32 ? value->u.i32
                                                     : value->u.i64;
        hash = hash_u64((uint64_t)number, key->alternative);
    } else {
        buf_reset(&h->bytes);
        type_key_append(&h->bytes, key->type_oid, false, false, value);
        hash = hash_bytes(h->bytes.data, h->bytes.len, key->alternative);
        compute_tick(1 + (uint32_t)(h->bytes.len / 256));
    }
    h->hashes[h->count++] = (uint32_t)hash;
}

/* Opens the array of a row. NULL counts as an empty array. */
static int open_array(const struct datum *value, struct array *out, struct err *err)
{
    *out = (struct array){0};
    if (!value->null && !array_open(&value->u.bytes, out))
        return err_set(err, ERR_DATA_CORRUPTED, "an array in a join condition is corrupt");
    return 0;
}

/* Computes the keys of one side, and adds the most hashes that they can give to *count. */
static int compute_keys(struct join_alternatives *a, int side, struct batch *b, struct hasher *h,
                        uint64_t *count, struct err *err)
{
    uint32_t live = batch_count(b), n_ok;
    for (uint32_t k = 0; k < a->key_count; k++) {
        if (a->keys[k].side != side)
            continue;
        if (expr_eval(a->x->env.task, a->programs[k].exec, b, live, &h->values[k], b->arena, &n_ok,
                      err))
            return err->code;
        vec_flatten(&h->values[k], b->sel, b->n_sel, b->arena);

        bool is_array = a->keys[k].form == PLAN_JOIN_KEY_ARRAY;
        *count += is_array ? 0 : live;
        for (uint32_t i = 0; is_array && i < live; i++) {
            struct datum value = vec_datum(&h->values[k], batch_row(b, i));
            struct array array;
            if (open_array(&value, &array, err))
                return err->code;
            *count += array.n;
        }
    }
    return 0;
}

static int hash_row(const struct join_alternatives *a, int side, uint32_t row, struct hasher *h,
                    struct err *err)
{
    uint32_t count_before = h->count;
    for (uint32_t k = 0; k < a->key_count; k++) {
        const struct plan_join_key *key = &a->keys[k];
        if (key->side != side)
            continue;
        struct datum value = vec_datum(&h->values[k], row), element;
        if (key->form != PLAN_JOIN_KEY_ARRAY) {
            add_hash(h, key, &value);
            continue;
        }

        struct array array;
        if (open_array(&value, &array, err))
            return err->code;
        for (uint32_t i = 0; i < array.n && array_next(&array, &element); i++)
            add_hash(h, key, &element);
    }
    return compute_check(1 + (h->count - count_before) / 16, err);
}

/* Hashes the live rows of `b` into `arena`. The `held_count` keys of earlier batches must fit into
 * the index too. Leaves out->starts NULL if they do not. */
static int hash_batch(struct join_alternatives *a, int side, struct batch *b, uint64_t held_count,
                      struct arena *arena, struct hashed_rows *out, struct err *err)
{
    struct hasher *h = arena_new(b->arena, struct hasher);
    uint64_t count = 0;
    *out = (struct hashed_rows){.row_count = b->n_rows};
    if (compute_keys(a, side, b, h, &count, err))
        return err->code;
    if (held_count + count > KEY_COUNT_MAX ||
        !mem_has_room(a->x->env.account, (held_count + count) * KEY_BYTES))
        return 0;

    out->starts = arena_array(arena, uint32_t, b->n_rows + 1);
    out->hashes = h->hashes = arena_alloc(arena, (count + 1) * sizeof *h->hashes);
    h->bytes = compute_buf();
    int rc = 0;
    for (uint32_t row = 0, i = 0, live = batch_count(b); !rc && row < b->n_rows; row++) {
        if (i < live && batch_row(b, i) == row) {
            rc = hash_row(a, side, row, h, err);
            i++;
        }
        out->starts[row + 1] = h->count;
    }
    buf_done(&h->bytes);
    return rc;
}

/* ---- building ---- */

/* Sorts the hashes of all batches into their buckets by counting. The last row is placed first, at
 * the end of its bucket, so that each position ends as the start of its bucket. */
static void fill_index(const struct hashed_rows *batches, uint32_t batch_count, uint32_t key_count,
                       struct arena *arena, struct alternative_index *out)
{
    uint32_t bucket_count = 1;
    while (bucket_count < key_count)
        bucket_count *= 2;
    uint32_t mask = out->bucket_mask = bucket_count - 1;
    uint32_t *starts = out->starts = arena_array(arena, uint32_t, bucket_count + 1);
    out->entries = arena_alloc(arena, ((size_t)key_count + 1) * sizeof *out->entries);

    for (const struct hashed_rows *b = batches; b < batches + batch_count; b++) {
        for (uint32_t i = 0; i < b->starts[b->row_count]; i++) {
            starts[b->hashes[i] & mask]++;
            if (i % 1024 == 0)
                compute_tick(100);
        }
    }
    for (uint32_t bucket = 1; bucket <= bucket_count; bucket++)
        starts[bucket] += starts[bucket - 1];

    for (uint32_t number = batch_count; number-- > 0;) {
        const struct hashed_rows *b = &batches[number];
        for (uint32_t row = b->row_count; row-- > 0;) {
            for (uint32_t i = b->starts[row]; i < b->starts[row + 1]; i++) {
                out->entries[--starts[b->hashes[i] & mask]] =
                    (struct alternative_entry){b->hashes[i], number * BATCH_ROWS + row};
                if (i % 1024 == 0)
                    compute_tick(100);
            }
        }
    }
}

int join_alternatives_build(struct join_alternatives *a, const struct row_store *right,
                            struct arena *arena, struct alternative_index *out, bool *fits,
                            struct err *err)
{
    struct arena scratch;
    arena_init(&scratch, a->x->env.account);
    uint32_t batch_count = (right->n + BATCH_ROWS - 1) / BATCH_ROWS, key_count = 0;
    struct hashed_rows *batches = arena_array(&scratch, struct hashed_rows, batch_count + 1);

    int rc = 0;
    *fits = true;
    for (uint32_t i = 0; *fits && i < batch_count; i++) {
        uint32_t first = i * BATCH_ROWS;
        uint32_t count = right->n - first < BATCH_ROWS ? right->n - first : BATCH_ROWS;
        struct batch *b = row_store_batch(right, first, count, false, scratch.account);
        rc = hash_batch(a, RIGHT, b, key_count, &scratch, &batches[i], err);
        batch_destroy(b);
        *fits = !rc && batches[i].starts;
        key_count += *fits ? batches[i].starts[count] : 0;
    }

    if (*fits)
        fill_index(batches, batch_count, key_count, arena, out);
    arena_done(&scratch);
    return rc;
}

/* ---- searching ---- */

int join_alternatives_read_left(struct join_alternatives *a, struct batch *left, bool *fits,
                                struct err *err)
{
    if (hash_batch(a, LEFT, left, 0, left->arena, &a->left, err))
        return err->code;
    *fits = a->left.starts != NULL;
    if (*fits)
        a->positions = arena_array(left->arena, uint32_t, a->left.starts[left->n_rows] + 1);
    return 0;
}

/* Returns the first row from `row_min` on that has one of the left row's hashes. */
static uint32_t find_candidate(struct join_alternatives *a, const struct alternative_index *index,
                               uint32_t left_row, uint32_t row_min)
{
    uint32_t least = KEY_NONE, steps = 0;
    for (uint32_t i = a->left.starts[left_row]; i < a->left.starts[left_row + 1]; i++) {
        uint32_t hash = a->left.hashes[i], at = a->positions[i];
        uint32_t end = index->starts[(hash & index->bucket_mask) + 1];
        while (at < end && (index->entries[at].hash != hash || index->entries[at].row < row_min))
            at++;
        if (at < end && index->entries[at].row < least)
            least = index->entries[at].row;
        steps += 1 + at - a->positions[i];
        a->positions[i] = at;
    }

    if (steps >= 64)
        compute_tick(steps / 64);
    return least;
}

uint32_t join_alternatives_first(struct join_alternatives *a, const struct alternative_index *index,
                                 uint32_t left_row)
{
    for (uint32_t i = a->left.starts[left_row]; i < a->left.starts[left_row + 1]; i++)
        a->positions[i] = index->starts[a->left.hashes[i] & index->bucket_mask];
    return find_candidate(a, index, left_row, 0);
}

uint32_t join_alternatives_next(struct join_alternatives *a, const struct alternative_index *index,
                                uint32_t left_row, uint32_t right_row)
{
    return find_candidate(a, index, left_row, right_row + 1);
}
