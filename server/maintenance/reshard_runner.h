/* reshard_runner.h: runs the statements that reshard or move tables automatically, so that one
 * table cannot delay the others.
 *
 * Each statement has a fiber of its own. The caller waits for it while it works. A statement that
 * keeps waiting for locks is detached, and then continues without the caller. Failures are
 * remembered for each table. All functions must be called on core 0.
 */
#ifndef CAIRN_SERVER_MAINTENANCE_RESHARD_RUNNER_H
#define CAIRN_SERVER_MAINTENANCE_RESHARD_RUNNER_H

#include "base/hashmap.h"
#include "server/session/session.h"

struct reshard_runner {
    struct sql_node *node;
    struct task_group fibers;
    struct intmap attempts; /* The last statement of each table, by its OID. */
    uint32_t success_count;
};

struct reshard_request {
    const struct cat_object *database, *table;
    const char *sql;
    uint64_t bytes;   /* The size for which the disks must have room. */
    uint16_t tablets; /* If this is not 0, a success is logged as table_spread. */
    bool is_urgent;   /* The copy relieves a busy node (resharding.md, T18). */
};

enum reshard_state {
    RESHARD_IDLE, /* The table's last statement, if any, has succeeded. */
    RESHARD_WORKING,
    RESHARD_DETACHED,
    RESHARD_FAILED,
};

void reshard_runner_init(struct reshard_runner *runner, struct task *task, struct sql_node *node);
/* Cancels the running statements, and waits for them. */
void reshard_runner_done(struct task *task, struct reshard_runner *runner);

/* Runs a statement until it ends or is detached, and logs its failure. It starts none if the table
 * has a running one. The function itself fails only if the task is canceled. */
MUST_CHECK int reshard_runner_run(struct task *task, struct reshard_runner *runner,
                                  const struct reshard_request *request, struct err *err);
enum reshard_state reshard_runner_state(const struct reshard_runner *runner, uint32_t oid);
/* Returns the error message for a table in the state RESHARD_FAILED. */
const char *reshard_runner_failure(const struct reshard_runner *runner, uint32_t oid);
/* Returns false while the table has a running statement, and for some time after a failure. That
 * time doubles with each failure, up to an hour. */
bool reshard_runner_is_ready(const struct reshard_runner *runner, uint32_t oid);
/* Forgets successes and old failures. No call of reshard_runner_run may be in progress. */
void reshard_runner_prune(struct reshard_runner *runner);

#endif
