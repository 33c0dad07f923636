/* calibration.h: how this machine differs from the one that the planner's constants come from.
 *
 * Three small loops are timed by a worker thread's own clock, one for each enum plan_resource, in
 * about a fifth of a second. A node does that once after each start, when its cores have been idle
 * for half a minute; until then it goes by what its store has kept (cost_models.h).
 *
 * Invariants
 * 1. A factor changes only by half or more, so plans do not change with the noise.
 * 2. Nothing changes under a local model: it has learned what the factors missed.
 * 3. Where threads have no clock, as in the simulator, nothing is measured, read or written.
 */
#ifndef CAIRN_SERVER_SQL_RUN_CALIBRATION_H
#define CAIRN_SERVER_SQL_RUN_CALIBRATION_H

#include "server/sql/session/session.h"

struct idle_watch { /* begins as zeros */
    uint64_t busy_ns;
    uint32_t idle_seconds;
    bool is_done;
};

/* Once a second. */
void calibration_look(struct task *task, struct sql_node *node, struct idle_watch *watch);
/* Now. 55000 under a local model. */
int calibration_run(struct task *task, struct sql_node *node, struct err *err) MUST_CHECK;

#endif
