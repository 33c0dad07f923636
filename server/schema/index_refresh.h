/* index_refresh.h: rebuilds the indexes that a changed function or text search object has outdated.
 *
 * A writer finds the entries of an old row by computing them again. An entry that the former
 * definition computed would therefore outlive its row, which it does not in PostgreSQL.
 *
 * The comparison of an index with its table blocks no reader or writer. Only an index that differs
 * is rebuilt, under the lock of REINDEX. PostgreSQL accepts the change anyway, so an index that
 * cannot be compared or rebuilt stays as it is, and the client gets a warning.
 */
#ifndef CAIRN_SERVER_SCHEMA_INDEX_REFRESH_H
#define CAIRN_SERVER_SCHEMA_INDEX_REFRESH_H

#include "server/schema/common/ddl_int.h"

/* Refreshes the indexes that use d->redefined_oid. Fails only with errors that concern the whole
 * transaction. */
MUST_CHECK int index_refresh_run(struct ddl *d, struct err *err);
/* Computes the index's entries under the settings of the table's writers, and sets *differs if the
 * stored ones are others. An invalid index may lack entries. Fails if the difference may be due to
 * a missing setting. The table must be locked. */
MUST_CHECK int index_refresh_compare(struct ddl *d, const struct cat_object *table,
                                     const struct cat_index *index, bool *differs, struct err *err);

#endif
