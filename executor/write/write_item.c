/* write_item.c: writes the entries of inverted indexes.
 *
 * A row has one entry for each of its items, such as words or array elements (item_key.h). The
 * writing transaction holds the row's lock, so its entries never conflict with another
 * transaction's.
 */
#include <string.h>

#include "base/runtime/compute.h"
#include "executor/item_key.h"
#include "executor/write/index_ops.h"
#include "executor/write/postings.h"
#include "types/index/index_class.h"

/* The destination for computed entries. Exactly one of `keys` and `postings` is set. */
struct entry_maker {
    struct item_list *keys;
    struct postings *postings;
    struct item_list items; /* The items of the current value. */
    struct buf key;
};

static int add_entries(struct entry_maker *m, const struct plan_item_source *source, uint8_t number,
                       const struct datum *value, const struct bytes_view *row_key, struct err *err)
{
    arena_reset(m->items.arena);
    m->items = (struct item_list){.arena = m->items.arena};
    int rc = item_support_of(source->class_oid)->items(source->type_oid, value, &m->items, err);
    if (m->keys)
        item_list_sort(&m->items);
    for (uint32_t i = 0; !rc && i < m->items.n; i++) {
        if (m->keys) {
            buf_reset(&m->key);
            item_key_put(&m->key, number, &m->items.items[i]);
            buf_put(&m->key, view_data(row_key), row_key->len);
            item_list_push(m->keys, view_copy(m->keys->arena, m->key.data, (uint32_t)m->key.len));
        } else {
            postings_add_item(m->postings, number, &m->items.items[i]);
        }
        rc = compute_check(1, err);
    }
    return rc;
}

static int make_entries(struct target *t, uint32_t index, struct batch *rows, const bool *pick,
                        struct entry_maker m, struct err *err)
{
    const struct plan *bytes = &t->x->plan->plan;
    const struct plan_list sources = t->indexes[index].plan->items;
    struct arena arena, of_value;
    struct index_input in = {0};
    arena_init(&arena, t->x->env.account);
    arena_init(&of_value, t->x->env.account);
    m.items.arena = &of_value;
    struct bytes_view *row_keys = arena_array(&arena, struct bytes_view, rows->n_rows + 1);
    int rc = target_keys(t, 0, rows, pick, row_keys, &arena, err);
    if (!rc)
        rc = target_compute(t, index, rows, pick, &in, &arena, err);
    for (uint32_t i = 0; !rc && i < in.n; i++) {
        if (m.postings)
            postings_add_row(m.postings, &row_keys[in.rows[i]]);
        for (uint32_t k = 0; !rc && k < sources.n; k++) {
            const struct plan_item_source *source =
                plan_at(bytes, plan_list_get(bytes, sources, k), struct plan_item_source);
            struct datum value = vec_datum(&in.exprs[k], in.rows[i]);
            if (!value.null)
                rc = add_entries(&m, source, (uint8_t)k, &value, &row_keys[in.rows[i]], err);
            if (!rc && mem_is_over(t->x->env.account))
                rc = exec_no_memory(t->x, "the entries of an index", err);
        }
    }
    buf_done(&m.key);
    arena_done(&of_value);
    arena_done(&arena);
    return rc;
}

int target_postings(struct target *t, uint32_t index, struct batch *rows, const bool *pick,
                    struct postings *out, struct err *err)
{
    return make_entries(t, index, rows, pick, (struct entry_maker){.postings = out}, err);
}

int target_list_entries(struct target *t, const struct index_write *write, struct item_list *out,
                        struct err *err)
{
    if (make_entries(t, write->index, write->rows, write->pick, (struct entry_maker){.keys = out},
                     err))
        return err->code;
    item_list_sort(out);
    return compute_check(0, err);
}

/* A write request holds more index entries than a batch has rows, because in a large transaction
 * each request waits for the Raft log. */
enum { REQUEST_ROWS = 4 * BATCH_ROWS };

int target_write_entries(struct target *t, uint32_t index, uint8_t op, bool bulk,
                         const struct item_list *entries, struct err *err)
{
    static const struct vec no_columns;
    struct exec *x = t->x;
    uint8_t results[REQUEST_ROWS];
    int rc = compute_check(0, err); /* A cancellation may have left the entries unsorted. */
    for (uint32_t at = 0; !rc && at < entries->n; at += REQUEST_ROWS) {
        struct kv_write w = {.schema = t->indexes[index].schema,
                             .op = op,
                             .wait = KV_WAIT,
                             .n_rows =
                                 entries->n - at < REQUEST_ROWS ? entries->n - at : REQUEST_ROWS,
                             .keys = entries->items + at,
                             .columns = op == KV_PUT ? &no_columns : NULL};
        rc = bulk ? kv_bulk_write(x->env.task, x->env.txn, &w, results, err)
                  : kv_write(x->env.task, x->env.txn, &w, results, err);
        x->wrote = true;
        if (!rc) /* Check for cancellation here, because one row may have millions of entries. */
            rc = task_check(x->env.task, err);
    }
    return rc;
}

/* The number of rows whose entries are computed at once. It is small because one document may have
 * thousands of items. */
enum { ROWS_AT_ONCE = 256 };

static bool pick_some(const struct batch *rows, const bool *pick, uint32_t from, bool *some)
{
    bool any = false;
    for (uint32_t i = 0; i < rows->n_rows; i++)
        any |= some[i] = i >= from && i < from + ROWS_AT_ONCE && (!pick || pick[i]);
    return any;
}

