/* lsn_align.h: makes the LSNs of the databases and of the cluster comparable (journal.md, J16).
 *
 * The changes that a database files in a tablespace first advance only its own LSN. An alignment
 * raises the cluster's LSN, and with it those of the other databases, by the same amount.
 */
#ifndef CAIRN_SERVER_REPLICATION_LSN_ALIGN_H
#define CAIRN_SERVER_REPLICATION_LSN_ALIGN_H

#include "server/session/session.h"

#define LSN_ALIGN_NEEDS_ALL UINT32_MAX

/* Brings the cluster's LSN to between what the database's was before and what it is afterward. */
int lsn_align_database(struct task *task, struct sql_node *node, uint32_t db_oid,
                       struct err *err) MUST_CHECK;
/* Aligns all databases. It leaves out those that need an unavailable group, unless `needed_oid` is
 * their OID or LSN_ALIGN_NEEDS_ALL. */
int lsn_align_all(struct task *task, struct sql_node *node, uint32_t needed_oid,
                  struct err *err) MUST_CHECK;

#endif
