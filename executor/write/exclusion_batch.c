/* exclusion_batch.c: checks many rows against an exclusion constraint with one index search. */
#include "executor/write/exclusion_batch.h"

#include "base/config/optimization.h"
#include "base/hash.h"
#include "base/runtime/compute.h"
#include "base/sort.h"
#include "types/index/index_class.h"

enum { FEW_KEYS_PER_ROW = 4, LIMIT_GROWTH = 8 };

/* Two rows can conflict only if their hashes are equal and their positions intersect. */
struct exclusion_extent {
    uint64_t hash, low, high;
    uint64_t reach; /* The largest `high` up to this extent among those with the same hash. */
    uint16_t row;
};

static const struct exclusion *constraint_of(const struct exclusion_batch *batch)
{
    return batch->t->indexes[batch->index].exclusion;
}

static bool is_indexed_equality(const struct plan_exclusion_key *key)
{
    return key->kind == PLAN_EXCLUDE_EQUAL &&
           item_support_has_operator(item_support_of(key->class_oid), "=");
}

static int measure(const struct exclusion *e, const struct index_input *in, uint16_t row,
                   struct arena *arena, struct exclusion_extent *out, struct err *err)
{
    *out = (struct exclusion_extent){.row = row};
    for (uint32_t k = 0; k < e->plan->keys.n; k++) {
        const struct plan_exclusion_key *key = e->keys[k];
        struct datum value = vec_datum(&in->exprs[k], row);
        struct item_list items = {.arena = arena};
        /* A null or an empty range conflicts with nothing, so any extent will do. */
        if (value.null)
            continue;
        if (key->kind == PLAN_EXCLUDE_OVERLAP)
            (void)item_range_places(key->type_oid, &value, arena, &out->low, &out->high);
        if (is_indexed_equality(key) &&
            item_support_of(key->class_oid)->items(key->type_oid, &value, &items, err))
            return err->code;
        item_list_sort(&items);
        for (uint32_t i = 0; i < items.n; i++)
            out->hash = hash_bytes(view_data(&items.items[i]), items.items[i].len, out->hash);
    }
    return compute_check(e->plan->keys.n, err);
}

static int compare_extents(const void *a, const void *b, void *ctx)
{
    const struct exclusion_extent *x = a, *y = b;
    if (x->hash != y->hash)
        return x->hash < y->hash ? -1 : 1;
    return x->low != y->low ? (x->low > y->low) - (x->low < y->low) : x->row - y->row;
}

static int sort_rows(struct exclusion_batch *batch, struct arena *arena, struct err *err)
{
    const struct index_input *in = batch->in;
    struct exclusion_extent *all = arena_array(arena, struct exclusion_extent, in->n);
    for (uint32_t i = 0; i < in->n; i++)
        if (measure(constraint_of(batch), in, in->rows[i], arena, &all[i], err))
            return err->code;
    sort_stable(all, in->n, sizeof *all, compare_extents, NULL, NULL);
    for (uint32_t i = 0; i < in->n; i++) {
        uint64_t before = i && all[i - 1].hash == all[i].hash ? all[i - 1].reach : 0;
        all[i].reach = before > all[i].high ? before : all[i].high;
    }
    batch->extents = all;
    return 0;
}

/* Searches one key column for the values of all rows. The searches form one flat OR, because only
 * its direct parts share a scan. */
static int search_column(const struct exclusion_batch *batch, uint32_t column,
                         struct key_streams *all, struct key_stream **out, struct err *err)
{
    const struct plan_exclusion_key *key = constraint_of(batch)->keys[column];
    struct buf parts = {0};
    struct arena arena;
    uint32_t count = 0;
    int rc = 0;
    arena_init(&arena, all->arena.account);
    for (uint32_t i = 0; !rc && i < batch->in->n; i++) {
        struct item_search *search;
        struct item_condition condition = {
            .oper = plan_str(&all->x->plan->plan, key->oper),
            .type = key->type_oid,
            .operand = vec_datum(&batch->in->exprs[column], batch->in->rows[i]),
            .arena = &arena};
        if ((rc = item_support_of(key->class_oid)->search(&condition, &search, err)))
            break;
        bool is_union = search->kind == ITEM_OR;
        uint32_t added = is_union ? search->n_parts : 1;
        buf_put(&parts, is_union ? search->parts : &search, added * sizeof(struct item_search *));
        count += added;
        rc = compute_check(added, err);
    }
    if (!rc)
        rc = key_stream_of_items(
            all, batch->t->indexes[batch->index].schema, (uint8_t)column,
            item_search_join(&arena, ITEM_OR, (struct item_search **)parts.data, count), out, err);
    buf_done(&parts);
    arena_done(&arena);
    return rc;
}

