/* array_table.h: the elements of one array by their number, for a variable that a loop works on.
 *
 * In the flat form (array.h) an element is found at once only where all have one width and none is
 * null: such an array is *dense*. Of any other a table is made when it is needed, with a copy of
 * each element. Elements are then replaced in the table alone, which is *ahead* until the flat form
 * is made anew.
 *
 * Invariants
 * 1. The flat form always has the right dimensions: an element that is added goes into both.
 * 2. A dense array is never behind its table.
 * 3. Who changes the flat form in another way calls array_table_forget.
 */
#ifndef CAIRN_TYPES_TYPE_ARRAY_TABLE_H
#define CAIRN_TYPES_TYPE_ARRAY_TABLE_H

#include "types/type/array.h"

enum { ARRAY_HEAD_BYTES = 8, ARRAY_DIM_BYTES = 8, ARRAY_LENGTH_BYTES = 4 };

/* Where subscripts lead. */
struct array_place {
    uint32_t number, count; /* of the element, from 0; of all */
    uint32_t head_bytes;    /* before the first */
};

/* False: the array has no such element. */
static inline bool array_place(const struct bytes_view *v, const int32_t *at, uint32_t n,
                               struct array_place *out)
{
    uint64_t number = 0, count = 1;
    uint32_t head_bytes = ARRAY_HEAD_BYTES + n * ARRAY_DIM_BYTES;
    if (v->len <= head_bytes || v->len <= VIEW_INLINE || load_le32(v->ptr + 4) != n)
        return false;
    for (size_t k = 0; k < n; k++) {
        const uint8_t *dim = v->ptr + ARRAY_HEAD_BYTES + k * ARRAY_DIM_BYTES;
        uint64_t len = load_le32(dim),
                 place = (uint64_t)(at[k] - (int64_t)(int32_t)load_le32(dim + 4));
        count *= len;
        if (place >= len || count > ARRAY_ELEMENTS_MAX)
            return false;
        number = number * len + place;
    }
    *out = (struct array_place){(uint32_t)number, (uint32_t)count, head_bytes};
    return true;
}

/* Where the element's value begins, if the array is a dense one of this width; else 0. */
static inline size_t array_dense_offset(const struct bytes_view *v, const struct array_place *p,
                                        uint32_t width)
{
    size_t step = ARRAY_LENGTH_BYTES + (size_t)width;
    return v->len == p->head_bytes + p->count * step
               ? p->head_bytes + p->number * step + ARRAY_LENGTH_BYTES
               : 0;
}

/* An element as an array holds it. */
struct array_cell {
    uint8_t *bytes;
    int32_t len;   /* -1: null */
    uint32_t room; /* in a table: what `bytes` may take */
};

/* It borrows from *value, which it may give another form. */
struct array_cell array_cell_of(uint32_t elem, struct datum *value, struct arena *arena);

struct array_table {
    struct arena arena;
    struct array_cell *cells; /* NULL: not made */
    uint32_t n, capacity;
    size_t bytes; /* of the elements in the flat form that it stands for */
    bool was_asked, is_ahead;
};

void array_table_init(struct array_table *t, struct mem_account *account);
void array_table_forget(struct array_table *t); /* frees all; it may be used again */

/* As array_element. A long value is borrowed until the array changes. */
bool array_table_get(struct array_table *t, const struct bytes_view *flat, const int32_t *at,
                     uint32_t n, struct datum *out);
/* These two return false, having changed no element, when there is no room. */
bool array_table_set(struct array_table *t, const struct bytes_view *flat, uint32_t number,
                     struct array_cell cell);
/* Before the flat form gets the same. */
bool array_table_add(struct array_table *t, struct array_cell cell);
void array_table_drop_last(struct array_table *t);
/* Most of its memory holds what was replaced. */
bool array_table_is_wasteful(const struct array_table *t);
/* The array as the table has it. False: no room. */
bool array_table_flatten(const struct array_table *t, const struct bytes_view *flat,
                         struct arena *arena, struct datum *out);

#endif
