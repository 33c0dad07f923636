/* row_update.h: read-modify-write of one row in a catalog table, such as the state of a sequence or
 * a counter. The update normally runs in a transaction of its own. */
#ifndef CAIRN_SERVER_SEQUENCE_ROW_UPDATE_H
#define CAIRN_SERVER_SEQUENCE_ROW_UPDATE_H

#include "server/session/session.h"

struct own_values;

struct row_update {
    /* If set, the row is held here in memory instead of in storage (catalog/session_catalog.h). */
    struct own_values *memory;
    struct sql_node *node;
    storage_id storage;
    const struct datum *key;
    uint32_t n_key;
    uint32_t column_ids[2]; /* The IDs of all non-key columns. */
    uint32_t n_columns;
    /* The transaction to run in, or NULL to start a separate one with `options`. */
    struct kv_txn *within;
    struct kv_txn_options options;
    bool allows_gaps;   /* As in struct kv_counter_options. */
    bool looks;         /* True if the row is only read, in which case it is not locked. */
    struct kv_txn *txn; /* The transaction in use, from row_update_begin until the update ends. */
    bool found;
};
/* Appends the encoded key of the row. */
void row_update_key(const struct row_update *u, struct buf *out);
/* Locks the row, unless `looks` is set, and reads its columns into `values`. Sets *found to false
 * if the row does not exist. */
int row_update_begin(struct task *task, struct row_update *u, struct datum *values, bool *found,
                     struct err *err) MUST_CHECK;
/* Writes `values`, or deletes the row if `values` is NULL, and commits unless `within` is set. Sets
 * *again if a concurrent transaction interfered, in which case the caller must restart from
 * row_update_begin. */
int row_update_end(struct task *task, struct row_update *u, const struct datum *values, bool *again,
                   struct err *err) MUST_CHECK;
/* Ends the update without writing anything. Call it instead of row_update_end. */
void row_update_cancel(struct task *task, struct row_update *u);

#endif