/* Intersects the searches of the columns that find at most `keys_per_row` keys for each row. */
static int search_columns(const struct exclusion_batch *batch, uint64_t keys_per_row,
                          struct key_streams *all, struct key_stream **out, struct err *err)
{
    uint32_t columns = constraint_of(batch)->plan->keys.n;
    struct key_stream **parts = arena_array(&all->arena, struct key_stream *, columns);
    all->set_keys_max = batch->in->n * keys_per_row;
    for (uint32_t k = 0; k < columns; k++) {
        if (search_column(batch, k, all, &parts[k], err))
            return err->code;
        if (key_stream_count(parts[k]) <= batch->in->n * FEW_KEYS_PER_ROW)
            break;
        key_streams_limit_sets(all, parts[k]);
    }
    return key_stream_intersect(all, parts, columns, out, err);
}

int exclusion_batch_search(struct exclusion_batch *batch, struct key_streams *all,
                           struct key_stream **out, struct err *err)
{
    const struct exclusion *e = constraint_of(batch);
    uint64_t keys_max = (uint64_t)OPTIMIZATION(exclusion_batch_candidates);
    *out = NULL;
    for (uint32_t k = 0; k < e->plan->keys.n; k++)
        if (e->keys[k]->kind != PLAN_EXCLUDE_OVERLAP && !is_indexed_equality(e->keys[k]))
            return 0; /* The order would not tell which rows are near a candidate. */
    /* The limit grows, because any column may be the selective one. */
    for (uint64_t keys = FEW_KEYS_PER_ROW; !*out && keys <= keys_max; keys *= LIMIT_GROWTH)
        if (search_columns(batch, keys, all, out, err))
            return err->code;
    return *out ? sort_rows(batch, &all->arena, err) : 0;
}

/* Evaluates the constraint's operators for one written row and one candidate. */
static int compare_pair(const struct exclusion_batch *batch, uint16_t row,
                        const struct index_input *others, uint16_t other_row, struct arena *scratch,
                        struct err *err)
{
    struct exclusion *e = batch->t->indexes[batch->index].exclusion;
    uint32_t columns = e->plan->keys.n, seen;
    struct batch pair = {.n_rows = 1,
                         .n_cols = 2 * columns,
                         .cols = arena_array(scratch, struct vec, 2 * columns),
                         .arena = scratch};
    for (uint32_t k = 0; k < columns; k++) {
        struct datum other = vec_datum(&others->exprs[k], other_row);
        struct datum own = vec_datum(&batch->in->exprs[k], row);
        vec_const(&pair.cols[k], &other, 1, scratch);
        vec_const(&pair.cols[columns + k], &own, 1, scratch);
    }
    int rc = program_filter(batch->t->x, &e->conflict, &pair, 1, &seen, err);
    batch->has_conflict[row] = !rc && batch_count(&pair);
    return rc;
}

static int compare_candidate(const struct exclusion_batch *batch, const struct index_input *others,
                             uint16_t row, struct bytes_view key, struct arena *scratch,
                             struct err *err)
{
    struct exclusion_extent other;
    int rc = measure(constraint_of(batch), others, row, scratch, &other, err);
    struct exclusion_extent end = {.hash = other.hash, .low = other.high, .row = UINT16_MAX};
    size_t at =
        sort_lower_bound(batch->extents, batch->in->n, sizeof end, &end, compare_extents, NULL);
    while (!rc && at--) {
        const struct exclusion_extent *own = &batch->extents[at];
        if (own->hash != other.hash || own->reach < other.low)
            break;
        compute_tick(1);
        if (own->high >= other.low && !batch->has_conflict[own->row] &&
            !view_equal(&key, &batch->row_keys[own->row]))
            rc = compare_pair(batch, own->row, others, row, scratch, err);
    }
    return rc;
}

int exclusion_batch_compare(const struct exclusion_batch *batch, struct batch *others,
                            struct err *err)
{
    struct index_input in;
    struct arena scratch;
    int rc = target_compute(batch->t, batch->index, others, NULL, &in, others->arena, err);
    arena_init(&scratch, batch->t->x->env.account);
    for (uint32_t i = 0; !rc && i < in.n; i++) {
        struct datum key = vec_datum(&others->cols[batch->t->n_row], in.rows[i]);
        rc = compare_candidate(batch, &in, in.rows[i], key.u.bytes, &scratch, err);
        arena_reset(&scratch);
    }
    arena_done(&scratch);
    return rc;
}
