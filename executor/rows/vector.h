/* vector.h: gathering, hashing and comparing the rows of column vectors. */
#ifndef CAIRN_EXECUTOR_ROWS_VECTOR_H
#define CAIRN_EXECUTOR_ROWS_VECTOR_H

#include "base/column.h"
#include "base/hash.h"
#include "types/type/type.h"

/* dst: FLAT of n rows; takes src's (FLAT) rows idx[i]; UINT32_MAX = null. copy: long bytes into the
 * arena. */
void vec_gather(struct vec *dst, const struct vec *src, const uint32_t *idx, uint32_t n, bool copy,
                struct arena *arena);
/* to[i] = from[sel[i]] (sel NULL: from[i]) for n values of `width` bytes. */
void values_select(void *to, const void *from, size_t width, const uint16_t *sel, uint32_t n);
/* Some rows of b, in its memory, with vectors of their own: flattening them for these rows leaves
 * b's as they are. */
struct batch batch_view(const struct batch *b, const uint16_t *sel, uint32_t n_sel);
/* Drops rows from n on. */
void batch_cut(struct batch *b, uint32_t n);
/* Long texts piece by piece, giving way. Only nodes of one build compare such hashes. */
uint64_t hash_text(const uint8_t *p, size_t len);
/* Hash of rows' key columns (canonical form) and their equality. */
void keys_hash(const struct vec *keys, uint32_t n_keys, uint32_t n_rows, uint64_t *hashes);
bool keys_equal(const struct vec *a, uint32_t i, const struct vec *b, uint32_t j, uint32_t n_keys,
                bool nulls_equal);
/* Puts a value into row `row` of a FLAT vector whatever numeric form either has: the vector is
 * turned to `num` when they differ. */
void vec_put_value(struct vec *v, uint32_t row, uint32_t type, const struct datum *value,
                   struct arena *arena);

/* ---- hash table from key rows to numbers, asked row by row (batches: key_table.h) ---- */
struct row_table {
    uint32_t *slots; /* entry + 1 */
    uint32_t mask;
    uint32_t n, cap;
    uint64_t *hashes;   /* by entry */
    struct datum *keys; /* n_keys a entry */
    uint32_t n_keys;
    struct arena *arena;
    uint64_t charged_bytes; /* to the arena's account, for what lies outside the arena */
};
/* `used` bytes of `old` in a new array of `bytes`; old is freed. */
void *grow_array(void *old, size_t used, size_t bytes);
/* To be given back by free(); every byte is `fill`. Gives way. */
void *alloc_filled(size_t bytes, uint8_t fill);
void row_table_init(struct row_table *t, uint32_t n_keys, struct arena *arena);
void row_table_done(struct row_table *t);
/* Entry of a row's key (nulls equal), made when absent and `add`; UINT32_MAX when absent. *added
 * tells. */
uint32_t row_table_find(struct row_table *t, const struct vec *keys, uint32_t row, uint64_t hash,
                        bool add, bool *added);

#endif
