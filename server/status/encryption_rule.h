/* encryption_rule.h: keeps the rows of an encrypted cluster from being copied in plain text.
 *
 * A cluster is encrypted if any of its nodes is. Its catalog lists those nodes (cluster_mark.h), so
 * this is known while they are down, and to the readers of its backups. The checks fail with
 * object_not_in_prerequisite_state (55000).
 */
#ifndef CAIRN_SERVER_STATUS_ENCRYPTION_RULE_H
#define CAIRN_SERVER_STATUS_ENCRYPTION_RULE_H

#include "server/session/session.h"
#include "storage/tablet/node_set.h"

/* Returns the encrypted nodes that the object OID_CLUSTER lists. The object may be NULL. */
struct node_set encryption_rule_list_nodes(const struct cat_object *cluster);
/* Fails if the cluster is encrypted, so that a backup must have a key. */
int encryption_rule_check_plain_backup(struct task *task, struct sql_node *node,
                                       struct err *err) MUST_CHECK;
/* Fails if `source` is the object OID_CLUSTER of an encrypted cluster, and a node may have been
 * given neither a key nor --store-key none. `source` may be NULL. */
int encryption_rule_check_copy(struct task *task, struct sql_node *node,
                               const struct cat_object *source, struct err *err) MUST_CHECK;

#endif
