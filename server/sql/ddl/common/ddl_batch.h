/* ddl_batch.h: locks and stores many tables with few requests, so that the switch of an online copy
 * takes no round trip for each partition. */
#ifndef CAIRN_SERVER_SQL_DDL_COMMON_DDL_BATCH_H
#define CAIRN_SERVER_SQL_DDL_COMMON_DDL_BATCH_H

#include "server/sql/ddl/common/ddl_deferral.h"

/* Takes ACCESS EXCLUSIVE on those leading tables of the list that no other transaction uses, and
 * sets *locked_count to their number. The caller must still call ddl_lock_object for each of them,
 * which then needs no request unless the table has changed. It requires READ COMMITTED. */
MUST_CHECK int ddl_batch_lock(struct ddl *d, const uint32_t *oids, uint32_t count,
                              uint32_t *locked_count, struct err *err);
/* Acts as catalog_store_write, but leaves the row of a changed object to ddl_batch_flush if the
 * statement collects those in d->deferral->unwritten. */
MUST_CHECK int ddl_batch_write(struct ddl *d, const struct cat_object *old,
                               const struct cat_object *new, struct err *err);
MUST_CHECK int ddl_batch_flush(struct ddl *d, const struct ddl_oids *unwritten, struct err *err);

#endif
