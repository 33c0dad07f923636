/* copy_ctid.h: lets a client copy a table in the order of ctid, and resume after the last row.
 *
 * With synchronize_seqscans off, PostgreSQL returns the rows of a table in that order. Consumers of
 * logical replication rely on it, and parse each ctid as "(block,offset)". Under this setting, a
 * COPY of one table's rows with their ctid::text is therefore sorted, and prints the ctid in the
 * decimal form of tid.h.
 */
#ifndef CAIRN_SERVER_COMMAND_COPY_COPY_CTID_H
#define CAIRN_SERVER_COMMAND_COPY_COPY_CTID_H

#include "parser/ast.h"
#include "planner/catalog/catalog.h"

/* If `query` is an unordered SELECT of one table's rows with ctid::text, returns a sorted copy.
 * Otherwise returns NULL. */
const struct ast_node *copy_ctid_sort(const struct catalog_view *view, const struct ast_node *query,
                                      struct arena *arena);

#endif
