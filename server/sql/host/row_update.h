/* row_update.h: reads, changes and writes one row of the catalog's storages, as a rule in a
 * transaction of its own: a sequence's state, a counter.
 */
#ifndef CAIRN_SERVER_SQL_HOST_ROW_UPDATE_H
#define CAIRN_SERVER_SQL_HOST_ROW_UPDATE_H

#include "server/sql/session/session.h"

struct own_values;

struct row_update {
    struct own_values *memory; /* the row lies there instead (catalog/session_catalog.h) */
    struct sql_node *node;
    storage_id storage;
    const struct datum *key;
    uint32_t n_key;
    uint32_t column_ids[2]; /* the columns behind the key, all of them */
    uint32_t n_columns;
    struct kv_txn *within; /* NULL: a transaction of its own, with these options */
    struct kv_txn_options options;
    bool looks;         /* changes nothing: the row is not locked */
    struct kv_txn *txn; /* between begin and end */
    bool found;
};
/* Locks the row and reads its columns. */
int row_update_begin(struct task *task, struct row_update *u, struct datum *values, bool *found,
                     struct err *err) MUST_CHECK;
/* Writes (values NULL: deletes) and commits. *again: somebody was first, begin anew. */
int row_update_end(struct task *task, struct row_update *u, const struct datum *values, bool *again,
                   struct err *err) MUST_CHECK;
/* Instead of row_update_end, when nothing is to be written. */
void row_update_cancel(struct task *task, struct row_update *u);

#endif
