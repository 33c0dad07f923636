/* stat_snapshot.h: the records that a statement has collected from the cluster.
 *
 * A function such as pg_blocking_pids() is called for each row, and must not ask all nodes each
 * time. A statement therefore keeps what it has collected, until it is old or another statement
 * starts inside it. It waits for a silent node only once, and warns the client only once. */
#ifndef CAIRN_SERVER_MONITOR_STAT_SNAPSHOT_H
#define CAIRN_SERVER_MONITOR_STAT_SNAPSHOT_H

#include "server/monitor/gather.h"

/* Returns the records for the GATHER bits in `parts`. They stay valid until the next call with the
 * same parts, or until stat_snapshot_clear. It fails like gather_cluster. */
int stat_snapshot_get(struct task *task, struct session *s, uint32_t parts,
                      const struct record_set **out, struct err *err) MUST_CHECK;
void stat_snapshot_clear(struct session *s);
/* Returns the nodes that have not answered the running statement. */
struct node_set stat_snapshot_missing(const struct session *s);

enum { STAT_BLOCK_BYTES = 8192 };

/* Adds up the tablets of a storage, in whole blocks. If a leader's report is not in `tablets`,
 * it gives this node's own estimate and returns false. `schema` may be NULL. */
bool stat_snapshot_size(const struct session *s, const struct record_set *tablets,
                        const struct kv_schema *schema, double size[TABLET_VALUE_COUNT]);

#endif
