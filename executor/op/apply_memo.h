/* apply_memo.h: caches the rows that the inner plan of an APPLY returned for given outer values,
 * like PostgreSQL's Memoize node.
 *
 * A result is reused only if it was read to its end. The cache stops growing at a share of the
 * statement's memory limit, and lookups stop if the hit rate is very low.
 */
#ifndef CAIRN_EXECUTOR_OP_APPLY_MEMO_H
#define CAIRN_EXECUTOR_OP_APPLY_MEMO_H

#include "executor/exec_int.h"
#include "executor/rows/row_store.h"

struct memo_rows {
    uint32_t first, n;
    bool is_whole;
};

struct apply_memo {
    struct arena arena;
    struct row_table values;
    struct memo_rows *answers; /* The cached result for each entry of `values`. */
    uint32_t cap;
    struct row_store rows;
    uint64_t n_asked, n_known;
    /* The remaining fields describe the current outer row. */
    /* The result that is being recorded, or NULL if the rows are not cached. */
    struct memo_rows *learning;
    /* On a cache hit, is_whole is set and this is the range of rows left to return. */
    struct memo_rows rest;
};

void apply_memo_init(struct apply_memo *m, uint32_t n_cols, struct mem_account *account);
/* Frees all memory of the cache and leaves it empty and reusable. There is no separate destructor.
 */
void apply_memo_clear(struct apply_memo *m);
/* Starts a new outer row with the given values. Returns true on a cache hit. If it returns false,
 * the caller must restart the inner plan for these values. */
bool apply_memo_begin(struct apply_memo *m, const struct datum *values, uint32_t n,
                      struct arena *scratch);
/* Returns the next batch for the current outer row, either from the cache or from `inner`. Rows
 * read from `inner` are added to the cache if there is room. */
int apply_memo_next(struct apply_memo *m, struct op *inner, uint32_t rows_max, struct batch **out,
                    struct err *err) MUST_CHECK;

#endif
