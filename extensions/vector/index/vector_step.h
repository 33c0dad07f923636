/* vector_step.h: one transaction that reorganizes or fills a vector index beside its writers
 * (vector-indexes.md, Q4 to Q8). */
#ifndef CAIRN_EXTENSIONS_VECTOR_INDEX_VECTOR_STEP_H
#define CAIRN_EXTENSIONS_VECTOR_INDEX_VECTOR_STEP_H

#include "extensions/vector/index/vector_directory.h"

struct vector_step {
    /* The caller of vector_step_run sets these members. */
    struct vector_txn *owner;
    struct vector_index index;
    struct arena *arena;

    struct kv_read read;
    struct vector_directory *directory;
    void *scratch; /* For vector_directory_route. */
    /* The planned moves. An old key is empty if the row has no entry yet. */
    struct vector_rows locators, entries;
    struct item_list old_keys;
    uint32_t moved_count, skipped_count;
};

/* Takes a snapshot, loads the directory and calls `fn`. A step that writes first waits for the
 * other steps that write. */
int vector_step_run(struct vector_step *step, bool writes, vector_step_fn *fn, void *arg,
                    struct err *err) MUST_CHECK;
/* Plans to move an entry from partition number `from`, which may be VECTOR_NO_PARTITION, to the
 * partition at `position` in the directory. A step can plan BATCH_ROWS moves. */
void vector_step_plan_move(struct vector_step *step, const struct bytes_view *row_key,
                           const float *point, uint32_t from, uint32_t position);
/* Makes the planned moves. A row that has been written since the snapshot needs none. A row that is
 * being written counts as skipped. */
int vector_step_move(struct vector_step *step, struct err *err) MUST_CHECK;
/* Acts as vector_step_move for rows that were planned without an entry, but leaves out those that
 * have one. */
int vector_step_fill(struct vector_step *step, struct err *err) MUST_CHECK;
/* Appends the smallest key above all rows of one tablet of the table, unless that has no rows. */
int vector_step_find_end(struct vector_step *step, uint16_t shard, struct buf *end,
                         struct err *err) MUST_CHECK;
/* Removes the retired partitions that are empty and unused. */
int vector_step_remove_retired(struct vector_step *step, struct err *err) MUST_CHECK;

#endif
