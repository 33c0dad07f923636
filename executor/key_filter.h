/* key_filter.h: runtime join filters on integer keys.
 *
 * When the build side of a hash join is complete, the join gives a filter to the scans below its
 * probe side. A row that fails the filter has no join partner.
 *
 * A filter consists of the minimum and maximum key, which the storage layer tests against zone maps
 * and packed values, and a bitmap, which the scan tests before it decodes any other column. If the
 * keys are dense, each key has its own bit. The filter is then exact, and the number of set bits
 * before a key's bit is a perfect hash of the key. Otherwise keys share bits by their hash, as in a
 * Bloom filter.
 *
 * A filter is valid for one build of the hash table. It is immutable, so cores may share it.
 *
 * See Barber et al., "Memory-efficient hash joins" (concise array tables).
 */
#ifndef CAIRN_EXECUTOR_KEY_FILTER_H
#define CAIRN_EXECUTOR_KEY_FILTER_H

#include "base/column.h"

struct op;

/* The maximum size of a sparse exact bitmap, which is built only for a large probe side. */
enum { KEY_FILTER_SPARSE_WORDS_MAX = 1 << 21 };

struct key_word {
    uint32_t bits;
    uint32_t before; /* In an exact filter, the number of bits set in all earlier words. */
};

struct key_filter {
    uint8_t kind; /* The keys' enum phys_kind, or 0 if there is no filter. */
    bool exact;
    int64_t min, max;
    uint32_t n_keys; /* In an exact filter, the number of distinct keys. */
    uint32_t n_words;
    struct key_word *words;
    uint64_t charged_bytes;
};

/* Returns true if values of `type` are stored as integers and are equal exactly when those integers
 * are equal, so that a filter can be built for them. */
bool key_filter_suits(uint32_t type);
/* Builds a filter from `keys`, a flat vector of any length. Leaves filter->kind 0 if the keys are
 * not integers or none is non-null. `rows_probed` estimates how many rows will be tested. A higher
 * estimate justifies a larger bitmap. */
void key_filter_init(struct key_filter *filter, const struct vec *keys, double rows_probed,
                     struct mem_account *account);
void key_filter_done(struct key_filter *filter, struct mem_account *account);
/* Returns the filter's maximum key as a datum if `upper` is true, and otherwise its minimum key. */
struct datum key_filter_bound(const struct key_filter *filter, bool upper);

/* Returns whether `key` lies within the bounds and passes the bitmap. A scan that has the filter
 * then keeps all rows with that key. */
bool key_filter_admits(const struct key_filter *filter, const struct datum *key);
/* Removes the rows that fail the filter from the batch's selection. Flattens the tested column. */
void key_filter_apply(const struct key_filter *filter, struct batch *b, uint32_t column);
/* Acts as key_filter_apply, but also removes the rows outside the bounds. */
void key_filter_keep_admitted(const struct key_filter *filter, struct batch *b, uint32_t column);
/* Maps `n` keys of a flat vector to their ranks in an exact filter. A rank is less than
 * filter->n_keys, or is KEY_NONE for a null or absent key. The i-th key is in row first + sel[i],
 * or in row first + i if `sel` is NULL. */
void key_filter_rank(const struct key_filter *filter, const struct vec *keys, uint32_t first,
                     const uint16_t *sel, uint32_t n, uint32_t *ranks);

/* Finds the scan to which a filter on output column *column of `op` can be pushed down. The column
 * must come from the scan unchanged, and removing the scan's rows with certain values must remove
 * only the rows of `op` with those values. Returns the scan and sets *column to the scan's column
 * number, or returns NULL if there is no such scan. */
struct op *key_filter_target(struct op *op, uint32_t *column);
/* Like key_filter_target, but also follows every branch of an APPEND, and both inputs of an inner
 * hash join on the column. Calls `visit` for each scan that it finds, and for each aggregation on
 * the way (op/aggregate.h). */
typedef void key_filter_visit_fn(void *ctx, struct op *scan, uint32_t column);
void key_filter_visit_targets(struct op *op, uint32_t column, key_filter_visit_fn *visit,
                              void *ctx);
/* Returns about how many rows those scans would test, or 0 if there is no such scan. */
double key_filter_estimate_tests(struct op *op, uint32_t column);

#endif
