/* lsm_read.h: finding the version of a key a reader sees; shared by points and scans.
 *
 * Every source is asked (newest first, skipping those whose timestamps cannot win): the newest
 * version <= ts over all of them is the answer, so nothing relies on the order in which versions
 * of a key were written.
 */
#ifndef CAIRN_STORAGE_LSM_LSM_READ_H
#define CAIRN_STORAGE_LSM_LSM_READ_H

#include "storage/lsm/lsm_int.h"

/* Where a version lies: in a memtable (which the snapshot pins) or in a pinned block. Neither:
 * not found. */
struct lsm_found {
    hlc_time ts;
    const struct mem_node *node;
    struct sst_block *block;
    uint32_t row;
    struct lsm_file *file; /* of block; borrowed from the snapshot */
};

static inline bool lsm_found_any(const struct lsm_found *f)
{
    return f->node || f->block;
}
static inline bool lsm_found_deleted(const struct lsm_found *f)
{
    return f->node ? f->node->deleted : sst_block_is_deleted(f->block, f->row);
}
static inline bool mem_node_inherits(const struct mem_node *n)
{
    return !n->deleted && row_inherits(mem_node_row(n), n->row_len);
}
static inline void lsm_found_done(struct lsm_found *f)
{
    if (f->block)
        sst_cached_unref(&f->block->cached);
    *f = (struct lsm_found){0};
}

/* Returns the file of the run whose key range includes `key`, or NULL. */
struct lsm_file *lsm_run_find_file(const struct lsm_run *run, const void *key, uint32_t key_len);
int lsm_find(struct task *task, const struct lsm_snapshot *s, const void *key, uint32_t key_len,
             hlc_time ts, sst_columns wanted, struct sst_reads *reads, struct lsm_found *out,
             struct err *err) MUST_CHECK;
/* Does what lsm_find does, but first tries the block of `earlier`, which may be NULL. That is the
 * result for a lower key with the same columns, and its block is still pinned. */
int lsm_find_after(struct task *task, const struct lsm_snapshot *s, const struct lsm_found *earlier,
                   const void *key, uint32_t key_len, hlc_time ts, sst_columns wanted,
                   struct sst_reads *reads, struct lsm_found *out, struct err *err) MUST_CHECK;
/* Its row in row format; of a tombstone the key it moved to. wanted: for each column of the schema
 * whether the row must have it; NULL: all. The snapshot is needed only for inherited values. */
int lsm_found_append(struct task *task, const struct lsm_snapshot *s, const struct lsm_found *f,
                     const struct kv_schema *schema, const bool *wanted, struct buf *row,
                     struct err *err) MUST_CHECK;
/* Calls lsm_inherit_resolve for a reference that was read from `f`. */
int lsm_found_resolve(struct task *task, const struct lsm_snapshot *snapshot,
                      const struct lsm_found *f, uint32_t column_id, struct sst_reads *reads,
                      struct arena *arena, struct datum *value, struct err *err) MUST_CHECK;

#endif
