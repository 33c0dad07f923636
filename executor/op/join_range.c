/* join_range.c: builds and searches the index of a range join. */
#include "executor/op/join_range.h"

#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/runtime/compute.h"
#include "executor/fragment.h"
#include "executor/op/box_tree.h"
#include "executor/rows/column_sort.h"
#include "executor/rows/key_table.h"
#include "types/index/index_class.h"
#include "types/type/type.h"

enum { LEFT, RIGHT };
enum { START, END };
enum { SHAPE, DISTANCE };
enum { BUILD_ROW_BYTES = 96 }; /* The most memory for each row while the index is built. */

struct range_index {
    uint32_t row_count;  /* Zero if there is no index. */
    uint32_t leaf_count; /* A power of two above row_count. */
    int64_t *starts;     /* In ascending order. */
    /* Node 1 is the root, and node n has the children 2n and 2n + 1. The leaf after the last row
     * has the highest rank, so every search finds a leaf. */
    int64_t *ends;
    uint32_t *rows, *positions; /* The row at each position, and the position of each row. */
    struct box_tree tree;       /* In a join by boxes, it replaces all but row_count. */
};

struct join_range {
    struct exec *x;
    const struct plan_join_bound *bounds;
    struct program programs[2][2]; /* By bound and side. */
    struct range_index index;
    struct arena arena;
    bool is_tried;
    uint64_t left_count;
    struct vec limits[2];           /* The ranks of the last left batch. */
    const struct grid_space *space; /* It is NULL unless this is a join by boxes. */
    struct tree_box *boxes;         /* Those of the last left batch. */
    enum { LIMITS_UNKNOWN, LIMITS_KNOWN, LIMITS_FAILED } limits_state;
};

int join_range_open(struct exec *x, const struct plan_join_bound *bounds,
                    const struct join_range *original, struct join_range **out, struct err *err)
{
    struct join_range *range = op_alloc(x, sizeof *range);
    *range = (struct join_range){.x = x, .bounds = bounds, .is_tried = original != NULL};
    range->space = bounds[DISTANCE].type_oid ? NULL : item_space_of(bounds[SHAPE].type_oid);
    if (bug_if(!bounds[DISTANCE].type_oid && !range->space, err))
        return err->code;
    if (original)
        range->index = original->index;
    arena_init(&range->arena, x->env.account);
    for (int bound = START; bound <= END; bound++)
        for (int side = LEFT; side <= RIGHT; side++)
            if (program_open(x, bounds[bound].programs[side], &range->programs[bound][side], err))
                return err->code;
    *out = range;
    return 0;
}

void join_range_clear(struct join_range *range)
{
    if (!range)
        return;
    arena_done(&range->arena);
    arena_init(&range->arena, range->x->env.account);
    range->index.row_count = 0;
    range->left_count = 0;
    range->is_tried = false;
}

/* ---- ranks ---- */

static int64_t rank_value(uint32_t type, const struct vec *values, uint32_t row, struct buf *key)
{
    if (values->kind == PHYS_INT16)
        return ((const int16_t *)values->data)[row];
    if (values->kind == PHYS_INT32)
        return ((const int32_t *)values->data)[row];
    if (values->kind == PHYS_INT64 && type != TYPE_NUMERIC)
        return ((const int64_t *)values->data)[row];
    struct datum value = vec_datum(values, row);
    buf_reset(key);
    type_key_append(key, type, false, false, &value);
    buf_put_le64(key, 0);
    compute_tick(1);
    return (int64_t)(load_be64(key->data + 1) ^ UINT64_C(1) << 63); /* Byte 0 marks nulls. */
}

