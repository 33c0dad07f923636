/* index_delete_batch.c: deletes the index entries of many rows in key order. */
#include "executor/write/index_delete_batch.h"

#include "base/runtime/compute.h"
#include "executor/rows/key_sort.h"
#include "executor/spill.h"
#include "executor/write/index_ops.h"

enum { REMOVALS_BYTES_MAX = 64 << 20 };

void index_delete_batch_done(struct removals *r)
{
    if (r->keys)
        arena_done(&r->arena);
    r->keys = NULL;
    r->n_batches = 0;
}

/* Returns true if deletions from this index can be buffered. That requires an index that is ordered
 * and valid, so that a row has at most one entry and the entry at the row's key belongs
 * to that row. */
static bool can_buffer(const struct target_index *x)
{
    return x->ops->has_row_keys && !x->plan->partial;
}

int index_delete_batch_add(struct removals *r, struct target *t, struct batch *old, struct err *err)
{
    if (t->n_indexes == 1)
        return 0;
    if (!r->keys) {
        arena_init(&r->arena, t->x->env.account);
        r->keys = arena_array(&r->arena, struct bytes_view *,
                              (size_t)t->n_indexes * INDEX_DELETE_BATCHES_MAX);
        r->n_rows = arena_array(&r->arena, uint32_t, INDEX_DELETE_BATCHES_MAX);
    }
    int rc = 0;
    for (uint32_t index = 1; index < t->n_indexes && !rc; index++) {
        if (!can_buffer(&t->indexes[index])) {
            rc = target_delete_entries(t, index, old, NULL, err);
            continue;
        }
        struct bytes_view *keys = arena_array(&r->arena, struct bytes_view, old->n_rows + 1);
        r->keys[index * INDEX_DELETE_BATCHES_MAX + r->n_batches] = keys;
        rc = target_keys(t, index, old, NULL, keys, &r->arena, err);
    }
    r->n_rows[r->n_batches++] = old->n_rows;
    uint64_t bytes = r->arena.total_bytes;
    bool is_full = r->n_batches == INDEX_DELETE_BATCHES_MAX || bytes > REMOVALS_BYTES_MAX ||
                   spill_wanted(t->x, bytes, bytes);
    return rc || !is_full ? rc : index_delete_batch_flush(r, t, err);
}

static int write_index(const struct removals *r, struct target *t, uint32_t index,
                       struct arena *arena, struct err *err)
{
    struct bytes_view *const *keys = r->keys + (size_t)index * INDEX_DELETE_BATCHES_MAX;
    size_t n = 0, most = 1;
    for (uint32_t b = 0; b < r->n_batches; b++)
        most += r->n_rows[b];
    struct key_ref *refs = arena_alloc(arena, 2 * most * sizeof *refs);
    for (uint32_t b = 0; b < r->n_batches; b++) {
        for (uint32_t i = 0; i < r->n_rows[b]; i++)
            if (keys[b][i].len)
                refs[n++] = (struct key_ref){.batch = b, .row = i};
        compute_tick(r->n_rows[b] / 16);
    }
    size_t request_rows = most < INDEX_DELETE_REQUEST_ROWS ? most : INDEX_DELETE_REQUEST_ROWS;
    struct bytes_view *some = arena_array(arena, struct bytes_view, request_rows);
    uint8_t *results = arena_array(arena, uint8_t, request_rows);
    struct kv_write write = {
        .schema = t->indexes[index].schema, .op = KV_DELETE, .wait = KV_WAIT, .keys = some};
    int rc = key_sort(refs, refs + most, n, keys, err);
    for (size_t at = 0; !rc && at < n && !(rc = compute_check(0, err)); at += write.n_rows) {
        write.n_rows = (uint32_t)(n - at < request_rows ? n - at : request_rows);
        for (uint32_t i = 0; i < write.n_rows; i++)
            some[i] = keys[refs[at + i].batch][refs[at + i].row];
        rc = kv_write(t->x->env.task, t->x->env.txn, &write, results, err);
    }
    return rc;
}

int index_delete_batch_flush(struct removals *r, struct target *t, struct err *err)
{
    int rc = 0;
    for (uint32_t index = 1; r->keys && index < t->n_indexes && !rc; index++) {
        struct arena arena;
        arena_init(&arena, t->x->env.account);
        rc = can_buffer(&t->indexes[index]) ? write_index(r, t, index, &arena, err) : 0;
        arena_done(&arena);
    }
    index_delete_batch_done(r);
    return rc;
}
