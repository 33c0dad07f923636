/* link_view.h: the view cairn_stat_links, which has a row for each node and each of its peers. */
#ifndef CAIRN_SERVER_BUILTIN_LINK_VIEW_H
#define CAIRN_SERVER_BUILTIN_LINK_VIEW_H

#include "server/monitor/view.h"

/* Registers the RPC method by which other nodes ask for this node's links. */
void link_view_serve(struct sql_node *node);
/* Adds the rows of all nodes that answer, and warns of the others. */
int link_view_add_rows(struct view *v, struct err *err) MUST_CHECK;

#endif
