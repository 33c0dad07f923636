/* ddl_shared_sequence.h: advises a cache for a sequence that serves several tablespaces. */
#ifndef CAIRN_SERVER_SCHEMA_COMMON_DDL_SHARED_SEQUENCE_H
#define CAIRN_SERVER_SCHEMA_COMMON_DDL_SHARED_SEQUENCE_H

#include "server/schema/common/ddl_int.h"

/* Sends a notice for each sequence without a cache that an ancestor of `table` owns, if that
 * ancestor is not in `tablespace`, which is the partition's. Other tables get none. */
void ddl_shared_sequence_advise(struct ddl *d, const struct cat_object *table, uint32_t tablespace);

#endif
