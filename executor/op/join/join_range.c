/* join_range.c: builds and searches the index of a range join. */
#include "executor/op/join/join_range.h"

#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/runtime/compute.h"
#include "executor/fragment.h"
#include "executor/op/join/box_tree.h"
#include "executor/op/join/join_alternatives.h"
#include "executor/op/join/zone_tree.h"
#include "executor/rows/field_sort.h"
#include "types/index/index_class.h"
#include "types/type/datetime/datetime.h"
#include "types/type/type.h"

enum { LEFT, RIGHT };
enum { START, END };
enum { SHAPE, DISTANCE };
/* The most memory while the index is built, for each row of the table and for each indexed row. */
enum { TABLE_ROW_BYTES = 28, INDEXED_ROW_BYTES = 88 };

struct range_entry {
    uint32_t row;
    uint32_t key_first, key_end; /* The positions of the rows that have the same key. */
};

struct range_index {
    bool is_built;
    uint32_t *positions; /* The position of each row of the table, or KEY_NONE. */
    struct range_entry *entries;
    /* For each position, the greatest end of its key up to there, and the least start from there
     * on. They decide most searches of sorted rows without the zones. */
    int64_t *earlier_ends, *later_starts;
    struct zone_tree zones;
    /* In a join by boxes or alternatives, one of these replaces the fields above. */
    struct box_tree tree;
    struct alternative_index hashed;
};

struct join_range {
    struct exec *x;
    struct plan_join_bound bounds[2];
    bool keeps_order;
    const struct join_table *table;
    struct program programs[2][2]; /* By bound and side. */
    struct range_index index;
    struct arena arena;
    /* With keys or alternatives, by how much the rejected pairs have outnumbered the others.
     * Otherwise, the number of left rows. */
    uint64_t demand;
    uint64_t
        demand_min; /* A further threshold for the index. UINT64_MAX if there is none to build. */
    int64_t *limits[2];                     /* The ranks of the last left batch. */
    const struct grid_space *space;         /* It is NULL unless this is a join by boxes. */
    struct tree_box *boxes;                 /* Those of the last left batch. */
    struct join_alternatives *alternatives; /* It is NULL unless the plan has keys. */
    enum { LIMITS_UNKNOWN, LIMITS_KNOWN, LIMITS_FAILED } limits_state;
};

int join_range_open(struct exec *x, const struct plan_join_range *plan,
                    const struct join_table *table, const struct join_range *original,
                    struct join_range **out, struct err *err)
{
    const struct plan_join_bound *bounds = plan->bounds;
    *out = NULL;
    if (!bounds[START].type_oid && !bounds[END].type_oid && !plan->keys.n)
        return 0;
    struct join_range *range = op_alloc(x, sizeof *range);
    *range = (struct join_range){.x = x,
                                 .bounds = {bounds[START], bounds[END]},
                                 .keeps_order = plan->keeps_order,
                                 .table = table};
    range->space = plan->is_by_boxes ? item_space_of(bounds[SHAPE].type_oid) : NULL;
    if (bug_if(plan->is_by_boxes && !range->space, err))
        return err->code;
    if (original) {
        range->index = original->index;
        range->demand_min = original->demand_min;
    }

    arena_init(&range->arena, x->env.account);
    for (int bound = START; bound <= END; bound++)
        for (int side = LEFT; side <= RIGHT; side++)
            if (program_open(x, bounds[bound].programs[side], &range->programs[bound][side], err))
                return err->code;
    if (plan->keys.n && join_alternatives_open(x, plan->keys, &range->alternatives, err))
        return err->code;
    *out = range;
    return 0;
}

void join_range_clear(struct join_range *range)
{
    if (!range)
        return;
    arena_done(&range->arena);
    range->index.is_built = false;
    range->demand = range->demand_min = 0;
}

/* ---- ranks ---- */

/* A date beyond all finite timestamps is still less than infinity. */
static int64_t rank_date_as_timestamp(int32_t days)
{
    if (days == DATE_MINUS_INFINITY)
        return INT64_MIN;
    if (days >= DATE_TIMESTAMP_END_DAYS)
        return days == DATE_INFINITY ? INT64_MAX : INT64_MAX - 1;
    return days * US_PER_DAY;
}

