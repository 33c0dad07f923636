/* vector_verify.c: computes the rows that a vector index should have, and looks them up. */
#include "extensions/vector/index/vector_verify.h"

#include "base/runtime/compute.h"
#include "extensions/vector/index/vector_directory.h"

struct expected {
    struct vector_rows rows;
    uint32_t matched;
};

static int compare_row(void *arg, struct vector_row *row, struct err *err)
{
    struct expected *e = arg;
    e->matched += view_equal(&row->payload, &e->rows.payloads.items[row->position]);
    return 0;
}

int vector_verify(const struct vector_index *index, const struct kv_read *read,
                  const struct item_list *row_keys, const float *points, uint64_t *matched,
                  uint64_t *missing, struct err *err)
{
    struct arena *arena = row_keys->arena;
    struct item_list locators = {.arena = arena};
    struct expected e = {vector_rows_make(arena)};
    struct vector_directory *d;
    uint32_t *numbers = arena_array(arena, uint32_t, row_keys->n + 1);
    for (uint32_t i = 0; i < row_keys->n; i++)
        item_list_push(&locators, vector_layout_key(VECTOR_LOCATOR, 0, &row_keys->items[i], arena));
    if (vector_layout_locate(index, read, &locators, numbers, err) ||
        vector_directory_get(index, read, &d, err))
        return err->code;
    for (size_t i = 0; i < row_keys->n; i++) {
        uint32_t at = vector_directory_find(d, numbers[i]);
        if (at != VECTOR_NO_PARTITION)
            vector_rows_add_entry(&e.rows, &d->space, numbers[i], vector_directory_centroid(d, at),
                                  &row_keys->items[i], points + i * d->space.stride);
        compute_tick(d->space.width / 32);
    }
    vector_directory_unref(d);
    if (vector_layout_look_up(index, read, &e.rows.keys, compare_row, &e, err))
        return err->code;
    *matched += e.rows.keys.n + e.matched;
    *missing += row_keys->n - e.matched;
    return 0;
}

int vector_verify_directory(const struct vector_index *index, const struct kv_read *read,
                            struct arena *arena, uint64_t *matched, uint64_t *missing,
                            struct err *err)
{
    enum { ROWS_AT_ONCE = 128 };
    struct vector_directory *d;
    if (vector_directory_get(index, read, &d, err))
        return err->code;
    uint32_t wrong_count = 0;
    int rc = 0;
    for (uint32_t i = 0; !rc && i < d->count; arena_reset(arena)) {
        struct expected e = {vector_rows_make(arena)};
        for (; i < d->count && e.rows.keys.n < ROWS_AT_ONCE; i++) {
            const struct vector_partition *p = &d->partitions[i];
            if (p->number < VECTOR_FIRST_TRAINED)
                continue;
            vector_rows_add_partition(&e.rows, p->number, p->state, p->planned_size);
            vector_rows_add_centroid(&e.rows, &d->space, p->number,
                                     vector_directory_centroid(d, i));
        }
        rc = vector_layout_look_up(index, read, &e.rows.keys, compare_row, &e, err);
        wrong_count += e.rows.keys.n - e.matched;
    }
    *matched += d->row_count - wrong_count;
    *missing += wrong_count;
    vector_directory_unref(d);
    return rc;
}
