/* tablespace_sync.h: keeps the membership record in agreement with the catalog's tablespaces.
 *
 * The catalog decides, because only it is transactional. A watcher on the leader of the system
 * group compares the two every second, and corrects the record. It also makes sequences follow
 * their tables to other tablespaces (sequence_delegate_sweep).
 *
 * Invariants:
 * 1. A statement changes a tablespace in the record only while it holds the tablespace's catalog
 *    row, and so does the watcher. A new row is claimed before the record learns of it.
 * 2. Only the watcher removes a tablespace from the record, and only while it holds the claim on
 *    the missing row. OIDs are not reused, so no transaction can create that tablespace any more.
 * 3. The restore of a cluster and a standby need groups long before their transactions write the
 *    rows. The watcher therefore keeps a tablespace that it has never seen in the catalog while the
 *    cluster is a standby, or has not allocated any OID yet.
 */
#ifndef CAIRN_SERVER_SCHEMA_ROWS_TABLESPACE_SYNC_H
#define CAIRN_SERVER_SCHEMA_ROWS_TABLESPACE_SYNC_H

#include "server/session/session.h"
#include "storage/tablet/place_policy.h"

/* Reads the policy of a tablespace. Fails with invalid_parameter_value (22023). */
MUST_CHECK int tablespace_sync_read_policy(const struct cat_object *tablespace,
                                           struct place_policy *out, struct err *err);
/* Fails with object_not_in_prerequisite_state (55000) if the nodes cannot meet the policy. */
MUST_CHECK int tablespace_sync_check(struct task *task, struct sql_node *node,
                                     const struct cat_object *tablespace, struct err *err);
/* Puts the policy into the record, and fails as tablespace_sync_check does. If the tablespace is
 * new there, it waits for its groups. */
MUST_CHECK int tablespace_sync_define(struct task *task, struct sql_node *node,
                                      const struct cat_object *tablespace, struct err *err);
/* Acts as tablespace_sync_define for a standby. If the nodes cannot meet the policy, it stores the
 * reason in *unmet and gives the tablespace groups on any nodes. Otherwise unmet->code is 0. */
MUST_CHECK int tablespace_sync_follow(struct task *task, struct sql_node *node,
                                      const struct cat_object *tablespace, struct err *unmet,
                                      struct err *err);
/* Runs the watcher until the task is canceled. `arg` is the struct sql_node. */
void tablespace_sync_run(struct task *task, void *arg);

#endif