/* Returns whether different values of the type have different ranks. */
static bool has_exact_ranks(uint32_t type)
{
    return type_is_integer(type) || type == TYPE_DATE || type == TYPE_TIME ||
           type == TYPE_TIMESTAMP || type == TYPE_TIMESTAMPTZ;
}

static int64_t rank_value(uint32_t type, const struct vec *values, uint32_t row, struct buf *key)
{
    if (values->kind == PHYS_INT16)
        return ((const int16_t *)values->data)[row];
    if (values->kind == PHYS_INT32) {
        int32_t value = ((const int32_t *)values->data)[row];
        return type == TYPE_TIMESTAMP ? rank_date_as_timestamp(value) : value;
    }
    if (values->kind == PHYS_INT64 && type != TYPE_NUMERIC)
        return ((const int64_t *)values->data)[row];
    struct datum value = vec_datum(values, row);
    buf_reset(key);
    type_key_append(key, type, false, false, &value);
    buf_put_le64(key, 0);
    compute_tick(1);
    return (int64_t)(load_be64(key->data + 1) ^ UINT64_C(1) << 63); /* Byte 0 marks nulls. */
}

/* Sets the ranks of the live rows for one bound. A null gets the rank with the fewest matches, and
 * all rows get the rank with the most matches if the join has no such bound. */
static int rank_rows(struct join_range *range, int bound, int side, struct batch *b, int64_t *ranks,
                     struct err *err)
{
    uint32_t type = range->bounds[bound].type_oid, live = batch_count(b), n_ok;
    bool prefers_low = (side == RIGHT) == (bound == START);
    int64_t worst = prefers_low ? INT64_MAX : INT64_MIN, best = prefers_low ? INT64_MIN : INT64_MAX;
    if (!type) {
        for (uint32_t row = 0; row < b->n_rows; row++)
            ranks[row] = best;
        return 0;
    }

    struct vec values;
    if (expr_eval(range->x->env.task, range->programs[bound][side].exec, b, live, &values, b->arena,
                  &n_ok, err))
        return err->code;
    vec_flatten(&values, b->sel, b->n_sel, b->arena);

    /* A strict bound skips the rows with an equal value, of which there may be many. */
    bool skips_ties = side == LEFT && range->bounds[bound].is_strict && has_exact_ranks(type);
    int64_t step = !skips_ties ? 0 : prefers_low ? 1 : -1;
    struct buf key = compute_buf();
    for (uint32_t i = 0; i < live; i++) {
        uint32_t row = batch_row(b, i);
        int64_t rank = vec_is_null(&values, row) ? worst : rank_value(type, &values, row, &key);
        ranks[row] = rank == worst ? rank : rank + step;
    }
    buf_done(&key);
    return compute_check(1 + live / 16, err);
}

static int ignore_value_error(int rc, struct err *err)
{
    if (!rc || !fragment_may_defer_error(rc))
        return rc;
    err_clear(err);
    return 0;
}

/* ---- boxes ---- */

/* Sets the box of each live row, grown by the distance if this side has it. */
static int find_boxes(struct join_range *range, int side, struct batch *b, struct tree_box *boxes,
                      struct err *err)
{
    const struct grid_space *space = range->space;
    bool has_distance = range->programs[DISTANCE][side].exec != NULL;
    uint32_t live = batch_count(b), n_ok;
    struct vec values[2];
    for (int bound = SHAPE; bound <= (has_distance ? DISTANCE : SHAPE); bound++) {
        if (expr_eval(range->x->env.task, range->programs[bound][side].exec, b, live,
                      &values[bound], b->arena, &n_ok, err))
            return err->code;
        vec_flatten(&values[bound], b->sel, b->n_sel, b->arena);
    }
    struct arena scratch;
    int rc = 0;
    arena_init(&scratch, range->x->env.account);
    for (uint32_t i = 0; !rc && i < live; i++) {
        uint32_t row = batch_row(b, i);
        struct datum shape = vec_datum(&values[SHAPE], row), distance = {0};
        struct grid_box box;
        if (has_distance)
            distance = vec_datum(&values[DISTANCE], row);
        boxes[row] = box_tree_no_box();
        if (shape.null || distance.null ||
            (rc = space->find_box(range->bounds[SHAPE].type_oid, &shape, &scratch, &box, err)))
            continue;
        box = grid_widen(space, &box, distance.u.f64 / space->within_unit);
        boxes[row] = box_tree_round(&box);
        if (scratch.total_bytes)
            arena_reset(&scratch);
    }
    arena_done(&scratch);
    return rc ? rc : compute_check(1 + live, err);
}

