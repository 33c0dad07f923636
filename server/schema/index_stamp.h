/* index_stamp.h: lets a node write an index that other versions of its libraries have built
 * (library-stamps.md). The steps are those of ddl_stamp_run. */
#ifndef CAIRN_SERVER_SCHEMA_INDEX_STAMP_H
#define CAIRN_SERVER_SCHEMA_INDEX_STAMP_H

#include "server/schema/common/ddl_int.h"

/* Takes STAMP_ADMIT_TABLE for REFRESH CONCURRENTLY, whose inner statement cannot change the
 * catalog. It does nothing for any other statement. */
MUST_CHECK int index_stamp_prepare_refresh(struct ddl *d, const struct ast_node *stmt,
                                           struct err *err);

#endif
