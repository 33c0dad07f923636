/* ddl_temp_vector.h: maintains the vector indexes of temporary tables, which no background session
 * can read (vector-indexes.md). */
#ifndef CAIRN_SERVER_SCHEMA_DDL_TEMP_VECTOR_H
#define CAIRN_SERVER_SCHEMA_DDL_TEMP_VECTOR_H

#include "server/session/session.h"

/* Runs in a transaction that is about to commit. If an index expression fails or memory is short,
 * the index stays as it was, and the client gets a warning. */
int ddl_temp_vector_maintain(struct task *task, struct session *s, struct err *err) MUST_CHECK;

#endif