static int build_tree(struct join_range *range, struct err *err)
{
    const struct row_store *right = &range->table->rows;
    struct arena scratch;
    int rc = 0;
    arena_init(&scratch, range->x->env.account);
    struct tree_box *boxes = arena_alloc(&scratch, right->n * sizeof *boxes);
    for (uint32_t at = 0; !rc && at < right->n; at += BATCH_ROWS) {
        uint32_t count = right->n - at < BATCH_ROWS ? right->n - at : BATCH_ROWS;
        struct batch *b = row_store_batch(right, at, count, false, scratch.account);
        rc = find_boxes(range, RIGHT, b, boxes + at, err);
        batch_destroy(b);
    }
    if (!rc)
        rc = box_tree_build(range->space, boxes, right->n, &range->arena, &range->index.tree, err);
    range->index.is_built = !rc;
    arena_done(&scratch);
    return rc;
}

/* ---- building ---- */

/* The keys of a table. Each is identified by the last row of its chain. */
struct key_census {
    uint32_t *keys;         /* The key of each row. */
    uint32_t *sizes;        /* The number of rows of each key. */
    uint32_t size_min;      /* A key with fewer rows is not indexed. */
    uint32_t indexed_count; /* The number of rows of the indexed keys. */
};

/* A chain ascends, so one pass from the end finds each row's last one. If marked rows have been
 * unlinked, the rows that can be reached from the start of a chain still get the same key. */
static void count_keys(const struct join_table *table, struct key_census *census,
                       struct arena *arena)
{
    uint32_t *keys = census->keys = arena_alloc(arena, table->rows.n * sizeof *keys);
    uint32_t *sizes = census->sizes = arena_array(arena, uint32_t, table->rows.n);
    census->size_min = table->codec.n_keys ? (uint32_t)OPTIMIZATION(range_join_key_rows) : 1;
    for (uint32_t row = table->rows.n; row-- > 0;) {
        uint32_t next = join_table_next(table, row);
        keys[row] = next == KEY_NONE ? row : keys[next];
        sizes[keys[row]]++;
        if (row % 4096 == 4095)
            compute_tick(100);
    }

    for (uint32_t key = 0; key < table->rows.n; key++)
        census->indexed_count += sizes[key] >= census->size_min ? sizes[key] : 0;
}

/* The indexed rows, in the order of the table. */
struct ranked_rows {
    uint32_t count;
    uint32_t *rows;
    int32_t *keys;
    int64_t *ranks[2];
};

/* Appends the indexed rows of the batch that starts at the row `first` of the table. */
static int rank_batch(struct join_range *range, const struct key_census *census, uint32_t first,
                      struct ranked_rows *out, struct err *err)
{
    const struct row_store *right = &range->table->rows;
    uint32_t count = right->n - first < BATCH_ROWS ? right->n - first : BATCH_ROWS;
    struct batch *b = row_store_batch(right, first, count, false, range->x->env.account);
    int64_t *ranks = arena_alloc(b->arena, count * sizeof *ranks);
    uint16_t *sel = arena_alloc(b->arena, count * sizeof *sel);
    b->sel = sel;
    b->n_sel = 0;
    for (uint32_t i = 0; i < count; i++) {
        uint32_t key = census->keys[first + i];
        if (census->sizes[key] < census->size_min)
            continue;
        out->rows[out->count + b->n_sel] = first + i;
        out->keys[out->count + b->n_sel] = (int32_t)key;
        sel[b->n_sel++] = (uint16_t)i;
    }

