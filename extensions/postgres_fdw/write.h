/* write.h: INSERT, UPDATE, DELETE and TRUNCATE on the foreign server.
 *
 * A remote row is identified by its tableoid and its ctid, because the partitions of a remote table
 * can have equal ctids. On Cairn, the ctid is the row's key. Most scans take no lock. The remote
 * transaction keeps its snapshot, so the write of a row that has changed since fails with 40001.
 */
#ifndef CAIRN_EXTENSIONS_POSTGRES_FDW_WRITE_H
#define CAIRN_EXTENSIONS_POSTGRES_FDW_WRITE_H

#include "server/foreign/foreign_wrapper.h"

/* The expression that a scan selects for REL_KEY. */
#define FDW_ROW_IDENTITY "pg_catalog.concat(tableoid, ' ', ctid)"

/* These functions are the members of struct foreign_wrapper. */
bool fdw_write_is_allowed(const struct catalog_view *view, const struct cat_object *table);
int fdw_write_rows(struct task *task, struct session *s, struct foreign_write *write,
                   struct err *err) MUST_CHECK;
int fdw_write_truncate(struct task *task, struct session *s,
                       const struct foreign_truncate *truncate, struct err *err) MUST_CHECK;

#endif
