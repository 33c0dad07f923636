/* slot_view.h: pg_replication_slots, pg_stat_replication and pg_stat_replication_slots. */
#ifndef CAIRN_SERVER_REPLICATION_SLOT_VIEW_H
#define CAIRN_SERVER_REPLICATION_SLOT_VIEW_H

#include "server/session/session.h"

/* Adds the rows of the whole cluster. It does nothing for other system tables. */
int slot_view_add_rows(struct session *s, uint32_t table_oid, struct system_rows *rows,
                       struct err *err) MUST_CHECK;

#endif
