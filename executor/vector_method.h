/* vector_method.h: the interface to the index method that orders rows by distance, which the
 * extension vector implements (vector-indexes.md).
 *
 * The method decides what an index stores and how it is searched. The core reads the table, runs
 * the transactions, and schedules builds and maintenance. It passes points on without looking at
 * them. No function is called for each row of a statement that searches or writes.
 */
#ifndef CAIRN_EXECUTOR_VECTOR_METHOD_H
#define CAIRN_EXECUTOR_VECTOR_METHOD_H

#include "planner/catalog/catalog.h"
#include "types/index/index_class.h"

struct exec;
struct index_write;
struct op;
struct plan_vector_scan;
struct target;

/* Only the method knows the members of these. */
struct vector_build;
struct vector_cache;
struct vector_step;

/* Receives the point of a table row. Both arguments are valid only during the call. */
typedef int vector_point_fn(void *arg, const struct bytes_view *row_key, const float *point,
                            struct err *err);
/* Receives rows of the index, in no particular order. */
typedef int vector_build_output_fn(struct task *task, void *arg, const struct kv_write *rows,
                                   struct err *err);
/* Does the work of one transaction that fills or reorganizes an index. */
typedef int vector_step_fn(struct vector_step *step, void *arg, struct err *err);

/* A transaction in which the server lets the method work on one index. */
struct vector_txn {
    struct task *task;
    struct kv *kv;
    struct kv_txn *txn;
    const struct cat_index *index;

    /* Only a step has the following members. Its transaction is READ COMMITTED. */
    const struct kv_schema *table;
    struct arena *arena;
    /* Passes the points that these rows have at `read` to `fn`. */
    int (*read_points)(struct vector_txn *txn, const struct item_list *row_keys,
                       vector_point_fn *fn, void *arg, struct err *err);
    const struct kv_read *read; /* The method sets the snapshot of the step. */
};

/* What maintenance needs from the server. */
struct vector_host {
    struct task *task;
    struct mem_account *account;
    /* Calls run_step in a new transaction and commits it. It may repeat an aborted one. */
    int (*transact)(struct vector_host *host, bool writes, vector_step_fn *fn, void *arg,
                    struct err *err);
};

struct vector_report {
    uint64_t split_count, merge_count, move_count;
    uint64_t partition_count, entry_count, largest_size; /* As of the last count. */
    bool is_unfinished;                                  /* Another run is needed. */
};

/* The comparison of one index with its table. The method adds to both counts. */
struct vector_check {
    struct target *target;
    uint32_t index;
    const struct kv_read *read;
    struct arena *arena;
    uint64_t *matched, *missing;
};

struct vector_method {
    /* Fails if CREATE INDEX must refuse the index, whose key has this operator class. */
    int (*check_index)(const struct cat_index *index, const struct item_class *class,
                       struct err *err);

    /* ---- statements ---- */

    /* Creates the operator VECTOR_SCAN. */
    int (*open_scan)(struct exec *x, const struct plan_vector_scan *plan, struct op **out,
                     struct err *err);
    /* Adds or deletes the entries of rows. An index without entries only checks their keys. */
    int (*write)(struct target *t, const struct index_write *write, bool is_bulk,
                 struct arena *arena, struct err *err);
    /* Passes the points of the rows that belong into the index to `fn`. */
    int (*pass_points)(struct target *t, uint32_t index, struct batch *rows, vector_point_fn *fn,
                       void *arg, struct err *err);
    /* Counts the correct and the missing entries of rows. */
    int (*verify_rows)(const struct vector_check *check, struct batch *rows, struct err *err);
    /* Does the same for the stored rows that belong to no table row. */
    int (*verify_metadata)(const struct vector_check *check, struct err *err);

    /* ---- building a new index ---- */

    /* The caller passes all points of the table to build_add and calls build_end_pass. It repeats
     * this while the build is training, and then once more. */
    struct vector_build *(*build_create)(const struct vector_txn *txn, struct mem_account *account,
                                         vector_build_output_fn *output, void *arg);
    void (*build_destroy)(struct vector_build *build);
    bool (*build_is_training)(const struct vector_build *build);
    vector_point_fn *build_add; /* Its argument is the build. */
    int (*build_end_pass)(struct vector_build *build, struct err *err);

    /* ---- changing an index beside its writers ---- */

    /* Takes a snapshot and calls `fn`. A step that writes first waits for the others that write. */
    int (*run_step)(struct vector_txn *txn, bool writes, vector_step_fn *fn, void *arg,
                    struct err *err);
    struct vector_txn *(*step_txn)(struct vector_step *step);
    /* Appends the smallest key above all rows of one tablet of the table, unless that is empty. */
    int (*step_find_end)(struct vector_step *step, uint16_t shard, struct buf *end,
                         struct err *err);
    /* Plans an entry for a row. Its argument is the step, which can plan BATCH_ROWS entries. */
    vector_point_fn *step_plan_entry;
    /* Adds the planned entries that are missing. Sets *has_skipped if a row is being written, in
     * which case another step must plan it again. */
    int (*step_fill)(struct vector_step *step, bool *has_skipped, struct err *err);
    /* Works until nothing more can be done now, or for a limited number of rounds. *report is also
     * set after an error. */
    int (*maintain)(struct vector_host *host, struct vector_report *report, struct err *err);

    /* ---- the node's cache, which each core has in its slot CORE_LOCAL_EXECUTOR ---- */

    struct vector_cache *(*cache_create)(struct mem_pool *pool);
    void (*cache_destroy)(struct vector_cache *cache);
    /* Drops what has not been used for some minutes. */
    void (*cache_expire)(struct vector_cache *cache, uint64_t now_ns);
};

/* Returns NULL if the build has no such method, in which case no vector index can be created. */
const struct vector_method *vector_method(void);

#endif
