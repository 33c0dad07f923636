/* event_collect.h: derives the rows that event triggers read from the changes of a statement.
 *
 * The functions do nothing unless a trigger waits for the end of the statement. */
#ifndef CAIRN_SERVER_SCHEMA_EVENT_EVENT_COLLECT_H
#define CAIRN_SERVER_SCHEMA_EVENT_EVENT_COLLECT_H

#include "server/schema/common/ddl_int.h"

/* Marks the start of an element of CREATE SCHEMA, which is reported as a command of its own. */
void event_collect_begin_element(struct ddl *d);
/* Records the commands into which PostgreSQL splits the statement or element that has just run. */
int event_collect_commands(struct ddl *d, const struct ast_node *stmt, struct err *err) MUST_CHECK;
/* Records the objects, and the parts of objects, that the statement has dropped. */
int event_collect_drops(struct ddl *d, const struct ast_node *stmt, struct err *err) MUST_CHECK;
/* Adds the rows for REINDEX of one index, or of all indexes of the table if `index_oid` is 0. */
void event_collect_reindex(struct ddl *d, uint32_t table_oid, uint32_t index_oid);

#endif