/* Computes both ranks of the live rows. A null gets the rank with the fewest matches. */
static int rank_rows(struct join_range *range, int side, struct batch *b, struct vec *ranks,
                     struct err *err)
{
    for (int bound = START; bound <= END; bound++) {
        struct vec values;
        uint32_t live = batch_count(b), n_ok;
        if (expr_eval(range->x->env.task, range->programs[bound][side].exec, b, live, &values,
                      b->arena, &n_ok, err))
            return err->code;
        vec_flatten(&values, b->sel, b->n_sel, b->arena);
        vec_alloc(&ranks[bound], PHYS_INT64, b->n_rows, b->arena);
        int64_t null_rank = (side == RIGHT) == (bound == START) ? INT64_MAX : INT64_MIN;
        struct buf key = compute_buf();
        for (uint32_t i = 0; i < live; i++) {
            uint32_t row = batch_row(b, i);
            ((int64_t *)ranks[bound].data)[row] =
                vec_is_null(&values, row)
                    ? null_rank
                    : rank_value(range->bounds[bound].type_oid, &values, row, &key);
        }
        buf_done(&key);
    }
    return compute_check(1 + batch_count(b) / 16, err);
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

static int build_tree(struct join_range *range, const struct row_store *right, struct err *err)
{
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
    range->index.row_count = rc ? 0 : right->n;
    arena_done(&scratch);
    return rc;
}

/* ---- building ---- */

static void fill_index(struct range_index *index, const struct row_store *ranks,
                       const struct row_order *order, struct arena *arena)
{
    uint32_t count = ranks->n, leaves = 1;
    while (leaves <= count)
        leaves *= 2;
    int64_t *ends = arena_alloc(arena, 2 * sizeof *ends * leaves);
    *index = (struct range_index){.row_count = count,
                                  .leaf_count = leaves,
                                  .starts = arena_alloc(arena, count * sizeof(int64_t)),
                                  .ends = ends,
                                  .rows = arena_alloc(arena, count * sizeof(uint32_t)),
                                  .positions = arena_alloc(arena, count * sizeof(uint32_t))};
    for (size_t node = 2 * (size_t)leaves - 1; node; node--) {
        if (node < leaves) {
            ends[node] = ends[2 * node] > ends[2 * node + 1] ? ends[2 * node] : ends[2 * node + 1];
        } else if (node - leaves >= count) {
            ends[node] = INT64_MAX;
        } else {
            uint32_t position = (uint32_t)(node - leaves), row = row_order_at(order, position);
            index->rows[position] = row;
            index->positions[row] = position;
            index->starts[position] = ((const int64_t *)ranks->cols[START].values.data)[row];
            ends[node] = ((const int64_t *)ranks->cols[END].values.data)[row];
        }
        if (node % 1024 == 0)
            compute_tick(100);
    }
}

static int build_index(struct join_range *range, const struct row_store *right, struct err *err)
{
    static const struct plan_sort_key by_start = {.column = START, .type_oid = TYPE_INT8};
    struct mem_account *account = range->x->env.account;
    struct row_store ranks;
    struct row_order order = {0};
    int rc = 0;
    row_store_init(&ranks, 2, account);
    while (!rc && ranks.n < right->n) {
        uint32_t count = right->n - ranks.n < BATCH_ROWS ? right->n - ranks.n : BATCH_ROWS;
        struct batch *b = row_store_batch(right, ranks.n, count, false, account);
        struct vec columns[2];
        struct batch ranked = {.n_rows = count, .n_cols = 2, .cols = columns, .arena = b->arena};
        rc = rank_rows(range, RIGHT, b, columns, err);
        if (!rc)
            row_store_add(&ranks, &ranked, NULL);
        batch_destroy(b);
    }
    if (!rc)
        rc = column_sort(&ranks, (struct sort_keys){&by_start, 1}, NULL, &order, err);
    if (!rc)
        fill_index(&range->index, &ranks, &order, &range->arena);
    free(order.words);
    row_store_clear(&ranks);
    return rc;
}

int join_range_prepare(struct join_range *range, const struct row_store *right, uint64_t left_count,
                       struct err *err)
{
    uint64_t rows_min = (uint64_t)OPTIMIZATION(range_join_rows);
    range->left_count += left_count;
    if (range->is_tried || range->left_count < rows_min || right->n < rows_min)
        return 0;
    range->is_tried = true;
    uint64_t row_bytes = range->space ? BOX_TREE_ROW_BYTES : BUILD_ROW_BYTES;
    if (!mem_has_room(range->x->env.account, right->n * row_bytes))
        return 0;
    return ignore_value_error((range->space ? build_tree : build_index)(range, right, err), err);
}

/* ---- searching ---- */

/* Returns the first candidate that is below `node` or to its right. */
static uint32_t search(const struct join_range *range, uint32_t left_row, size_t node)
{
    const struct range_index *index = &range->index;
    int64_t start_max = ((const int64_t *)range->limits[START].data)[left_row];
    int64_t end_min = ((const int64_t *)range->limits[END].data)[left_row];
    while (index->ends[node] < end_min)
        node = (node + 1) >> __builtin_ctzll(node + 1);
    while (node < index->leaf_count)
        node = 2 * node + (index->ends[2 * node] < end_min);
    size_t position = node - index->leaf_count;
    return position < index->row_count && index->starts[position] <= start_max
               ? index->rows[position]
               : KEY_NONE;
}

void join_range_forget_left(struct join_range *range)
{
    range->limits_state = LIMITS_UNKNOWN;
}

int join_range_find(struct join_range *range, struct batch *left, uint32_t *firsts, bool *is_used,
                    struct err *err)
{
    int rc = 0;
    if (range->index.row_count && range->limits_state == LIMITS_UNKNOWN) {
        if (range->space)
            range->boxes = arena_alloc(left->arena, left->n_rows * sizeof *range->boxes);
        rc = range->space ? find_boxes(range, LEFT, left, range->boxes, err)
                          : rank_rows(range, LEFT, left, range->limits, err);
        range->limits_state = rc ? LIMITS_FAILED : LIMITS_KNOWN;
    }
    *is_used = range->index.row_count && range->limits_state == LIMITS_KNOWN;
    for (uint32_t i = 0; *is_used && i < batch_count(left); i++)
        firsts[i] = range->space ? join_range_next(range, batch_row(left, i), KEY_NONE)
                                 : search(range, batch_row(left, i), 1);
    return ignore_value_error(rc, err);
}

uint32_t join_range_next(const struct join_range *range, uint32_t left_row, uint32_t right_row)
{
    if (range->space)
        return box_tree_next(&range->index.tree, &range->boxes[left_row], right_row);
    return search(range, left_row,
                  (size_t)range->index.leaf_count + range->index.positions[right_row] + 1);
}
