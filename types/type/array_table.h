/* array_table.h: constant-time access to the elements of an array variable that a loop works on.
 *
 * In the flat array format (array.h), an element can be addressed directly only if all elements
 * have the same width and none is NULL. Such an array is called dense. For any other array, a table
 * with a copy of each element is built on demand. Assignments then update only the table, which is
 * said to be ahead until the flat array is rebuilt.
 *
 * Invariants:
 * 1. The flat array always has the correct dimensions, because an appended element is added to
 *    both.
 * 2. The table of a dense array is never ahead.
 * 3. Code that changes the flat array in any other way must call array_table_forget.
 */
#ifndef CAIRN_TYPES_TYPE_ARRAY_TABLE_H
#define CAIRN_TYPES_TYPE_ARRAY_TABLE_H

#include "types/type/array.h"

enum { ARRAY_HEAD_BYTES = 8, ARRAY_DIM_BYTES = 8, ARRAY_LENGTH_BYTES = 4 };

/* The location of the element that a list of subscripts selects. */
struct array_place {
    /* The zero-based index of the element, and the total number of elements. */
    uint32_t number, count;
    uint32_t head_bytes; /* The size of the array header, which precedes the first element. */
};

/* Resolves the n subscripts `at` in the flat array `v`. Returns false if the array has no such
 * element. */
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

/* Returns the byte offset of the element's value if the array is dense with elements of `width`
 * bytes, and 0 otherwise. */
static inline size_t array_dense_offset(const struct bytes_view *v, const struct array_place *p,
                                        uint32_t width)
{
    size_t step = ARRAY_LENGTH_BYTES + (size_t)width;
    return v->len == p->head_bytes + p->count * step
               ? p->head_bytes + p->number * step + ARRAY_LENGTH_BYTES
               : 0;
}

/* One element in the representation that an array stores. */
struct array_cell {
    uint8_t *bytes;
    int32_t len;   /* The length in bytes, or -1 for NULL. */
    uint32_t room; /* The capacity of `bytes`, for a cell that belongs to a table. */
};

/* Returns the cell for *value. The cell points into *value, which may be converted to another
 * representation. */
struct array_cell array_cell_of(uint32_t elem, struct datum *value, struct arena *arena);

struct array_table {
    struct arena arena;
    struct array_cell *cells; /* The elements, or NULL if the table has not been built. */
    uint32_t n, capacity;
    size_t bytes; /* The total size that the elements would have in the flat format. */
    bool was_asked, is_ahead;
};

void array_table_init(struct array_table *t, struct mem_account *account);
/* Frees the table's memory. The table can be used again afterwards. */
void array_table_forget(struct array_table *t);

/* Fetches an element like array_element, using the table when that is faster. Out-of-line bytes in
 * *out stay valid until the array changes. */
bool array_table_get(struct array_table *t, const struct bytes_view *flat, const int32_t *at,
                     uint32_t n, struct datum *out);
/* Replaces element `number` in the table. Returns false, with no element changed, if memory runs
 * out or the array would be too large. */
bool array_table_set(struct array_table *t, const struct bytes_view *flat, uint32_t number,
                     struct array_cell cell);
/* Appends an element to the table. The caller must then append it to the flat array. Returns false,
 * with no element changed, if there is no room. */
bool array_table_add(struct array_table *t, struct array_cell cell);
void array_table_drop_last(struct array_table *t);
/* Returns true if most of the table's memory is occupied by values that have been replaced. */
bool array_table_is_wasteful(const struct array_table *t);
/* Builds a flat array from the table's elements and the header of `flat`. Returns false if memory
 * runs out. */
bool array_table_flatten(const struct array_table *t, const struct bytes_view *flat,
                         struct arena *arena, struct datum *out);

#endif
