/* ddl_verify.h: compares a table's indexes with its rows, for REINDEX and cairn_check(). */
#ifndef CAIRN_SERVER_SCHEMA_ROWS_DDL_VERIFY_H
#define CAIRN_SERVER_SCHEMA_ROWS_DDL_VERIFY_H

#include "executor/write/verify.h"
#include "server/schema/common/ddl_int.h"

/* Verifies the table's own key, and the secondary indexes for which wanted[i] is true, against the
 * latest committed rows and the transaction's own writes. An invalid index may lack entries. The
 * indexes and the primary key must have been built with an ICU version that this node accepts.
 * Index expressions run as the table's owner.
 *
 * The caller must have locked the table and set the progress callback of `result`, if it wants one.
 * The arrays of `result` are allocated in the statement's arena. Unlike in executor/write/verify.h,
 * result->indexes[i] corresponds to indexes[i] of the relation.
 */
int ddl_verify_indexes(struct ddl *d, const struct cat_object *table, const bool *wanted,
                       struct table_verification *result, struct err *err) MUST_CHECK;

static inline bool index_has_mismatch(const struct index_verification *v)
{
    return v->missing || v->surplus;
}
/* Returns false if the error `rc` concerns only the index or constraint that was being evaluated.
 * Cancellation, lost connections, a full disk, lock timeouts and failures of the transaction are
 * fatal. */
bool ddl_verify_is_fatal(int rc);

#endif
