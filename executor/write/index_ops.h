/* index_ops.h: how each form of index is written, built and verified (index-methods.md).
 *
 * In all callbacks, `rows` is a dense batch of full rows, and `pick` selects among them or is NULL.
 */
#ifndef CAIRN_EXECUTOR_WRITE_INDEX_OPS_H
#define CAIRN_EXECUTOR_WRITE_INDEX_OPS_H

#include "executor/write/write_all.h"

struct builder;  /* entry_build.c */
struct verifier; /* verify.c */

/* What an UPDATE does to one index. The arrays have an element for each row. */
struct index_change {
    struct batch *old, *new_rows;
    /* The rows whose inputs have changed, and those among them that can have old entries. */
    const bool *pick, *old_pick;
    bool *moves;    /* The row's key changes. */
    bool *puts;     /* Only the values of its entry change. */
    bool *was, *is; /* Its old entries are deleted, and its new ones are added. */
    struct bytes_view *new_keys;
    struct item_list gone, added; /* Single entries, which take the place of `was` and `is`. */
};

/* Adds or deletes the entries of rows. It sets results[i] if row i has a conflict. */
typedef int index_write_fn(struct target *t, const struct index_write *write, bool is_bulk,
                           uint8_t *results, struct arena *arena, struct err *err);
/* Fills in `change` from its rows. */
typedef int index_compare_fn(struct target *t, uint32_t index, struct index_change *change,
                             struct arena *arena, struct err *err);
/* Fails if computing the entries that a deletion needs would fail. */
typedef int index_try_fn(struct target *t, uint32_t index, struct batch *rows, const bool *pick,
                         struct err *err);
/* Passes the entries of existing rows to the builder's sink. */
typedef int index_build_fn(struct builder *b, struct batch *rows, struct arena *arena,
                           struct err *err);
/* Counts the correct and the missing entries of rows. */
typedef int index_verify_fn(struct verifier *v, struct batch *rows, struct err *err);

struct index_ops {
    bool has_row_keys; /* A row has at most one entry, whose key target_keys computes. */
    bool reads_index;  /* The entries depend on the index's contents, so writes are not combined. */
    index_write_fn *write;
    index_compare_fn *compare;
    index_try_fn *try_rows; /* It is NULL if a deletion computes nothing. */
    index_build_fn *build;
    index_verify_fn *verify;
    /* Counts the stored rows that belong to no table row. It is NULL if there are none. */
    int (*verify_metadata)(struct verifier *v, struct err *err);
};

extern index_write_fn index_write_ordered, index_write_inverted, index_write_vector;
extern index_compare_fn index_compare_ordered, index_compare_inverted, index_compare_vector;
extern index_try_fn index_try_ordered, index_try_inverted;
extern index_build_fn index_build_ordered, index_build_inverted, index_build_vector;
extern index_verify_fn index_verify_ordered, index_verify_inverted, index_verify_vector;
int index_verify_vector_metadata(struct verifier *v, struct err *err) MUST_CHECK;
/* Flags the rows in which an input of the index's expressions or predicate has changed. Returns
 * NULL, which stands for all rows, if the index has neither. */
const bool *index_pick_changed(struct target *t, uint32_t x, const struct batch *old,
                               const struct batch *new_rows, struct arena *arena);

#endif
