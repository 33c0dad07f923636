/* vector.h: gathering, hashing and comparing the rows of column vectors. */
#ifndef CAIRN_EXECUTOR_ROWS_VECTOR_H
#define CAIRN_EXECUTOR_ROWS_VECTOR_H

#include "base/column.h"
#include "base/hash.h"
#include "types/type/type.h"

/* Makes `dst` a flat vector of `n` rows in which row i is row idx[i] of the flat vector `src`. An
 * index of UINT32_MAX produces a null. If `copy` is true, long strings are copied into `arena`. */
void vec_gather(struct vec *dst, const struct vec *src, const uint32_t *idx, uint32_t n, bool copy,
                struct arena *arena);
/* Makes `dst` a flat copy of the `n` ascending `rows` of a vector of any form, including its long
 * strings. Nothing but the copy is allocated in `arena`. */
void vec_copy_rows(struct vec *dst, const struct vec *src, const uint16_t *rows, uint32_t n,
                   struct arena *arena);
/* Copies the strings of up to VIEW_SHORT_BYTES bytes into one allocation, and makes their views
 * point there. Returns false if there are longer strings, which the caller must copy. */
enum { VIEW_SHORT_BYTES = 256 };
bool views_copy_short(struct bytes_view *views, uint32_t n, struct arena *arena);
/* Copies `n` values of `width` bytes so that to[i] = from[sel[i]], or from[i] if `sel` is NULL. */
void values_select(void *to, const void *from, size_t width, const uint16_t *sel, uint32_t n);
/* Returns a view of the rows `sel` of `b`. The view shares the batch's memory but has its own
 * vector headers, so flattening the view's vectors does not change those of `b`. */
struct batch batch_view(const struct batch *b, const uint16_t *sel, uint32_t n_sel);
/* Moves the live rows together and removes the selection, so that vectors made for the batch later
 * are short. Decodes all columns, but copies no strings. Does nothing if no row is live. */
void batch_close_gaps(struct batch *b);
/* Truncates the batch by dropping row `n` and all later rows. */
void batch_cut(struct batch *b, uint32_t n);
/* Hashes a string. A long string is hashed in pieces, and the function yields between them. The
 * hash is not stable across versions, so only nodes of the same build may compare results. */
uint64_t hash_text(const uint8_t *p, size_t len);
/* keys_hash computes a hash for each row of the key columns. keys_equal compares row `i` of `a`
 * with row `j` of `b`. The key columns must be in canonical form. */
void keys_hash(const struct vec *keys, uint32_t n_keys, uint32_t n_rows, uint64_t *hashes);
bool keys_equal(const struct vec *a, uint32_t i, const struct vec *b, uint32_t j, uint32_t n_keys,
                bool nulls_equal);
/* Stores a value in row `row` of a flat vector. If the value and the vector use different numeric
 * representations, the vector is first converted to the general `num` representation. */
void vec_put_value(struct vec *v, uint32_t row, uint32_t type, const struct datum *value,
                   struct arena *arena);

/* A hash table that numbers distinct keys and is probed one row at a time. See key_table.h for a
 * table that processes whole batches. */
struct row_table {
    uint32_t *slots; /* Each slot holds an entry number plus 1, or 0 if it is empty. */
    uint32_t mask;
    uint32_t n, cap;
    uint64_t *hashes;   /* The hash of each entry. */
    struct datum *keys; /* The key values, with n_keys values per entry. */
    uint32_t n_keys;
    struct arena *arena;
    /* The memory outside the arena that is charged to the arena's account. */
    uint64_t charged_bytes;
};
/* Allocates an array of `bytes` bytes, copies the first `used` bytes of `old` into it, and frees
 * `old`. */
void *grow_array(void *old, size_t used, size_t bytes);
/* Allocates `bytes` bytes and sets each to `fill`. May yield. Release the result with free(). */
void *alloc_filled(size_t bytes, uint8_t fill);
void row_table_init(struct row_table *t, uint32_t n_keys, struct arena *arena);
void row_table_done(struct row_table *t);
/* Returns the entry number for the key in row `row`, treating nulls as equal. If the key is absent,
 * adds it if `add` is true and otherwise returns UINT32_MAX. Sets *added to whether it was added.
 */
uint32_t row_table_find(struct row_table *t, const struct vec *keys, uint32_t row, uint64_t hash,
                        bool add, bool *added);

#endif
