/* last_round.h: archives the last commits of a cluster that stops (standby.md, SB13).
 *
 * While a majority stays, the remaining nodes archive a stopped node's commits. Otherwise the
 * stopping node suspends the commits of all nodes, and waits for a round. All functions run on
 * core 0.
 */
#ifndef CAIRN_SERVER_BACKUP_LAST_ROUND_H
#define CAIRN_SERVER_BACKUP_LAST_ROUND_H

#include "server/session/session.h"

/* The caller sets the first field. */
struct last_round {
    struct sql_node *node;
    bool is_stopping;
    uint64_t suspended_until_ns; /* A time of env_boot_ns. */
    hlc_time drained_ts;         /* No commit before the current suspension is later, or 0. */
};

/* Must precede rpc_listen. */
void last_round_serve(struct last_round *round);
/* Returns whether a stopping node is waiting for the archive. */
bool last_round_is_awaited(const struct last_round *round);
/* Runs the protocol for this node, which still accepts connections. It logs a failure. */
void last_round_run(struct task *task, struct last_round *round);

#endif
