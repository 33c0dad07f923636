/* slot_capture.h: keeps the capture level of a database at what its slots need. */
#ifndef CAIRN_SERVER_REPLICATION_SLOT_CAPTURE_H
#define CAIRN_SERVER_REPLICATION_SLOT_CAPTURE_H

#include "planner/catalog/database.h"
#include "server/replication/slot_owner.h"

enum capture_level slot_capture_needed(const struct slot_list *slots, uint32_t db_oid);
/* Stores the level that these slots need in the transaction of `d`. */
int slot_capture_store(struct ddl *d, const struct slot_list *slots, uint32_t db_oid,
                       struct err *err) MUST_CHECK;
/* Stores the needed level in a transaction of its own, and returns when all nodes follow it. */
int slot_capture_update(struct task *task, struct sql_node *node, uint32_t db_oid,
                        struct err *err) MUST_CHECK;
/* Makes the journal advance if its last change set is older than `written_ts` or than the latest
 * write of a row (journal.md, J6 and J11). */
int slot_capture_advance(struct task *task, struct sql_node *node, hlc_time written_ts,
                         struct err *err) MUST_CHECK;

#endif