    int rc = 0;
    for (int bound = START; !rc && b->n_sel && bound <= END; bound++) {
        rc = rank_rows(range, bound, RIGHT, b, ranks, err);
        for (uint32_t i = 0; !rc && i < b->n_sel; i++)
            out->ranks[bound][out->count + i] = ranks[sel[i]];
    }
    out->count += b->n_sel;
    batch_destroy(b);
    return rc;
}

static int sort_rows(const struct join_range *range, const struct ranked_rows *ranked,
                     struct row_order *order, struct err *err)
{
    const struct sort_field wanted[] = {
        {.kind = SORT_FIELD_INT32, .data = ranked->keys},
        {.kind = SORT_FIELD_INT64,
         .data = ranked->ranks[range->bounds[START].type_oid ? START : END]}};
    struct sort_field fields[2];
    uint32_t count = 0;
    for (int i = 0; i < (range->keeps_order ? 1 : 2); i++) {
        fields[count] = wanted[i];
        sort_field_measure(&fields[count], ranked->count);
        count += fields[count].bit_count > 0;
    }
    return field_sort(fields, count, ranked->count, NULL, order, err);
}

/* Turns the ends and starts of the positions into their running extremes within each key. */
static void accumulate_bounds(struct range_index *index, uint32_t count)
{
    int64_t *ends = index->earlier_ends, *starts = index->later_starts;
    for (uint32_t up = 1; up < count; up++) {
        uint32_t down = count - 1 - up;
        if (up > index->entries[up].key_first && ends[up - 1] > ends[up])
            ends[up] = ends[up - 1];
        if (down + 1 < index->entries[down].key_end && starts[down + 1] < starts[down])
            starts[down] = starts[down + 1];
        if (up % 4096 == 0)
            compute_tick(100);
    }
}

static void fill_index(struct join_range *range, const struct key_census *census,
                       const struct ranked_rows *ranked, const struct row_order *order)
{
    struct range_index *index = &range->index;
    size_t position_bytes = range->table->rows.n * sizeof *index->positions;
    index->positions = memset(arena_alloc(&range->arena, position_bytes), 0xff, position_bytes);
    index->entries = arena_alloc(&range->arena, ranked->count * sizeof *index->entries);
    index->earlier_ends = arena_alloc(&range->arena, ranked->count * sizeof(int64_t));
    index->later_starts = arena_alloc(&range->arena, ranked->count * sizeof(int64_t));
    zone_tree_init(&index->zones, ranked->count, &range->arena);

    struct range_entry entry = {0};
    for (uint32_t position = 0; position < ranked->count; position++) {
        uint32_t at = row_order_at(order, position);
        if (position == entry.key_end) {
            entry.key_first = position;
            entry.key_end = position + census->sizes[ranked->keys[at]];
        }
        entry.row = ranked->rows[at];
        index->entries[position] = entry;
        index->positions[entry.row] = position;
        index->earlier_ends[position] = ranked->ranks[END][at];
        index->later_starts[position] = ranked->ranks[START][at];
        zone_tree_set(&index->zones, position, ranked->ranks[START][at], ranked->ranks[END][at]);
        if (position % 1024 == 1023)
            compute_tick(100);
    }
    accumulate_bounds(index, ranked->count);
    zone_tree_finish(&index->zones);
    index->is_built = true;
}

static int build_index(struct join_range *range, const struct key_census *census,
                       struct arena *scratch, struct err *err)
{
    size_t count = census->indexed_count;
    struct ranked_rows ranked = {.rows = arena_alloc(scratch, count * sizeof(uint32_t)),
                                 .keys = arena_alloc(scratch, count * sizeof(int32_t)),
                                 .ranks = {arena_alloc(scratch, count * sizeof(int64_t)),
                                           arena_alloc(scratch, count * sizeof(int64_t))}};
    for (uint32_t first = 0; first < range->table->rows.n; first += BATCH_ROWS)
        if (rank_batch(range, census, first, &ranked, err))
            return err->code;

    struct row_order order = {0};
    int rc = sort_rows(range, &ranked, &order, err);
    if (!rc)
        fill_index(range, census, &ranked, &order);
    free(order.words);
    return rc;
}

