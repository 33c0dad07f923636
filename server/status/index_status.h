/* index_status.h: the indexes that a node does not read because of their library stamps. */
#ifndef CAIRN_SERVER_STATUS_INDEX_STATUS_H
#define CAIRN_SERVER_STATUS_INDEX_STATUS_H

#include "server/session/session.h"

/* Calls `add` with a description of each of the first such indexes, and with the number of the
 * others. If there is any stamp, it loads the libraries, and may wait. */
void index_status_list_problems(struct task *task, struct sql_node *node,
                                void (*add)(void *arg, const char *text), void *arg);

#endif