struct writing {
    struct target *t;
    uint32_t index;
    uint8_t op;
    bool bulk;
};

static int write_keys(void *ctx, const struct item_list *keys, struct err *err)
{
    const struct writing *w = ctx;
    return target_write_entries(w->t, w->index, w->op, w->bulk, keys, err);
}

int target_write_postings(struct target *t, uint32_t index, uint8_t op, bool bulk,
                          struct postings *entries, struct err *err)
{
    struct writing w = {t, index, op, bulk};
    int rc = postings_write(entries, REQUEST_ROWS, write_keys, &w, err);
    postings_clear(entries);
    return rc;
}

static struct postings *gathered_of(struct target *t, uint32_t index)
{
    struct target_index *ix = &t->indexes[index];
    if (!ix->gathered) {
        ix->gathered = op_alloc(t->x, sizeof *ix->gathered);
        postings_init(ix->gathered, t->x->env.account);
    }
    return ix->gathered;
}

/* Entries may fill half of the available memory, because writing them needs as much again. */
static bool is_full(const struct target *t, const struct postings *entries)
{
    enum { SORTED_BYTES = 32 << 20 };
    const struct mem_account *account = t->x->env.account;
    uint64_t room = account && account->limit_bytes ? account->limit_bytes / 8 : UINT64_MAX;
    room = (room < SORTED_BYTES ? room : SORTED_BYTES) / (t->n_indexes - 1);
    return 2 * entries->arena.total_bytes >= room;
}

int target_make_room(struct target *t, struct err *err)
{
    int rc = 0;
    for (uint32_t i = 0; !rc && i < t->n_indexes; i++)
        if (t->indexes[i].gathered && is_full(t, t->indexes[i].gathered))
            rc = target_write_postings(t, i, KV_PUT, false, t->indexes[i].gathered, err);
    return rc;
}

/* Collects as many entries as memory allows before writing them. The more entries are sorted
 * together, the less the storage layer has to search for their positions. */
int index_write_inverted(struct target *t, const struct index_write *write, bool bulk,
                         uint8_t *results, struct arena *arena, struct err *err)
{
    struct batch *rows = write->rows;
    uint32_t index = write->index;
    uint8_t op = write->op;
    struct postings own, *entries = t->gathers && op == KV_PUT ? gathered_of(t, index) : &own;
    bool some[BATCH_ROWS];
    int rc = 0;
    postings_init(&own, t->x->env.account);
    for (uint32_t from = 0; !rc && from < rows->n_rows; from += ROWS_AT_ONCE) {
        if (pick_some(rows, write->pick, from, some))
            rc = target_postings(t, index, rows, some, entries, err);
        if (rc || !is_full(t, entries))
            continue;
        if (t->is_tentative && entries != &own)
            entries = &own;
        else
            rc = target_write_postings(t, index, op, bulk, entries, err);
    }
    if (!rc)
        rc = target_write_postings(t, index, op, bulk, &own, err);
    postings_clear(&own);
    return rc;
}

int target_write_gathered(struct target *t, bool bulk, struct err *err)
{
    int rc = 0;
    for (uint32_t i = 0; !rc && i < t->n_indexes; i++)
        if (t->indexes[i].gathered)
            rc = target_write_postings(t, i, KV_PUT, bulk, t->indexes[i].gathered, err);
    return rc;
}

void target_drop_gathered(struct target *t)
{
    for (uint32_t i = 0; t->indexes && i < t->n_indexes; i++)
        if (t->indexes[i].gathered)
            postings_clear(t->indexes[i].gathered);
}

/* Compares the sorted lists `was` and `is`. Appends the keys that are only in `was` to `gone`, and
 * those that are only in `is` to `added`. */
static void keep_differences(const struct item_list *was, const struct item_list *is,
                             struct item_list *gone, struct item_list *added)
{
    uint32_t a = 0, b = 0;
    while (a < was->n || b < is->n) {
        int order = a == was->n ? 1 : b == is->n ? -1 : view_compare(&was->items[a], &is->items[b]);
        const struct bytes_view *key = order < 0 ? &was->items[a] : &is->items[b];
        struct item_list *to = order < 0 ? gone : added;
        if (order != 0)
            item_list_push(to, view_copy(to->arena, view_data(key), key->len));
        a += order <= 0;
        b += order >= 0;
        compute_tick(1);
    }
}

int index_compare_inverted(struct target *t, uint32_t index, struct index_change *change,
                           struct arena *lasting, struct err *err)
{
    struct batch *old = change->old, *new_rows = change->new_rows;
    change->gone.arena = change->added.arena = lasting;
    struct arena arena;
    bool some[BATCH_ROWS];
    int rc = 0;
    arena_init(&arena, t->x->env.account);
    for (uint32_t from = 0; !rc && from < old->n_rows; from += ROWS_AT_ONCE) {
        struct item_list was = {.arena = &arena}, is = {.arena = &arena};
        if (pick_some(old, change->old_pick, from, some))
            rc = make_entries(t, index, old, some, (struct entry_maker){.keys = &was}, err);
        if (!rc && pick_some(new_rows, change->pick, from, some))
            rc = make_entries(t, index, new_rows, some, (struct entry_maker){.keys = &is}, err);
        item_list_sort(&was);
        item_list_sort(&is);
        if (!rc && !(rc = compute_check(0, err)))
            keep_differences(&was, &is, &change->gone, &change->added);
        arena_reset(&arena);
    }
    arena_done(&arena);
    return rc;
}