/* Builds the index, unless the join has keys and has rejected fewer than range_join_rows pairs for
 * each row that the index would hold. */
static int consider_index(struct join_range *range, struct err *err)
{
    struct mem_account *account = range->x->env.account;
    uint64_t table_bytes = (uint64_t)range->table->rows.n * TABLE_ROW_BYTES;
    if (!mem_has_room(account, table_bytes))
        return 0;
    struct key_census census = {0};
    struct arena scratch;
    int rc = 0;
    arena_init(&scratch, account);
    count_keys(range->table, &census, &scratch);

    uint64_t count = census.indexed_count;
    uint64_t demand_min = (uint64_t)OPTIMIZATION(range_join_rows) * count;
    if (range->table->codec.n_keys && range->demand < demand_min)
        range->demand_min = demand_min;
    else if (count && mem_has_room(account, table_bytes + count * INDEXED_ROW_BYTES))
        rc = build_index(range, &census, &scratch, err);
    arena_done(&scratch);
    return rc;
}

static bool counts_pairs(const struct join_range *range)
{
    return range->table->codec.n_keys || range->alternatives;
}

static bool is_due(const struct join_range *range)
{
    enum { CENSUS_SHARE = 4 }; /* Counting the keys costs at most this fraction of an index. */
    const struct join_table *table = range->table;
    uint64_t rows_min = (uint64_t)OPTIMIZATION(range_join_rows);
    uint64_t demand_min = counts_pairs(range) ? rows_min * table->rows.n / CENSUS_SHARE : rows_min;
    return table->next && table->rows.n >= rows_min && range->demand >= demand_min &&
           range->demand >= range->demand_min;
}

static int prepare(struct join_range *range, struct err *err)
{
    uint64_t right_count = range->table->rows.n;
    if (!is_due(range))
        return 0;
    range->demand_min = UINT64_MAX;
    if (range->alternatives) {
        int rc = join_alternatives_build(range->alternatives, &range->table->rows, &range->arena,
                                         &range->index.hashed, &range->index.is_built, err);
        return ignore_value_error(rc, err);
    }
    if (!range->space)
        return ignore_value_error(consider_index(range, err), err);
    if (!mem_has_room(range->x->env.account, right_count * BOX_TREE_ROW_BYTES))
        return 0;
    return ignore_value_error(build_tree(range, err), err);
}

/* A single bound often rejects few pairs. A worker that needs the index then builds its own. */
int join_range_share(struct join_range *range, struct err *err)
{
    bool has_both_bounds = range->bounds[START].type_oid && range->bounds[END].type_oid;
    if (range->space || range->alternatives || has_both_bounds)
        range->demand = INT64_MAX;
    return prepare(range, err);
}

void join_range_count_pairs(struct join_range *range, uint32_t tested, uint32_t passed)
{
    uint64_t rejected = range->demand + (tested - passed);
    if (counts_pairs(range))
        range->demand = rejected > passed ? rejected - passed : 0;
}

bool join_range_is_due(const struct join_range *range)
{
    return counts_pairs(range) && is_due(range);
}

/* ---- searching ---- */

/* Returns the first candidate at the positions from `from` to the end of their key. */
static uint32_t search(const struct join_range *range, uint32_t left_row, uint32_t from,
                       uint32_t key_end)
{
    int64_t start_max = range->limits[START][left_row];
    if (from == key_end || range->index.later_starts[from] > start_max)
        return KEY_NONE;

    uint32_t position =
        zone_tree_find(&range->index.zones, from, key_end, start_max, range->limits[END][left_row]);
    return position < key_end ? range->index.entries[position].row : KEY_NONE;
}

/* Returns the first position of a key whose row ends at or after `end_min`, or the key's end. The
 * search has no branch on the values, because their order is unpredictable. */
static uint32_t skip_early_ends(const struct range_index *index, const struct range_entry *key,
                                int64_t end_min)
{
    uint32_t at = key->key_first;
    for (uint32_t count = key->key_end - at; count > 1; count -= count / 2)
        at += (index->earlier_ends[at + count / 2 - 1] < end_min) * (count / 2);
    return at + (index->earlier_ends[at] < end_min);
}

