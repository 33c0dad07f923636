/* copy_spread.h: decides whether COPY FROM spreads its rows over the nodes while it runs. */
#ifndef CAIRN_SERVER_COMMAND_COPY_COPY_SPREAD_H
#define CAIRN_SERVER_COMMAND_COPY_COPY_SPREAD_H

#include "storage/kv_load.h"

struct cat_object;
struct session;

/* Returns a new load, or NULL if the table's tablets must stay where they are. */
struct kv_load *copy_spread_begin(struct session *s, const struct cat_object *table);

#endif
