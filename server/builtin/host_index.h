/* host_index.h: the properties of index methods, indexes and their columns. They are those of
 * PostgreSQL's methods, whose rules CREATE INDEX follows. */
#ifndef CAIRN_SERVER_BUILTIN_HOST_INDEX_H
#define CAIRN_SERVER_BUILTIN_HOST_INDEX_H

#include "server/builtin/host_int.h"

/* Answers pg_indexam_has_property, pg_index_has_property, pg_index_column_has_property and
 * pg_get_replica_identity_index. The answer is NULL for an unknown object or property. */
void host_index_call(struct host_answer *a, enum host_func func);

#endif
