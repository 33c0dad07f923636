/* write_item.c: entries of inverted indexes: one for each item of a row (item_key.h). Who writes
 * them has the row, so they never meet another writer's. */
#include <string.h>

#include "base/compute.h"
#include "executor/item_key.h"
#include "executor/key_sort.h"
#include "executor/write_int.h"
#include "types/index/index_class.h"

struct entry_maker {
    struct item_list items; /* of one value */
    struct buf key;
    struct item_list *out;
};

static int add_entries(struct entry_maker *m, const struct plan_item_source *source, uint8_t number,
                       const struct datum *value, const struct bytes_view *row_key, struct err *err)
{
    arena_reset(m->items.arena);
    m->items = (struct item_list){.arena = m->items.arena};
    int rc = item_way_of(source->class_oid)->items(source->type_oid, value, &m->items, err);
    item_list_sort(&m->items);
    for (uint32_t i = 0; !rc && i < m->items.n; i++) {
        buf_reset(&m->key);
        item_key_put(&m->key, number, &m->items.items[i]);
        buf_put(&m->key, view_data(row_key), row_key->len);
        item_list_push(m->out, view_copy(m->out->arena, m->key.data, (uint32_t)m->key.len));
        rc = compute_check(1, err);
    }
    return rc;
}

int target_entries(struct target *t, uint32_t index, struct batch *rows, const bool *pick,
                   struct item_list *out, struct err *err)
{
    const struct plan *bytes = &t->x->plan->plan;
    const struct plan_list sources = t->indexes[index].plan->items;
    struct arena arena, of_value;
    struct index_input in = {0};
    arena_init(&arena, t->x->env.account);
    arena_init(&of_value, t->x->env.account);
    struct entry_maker m = {.items.arena = &of_value, .out = out};
    struct bytes_view *row_keys = arena_array(&arena, struct bytes_view, rows->n_rows + 1);
    int rc = target_keys(t, 0, rows, pick, row_keys, &arena, err);
    if (!rc)
        rc = target_compute(t, index, rows, pick, &in, &arena, err);
    for (uint32_t k = 0; !rc && k < sources.n; k++) {
        const struct plan_item_source *source =
            plan_at(bytes, plan_list_get(bytes, sources, k), struct plan_item_source);
        for (uint32_t i = 0; !rc && i < in.n; i++) {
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

int target_write_entries(struct target *t, uint32_t index, uint8_t op, bool bulk,
                         const struct item_list *entries, struct err *err)
{
    static const struct vec no_columns;
    struct exec *x = t->x;
    enum { REQUEST_ROWS = 4 * BATCH_ROWS }; /* in a big transaction each waits for the log */
    uint8_t results[REQUEST_ROWS];
    int rc = compute_check(0, err); /* their sorting may have broken off */
    for (uint32_t at = 0; !rc && at < entries->n; at += REQUEST_ROWS) {
        struct kv_write w = {.schema = t->indexes[index].schema,
                             .op = op,
                             .wait = KV_WAIT,
                             .n_rows =
                                 entries->n - at < REQUEST_ROWS ? entries->n - at : REQUEST_ROWS,
                             .keys = entries->items + at,
                             .columns = op == KV_PUT ? &no_columns : NULL};
        for (uint32_t i = 0; i < w.n_rows; i++) /* sorted, they lie all over the memory */
            __builtin_prefetch(view_data(&w.keys[i]), 0, 2);
        rc = bulk ? kv_bulk_write(x->env.task, x->env.txn, &w, results, err)
                  : kv_write(x->env.task, x->env.txn, &w, results, err);
        x->wrote = true;
        if (!rc) /* one row may have millions */
            rc = task_check(x->env.task, err);
    }
    return rc;
}

/* A document may have thousands of items: the entries of a few rows are made at a time. */
enum { ROWS_AT_ONCE = 256 };

static bool pick_some(const struct batch *rows, const bool *pick, uint32_t from, bool *some)
{
    bool any = false;
    for (uint32_t i = 0; i < rows->n_rows; i++)
        any |= some[i] = i >= from && i < from + ROWS_AT_ONCE && (!pick || pick[i]);
    return any;
}

/* Those of one row differ, so all do. */
static int sort_entries(struct item_list *entries, struct err *err)
{
    enum { FEW = 256 };
    if (entries->n <= FEW) {
        item_list_sort(entries);
        return 0;
    }
    struct key_ref *refs = arena_alloc(entries->arena, 2 * sizeof *refs * entries->n);
    struct bytes_view *sorted = (struct bytes_view *)(refs + entries->n); /* first the spare */
    _Static_assert(sizeof *sorted <= sizeof *refs, "one takes the other's place");
    for (uint32_t i = 0; i < entries->n; i++)
        refs[i] = (struct key_ref){.row = i};
    int rc = key_sort(refs, refs + entries->n, entries->n, &entries->items, err);
    for (uint32_t i = 0; !rc && i < entries->n; i++) {
        sorted[i] = entries->items[refs[i].row];
        if (i % BATCH_ROWS == BATCH_ROWS - 1)
            rc = compute_check(BATCH_ROWS / 8, err);
    }
    entries->items = sorted;
    return rc;
}

static int write_list(struct target *t, uint32_t index, uint8_t op, bool bulk,
                      struct item_list *entries, struct err *err)
{
    int rc = sort_entries(entries, err);
    if (!rc)
        rc = target_write_entries(t, index, op, bulk, entries, err);
    arena_reset(entries->arena);
    *entries = (struct item_list){.arena = entries->arena};
    return rc;
}

static struct item_list *gathered_of(struct target *t, uint32_t index)
{
    struct target_index *ix = &t->indexes[index];
    if (!ix->gathered) {
        ix->gathered = op_alloc(t->x, sizeof *ix->gathered);
        ix->gathered->arena = op_alloc(t->x, sizeof(struct arena));
        arena_init(ix->gathered->arena, t->x->env.account);
    }
    return ix->gathered;
}

/* The more are sorted at once, the less storage has to search for their places. */
int target_write_items(struct target *t, uint32_t index, uint8_t op, struct batch *rows,
                       const bool *pick, bool bulk, struct err *err)
{
    enum { SORTED_BYTES = 32 << 20 };
    const struct mem_account *account = t->x->env.account;
    uint64_t room = account && account->limit_bytes ? account->limit_bytes / 8 : UINT64_MAX;
    room = (room < SORTED_BYTES ? room : SORTED_BYTES) / (t->n_indexes - 1);
    struct arena arena;
    struct item_list own = {.arena = &arena};
    struct item_list *entries = t->gathers && op == KV_PUT ? gathered_of(t, index) : &own;
    bool some[BATCH_ROWS];
    int rc = 0;
    arena_init(&arena, t->x->env.account);
    for (uint32_t from = 0; !rc && from < rows->n_rows; from += ROWS_AT_ONCE) {
        if (pick_some(rows, pick, from, some))
            rc = target_entries(t, index, rows, some, entries, err);
        if (!rc && entries->arena->total_bytes >= room)
            rc = write_list(t, index, op, bulk, entries, err);
    }
    if (!rc && own.n)
        rc = write_list(t, index, op, bulk, &own, err);
    arena_done(&arena);
    return rc;
}

int target_write_gathered(struct target *t, bool bulk, struct err *err)
{
    int rc = 0;
    for (uint32_t i = 0; !rc && i < t->n_indexes; i++)
        if (t->indexes[i].gathered)
            rc = write_list(t, i, KV_PUT, bulk, t->indexes[i].gathered, err);
    return rc;
}

void target_drop_gathered(struct target *t)
{
    for (uint32_t i = 0; t->indexes && i < t->n_indexes; i++)
        if (t->indexes[i].gathered)
            arena_done(t->indexes[i].gathered->arena);
}

/* Both are sorted. */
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

int target_compare_items(struct target *t, uint32_t index, struct batch *old,
                         struct batch *new_rows, const bool *pick, struct item_list *gone,
                         struct item_list *added, struct err *err)
{
    struct arena arena;
    bool some[BATCH_ROWS];
    int rc = 0;
    arena_init(&arena, t->x->env.account);
    for (uint32_t from = 0; !rc && from < old->n_rows; from += ROWS_AT_ONCE) {
        struct item_list was = {.arena = &arena}, is = {.arena = &arena};
        if (!pick_some(old, pick, from, some))
            continue;
        rc = target_entries(t, index, old, some, &was, err);
        if (!rc)
            rc = target_entries(t, index, new_rows, some, &is, err);
        item_list_sort(&was);
        item_list_sort(&is);
        if (!rc && !(rc = compute_check(0, err)))
            keep_differences(&was, &is, gone, added);
        arena_reset(&arena);
    }
    arena_done(&arena);
    return rc;
}
