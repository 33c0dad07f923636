/* calibration.h: measures how this machine differs from the one on which the planner's cost
 * constants were determined.
 *
 * Three small loops, one for each enum plan_resource, are timed with a worker thread's CPU clock.
 * This takes about 0.2 seconds. A node does it once after each start, when its cores have been idle
 * for 30 seconds. Until then it uses the factors saved in its store (cost_models.h).
 *
 * Invariants:
 * 1. A factor is updated only if it changes by a ratio of 1.5 or more, so that measurement noise
 *    does not change plans.
 * 2. Nothing changes while a promoted cost model is in force, because that model has
 *    already learned to correct the current factors.
 * 3. If threads have no CPU clock, as in the simulator, nothing is measured, read or written.
 */
#ifndef CAIRN_SERVER_QUERY_PLAN_CALIBRATION_H
#define CAIRN_SERVER_QUERY_PLAN_CALIBRATION_H

#include "server/session/session.h"

struct idle_watch { /* The caller must zero this struct before its first use. */
    uint64_t busy_ns;
    uint32_t idle_seconds;
    bool is_done;
};

/* Tracks how long the node has been idle, and calibrates once it has been idle for long enough.
 * Call it once a second. */
void calibration_tick(struct task *task, struct sql_node *node, struct idle_watch *watch);
/* Calibrates immediately. Fails with object_not_in_prerequisite_state (55000) if a locally trained
 * cost model is installed. */
int calibration_run(struct task *task, struct sql_node *node, struct err *err) MUST_CHECK;

#endif