static uint32_t find_first(const struct join_range *range, uint32_t left_row, uint32_t chain)
{
    const struct range_index *index = &range->index;
    if (range->space)
        return box_tree_next(&index->tree, &range->boxes[left_row], KEY_NONE);
    if (range->alternatives && chain != KEY_NONE)
        return join_alternatives_first(range->alternatives, &index->hashed, left_row);
    if (chain == KEY_NONE || index->positions[chain] == KEY_NONE)
        return chain;
    const struct range_entry *entry = &index->entries[index->positions[chain]];
    uint32_t from = skip_early_ends(index, entry, range->limits[END][left_row]);
    return search(range, left_row, from, entry->key_end);
}

static bool has_indexed_key(const struct join_range *range, const uint32_t *firsts, uint32_t count)
{
    if (!range->index.is_built || range->space || range->alternatives)
        return range->index.is_built;
    for (uint32_t i = 0; i < count; i++)
        if (firsts[i] != KEY_NONE && range->index.positions[firsts[i]] != KEY_NONE)
            return true;
    return false;
}

/* Clears *fits if the left rows must follow the chains for lack of memory. */
static int find_limits(struct join_range *range, struct batch *left, bool *fits, struct err *err)
{
    if (range->alternatives)
        return join_alternatives_read_left(range->alternatives, left, fits, err);
    if (range->space) {
        range->boxes = arena_alloc(left->arena, left->n_rows * sizeof *range->boxes);
        return find_boxes(range, LEFT, left, range->boxes, err);
    }
    for (int bound = START; bound <= END; bound++) {
        range->limits[bound] = arena_alloc(left->arena, left->n_rows * sizeof(int64_t));
        if (rank_rows(range, bound, LEFT, left, range->limits[bound], err))
            return err->code;
    }
    return 0;
}

void join_range_forget_left(struct join_range *range)
{
    range->limits_state = LIMITS_UNKNOWN;
}

/* Returns the demand that `count` left rows add before any of their pairs is tested. */
static uint64_t expect_demand(const struct join_range *range, uint32_t count)
{
    enum { TABLE_SHARE = 16 }; /* A left row is expected to reject this fraction of the table. */
    if (range->alternatives)
        return (uint64_t)count * range->table->rows.n / TABLE_SHARE;
    return counts_pairs(range) ? 0 : count;
}

int join_range_find(struct join_range *range, struct batch *left, uint32_t from, uint32_t *cursors,
                    bool *is_used, struct err *err)
{
    uint32_t live = batch_count(left);
    range->demand += expect_demand(range, live);
    int rc = prepare(range, err);
    *is_used = false;
    if (rc || !has_indexed_key(range, cursors + from, live - from))
        return rc;

    if (range->limits_state == LIMITS_UNKNOWN) {
        bool fits = true;
        rc = find_limits(range, left, &fits, err);
        range->limits_state = rc || !fits ? LIMITS_FAILED : LIMITS_KNOWN;
    }
    *is_used = range->limits_state == LIMITS_KNOWN;
    for (uint32_t i = from; *is_used && i < live; i++)
        cursors[i] = find_first(range, batch_row(left, i), cursors[i]);
    return ignore_value_error(rc, err);
}

uint32_t join_range_next(const struct join_range *range, uint32_t left_row, uint32_t right_row)
{
    if (range->space)
        return box_tree_next(&range->index.tree, &range->boxes[left_row], right_row);
    if (range->alternatives)
        return join_alternatives_next(range->alternatives, &range->index.hashed, left_row,
                                      right_row);
    uint32_t position = range->index.positions[right_row];
    if (position == KEY_NONE)
        return join_table_next(range->table, right_row);
    return search(range, left_row, position + 1, range->index.entries[position].key_end);
}

uint32_t join_range_next_unmarked(const struct join_range *range, uint32_t left_row,
                                  uint32_t right_row)
{
    uint32_t position = range->index.positions[right_row];
    if (position == KEY_NONE)
        return join_table_next_unmarked(range->table, right_row);
    if (join_table_is_marked(range->table, right_row))
        zone_tree_remove(&range->index.zones, position);
    return join_range_next(range, left_row, right_row);
}
