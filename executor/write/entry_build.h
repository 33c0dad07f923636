/* entry_build.h: computes the entries that existing rows have in a new index, or in all physical
 * tables of a rewritten table. The caller sorts and stores them. */
#ifndef CAIRN_EXECUTOR_WRITE_ENTRY_BUILD_H
#define CAIRN_EXECUTOR_WRITE_ENTRY_BUILD_H

#include "executor/exec.h"

/* Physical tables are numbered as in the plan. The table is 0, and its secondary indexes follow. */
struct entry_sink {
    void *ctx;
    const bool *is_wanted; /* A flag for each physical table. */
    /* Takes entries. For an ordered index, they correspond to the rows of the source's last batch,
     * and a row without an entry has an empty key. */
    int (*add)(void *ctx, uint32_t index, const struct kv_write *entries, struct err *err);
    /* Takes the place of `add` for a vector index, whose entries depend on its centroids. */
    int (*add_point)(void *ctx, uint32_t index, const struct bytes_view *row_key,
                     const float *point, struct err *err);
    /* Stores all entries, after which exclusion constraints are checked. It may be NULL. */
    int (*store)(void *ctx, struct err *err);
    /* If this is not NULL, nothing is added. Instead, the first row with this key in a wanted index
     * is reported with unique_violation (23505). */
    const struct buf *duplicate;
};

/* Passes the entries of all rows of env->source to `sink`. `plan` comes from plan_fill. */
int exec_build_entries(const struct plan *plan, const struct exec_env *env,
                       const struct entry_sink *sink, struct err *err) MUST_CHECK;

#endif
