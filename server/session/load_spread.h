/* load_spread.h: decides whether a large load may continue in other groups (storage/kv_load.h). */
#ifndef CAIRN_SERVER_SESSION_LOAD_SPREAD_H
#define CAIRN_SERVER_SESSION_LOAD_SPREAD_H

#include "storage/kv_load.h"

struct cat_relation;
struct sql_node;

/* Returns the tablet size for a load of the table or its indexes, or 0 if they must stay. */
uint64_t load_spread_tablet_bytes(const struct sql_node *node, const struct cat_relation *table);

#endif
