/* sorted_set.c: sorted pages in a spill, with an index in memory. */
#include "executor/sorted_set.h"

#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/runtime/compute.h"

enum { INDEX_ROOM_SHARE = 8 };

struct sorted_set {
    struct exec *x;
    struct sort_keys keys;
    struct sorter sorter;
    struct spill *file;
    /* For each page, its last row and then the offset at which it ends. */
    struct row_store index;
    struct vec *index_columns;
};

struct sorted_set *sorted_set_create(struct exec *x, struct sort_keys keys)
{
    struct sorted_set *set = mem_alloc(sizeof *set);
    *set = (struct sorted_set){.x = x, .keys = keys, .file = spill_create(x)};
    set->index_columns = mem_zalloc(keys.count + 1, sizeof *set->index_columns);
    sorter_init(&set->sorter, x, keys.count, keys);
    row_store_init(&set->index, keys.count + 1, x->env.account);
    return set;
}

void sorted_set_destroy(struct sorted_set *set)
{
    if (!set)
        return;
    sorter_clear(&set->sorter);
    spill_destroy(set->file);
    row_store_clear(&set->index);
    free(set->index_columns);
    free(set);
}

int sorted_set_add(struct sorted_set *set, struct batch *rows, struct err *err)
{
    return sorter_add(&set->sorter, rows, err);
}

int sorted_set_add_run(struct sorted_set *set, struct spill *take_run, struct err *err)
{
    return sorter_add_run(&set->sorter, take_run, err);
}

int sorted_set_absorb(struct sorted_set *set, struct sorted_set *other, struct err *err)
{
    struct spill *pages = other->file;
    other->file = NULL;
    return sorted_set_add_run(set, pages, err);
}

static int write_pages(struct sorted_set *set, struct batch *rows, uint32_t page_rows,
                       struct err *err)
{
    uint16_t *numbers = arena_alloc(rows->arena, rows->n_rows * sizeof *numbers);
    uint16_t *last_rows = arena_alloc(rows->arena, rows->n_rows * sizeof *last_rows);
    struct batch entries = {.n_rows = rows->n_rows,
                            .n_cols = rows->n_cols + 1,
                            .sel = last_rows,
                            .cols = arena_array(rows->arena, struct vec, rows->n_cols + 1),
                            .arena = rows->arena};
    struct vec *ends = &entries.cols[rows->n_cols];
    memcpy(entries.cols, rows->cols, rows->n_cols * sizeof *rows->cols);
    vec_alloc(ends, PHYS_INT64, rows->n_rows, rows->arena);
    for (uint32_t row = 0, first = 0; row < rows->n_rows; row++) {
        numbers[row] = (uint16_t)row;
        if (row + 1 - first < page_rows && row + 1 < rows->n_rows)
            continue;
        struct batch page = batch_view(rows, numbers + first, row + 1 - first);
        if (compute_check(page.n_sel / 8, err) || spill_put(set->file, &page, err))
            return err->code;
        ((uint64_t *)ends->data)[row] = spill_offset(set->file);
        last_rows[entries.n_sel++] = (uint16_t)row;
        first = row + 1;
    }
    row_store_add(&set->index, &entries, NULL);
    return 0;
}

int sorted_set_finish(struct sorted_set *set, uint64_t *spilled_bytes, struct err *err)
{
    uint64_t index_bytes_max = mem_room(set->x->env.account) / INDEX_ROOM_SHARE;
    struct batch *rows;
    int rc = sorter_finish(&set->sorter, err);
    while (!rc && !(rc = sorter_next(&set->sorter, BATCH_ROWS, &rows, err)) && rows) {
        bool has_room = row_store_bytes(&set->index) < index_bytes_max;
        uint32_t page_rows = has_room ? (uint32_t)OPTIMIZATION(in_set_page_rows) : BATCH_ROWS;
        rc = write_pages(set, rows, page_rows, err);
        batch_destroy(rows);
    }
    *spilled_bytes += set->sorter.spilled_bytes + spill_bytes(set->file);
    sorter_clear(&set->sorter);
    for (uint32_t c = 0; set->index.n && c < set->index.n_cols; c++)
        set->index_columns[c] = set->index.cols[c].values;
    return rc;
}

uint32_t sorted_set_page_count(const struct sorted_set *set)
{
    return set->index.n;
}

int sorted_set_read_page(struct sorted_set *set, uint32_t number, struct batch **out,
                         struct err *err)
{
    const uint64_t *ends = set->index_columns[set->keys.count].data;
    return spill_read_at(set->file, number ? ends[number - 1] : 0, ends[number], out, err);
}

/* Returns the first of the rows [low, high) of `sorted` that does not sort before the given row, or
 * `high`. The search widens from `low`, because the answer is usually near. */
static uint32_t search(const struct sorted_set *set, const struct vec *sorted, uint32_t low,
                       uint32_t high, const struct batch *rows, uint32_t row)
{
    for (uint64_t reach = 0; low < high; reach = reach < high ? 4 * reach + 1 : reach) {
        uint32_t half = (high - low) / 2, middle = low + (reach < half ? (uint32_t)reach : half);
        if (sort_keys_compare(set->keys, sorted, middle, rows->cols, row) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static int find_in_order(struct sorted_set *set, const struct batch *rows,
                         const struct row_order *order, bool *is_found, struct err *err)
{
    struct batch *page = NULL;
    for (uint32_t i = 0, number = 0, at = 0; i < batch_count(rows) && !compute_over(1); i++) {
        uint32_t row = batch_row(rows, row_order_at(order, i));
        uint32_t wanted = search(set, set->index_columns, number, set->index.n, rows, row);
        if (wanted == set->index.n)
            break;
        if (!page || wanted != number) {
            batch_destroy(page);
            number = wanted;
            at = 0;
            if (sorted_set_read_page(set, number, &page, err))
                return err->code;
        }
        at = search(set, page->cols, at, page->n_rows - 1, rows, row);
        is_found[row] = sort_keys_compare(set->keys, page->cols, at, rows->cols, row) == 0;
    }
    batch_destroy(page);
    return compute_check(0, err);
}

int sorted_set_find(struct sorted_set *set, struct batch *rows, bool *is_found, struct err *err)
{
    if (!set->index.n || !batch_count(rows))
        return 0;
    struct row_store copy;
    struct row_order order = {0};
    row_store_init(&copy, set->keys.count, set->x->env.account);
    row_store_add(&copy, rows, NULL);
    int rc = column_sort(&copy, set->keys, NULL, &order, err);
    row_store_clear(&copy);
    if (!rc)
        rc = find_in_order(set, rows, &order, is_found, err);
    free(order.words);
    return rc;
}
