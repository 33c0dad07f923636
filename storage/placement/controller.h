/* controller.h: the placement controller, which makes all decisions about nodes and replicas. The
 * leader of the system group (group 1) has this role.
 *
 *     operator ── SQL ──┐                                ┌── heartbeats: live nodes, replicas
 *                       ├──> any node ──> controller <───┘
 *     empty store ──────┘                     │  membership_plan.h
 *                                             └──> the next membership record, logged in group 1
 *
 * Every node has a controller, but it is active only while the node leads the system group. Its
 * only state is timers, which restart with each leadership, so a new leader continues from the
 * membership record. If two controllers are briefly active, their proposals conflict and only one
 * takes effect. When nothing is more urgent, the controller rebalances (balancer.h). It writes each
 * decision and its reason to the server log as the event "roster".
 *
 * The functions must be called on core 0, except for steward_order, steward_explain and the
 * setters.
 */
#ifndef CAIRN_STORAGE_PLACEMENT_CONTROLLER_H
#define CAIRN_STORAGE_PLACEMENT_CONTROLLER_H

#include "storage/placement/membership_plan.h"
#include "storage/placement/table_load.h"

struct placement;
struct rpc;
struct steward;
struct store;

/* Creates the controller and registers its RPC handlers, so it must be called before rpc_listen.
 * Until steward_start, commands fail with cannot_connect_now (57P03). */
struct steward *steward_create(struct rpc *rpc, struct placement *placement,
                               const struct store_dir *dir);
void steward_start(struct task *task, struct steward *steward, struct store *store);
/* Sets how long a node must be unresponsive before it is considered dead. 0 means never. */
void steward_set_patience(struct steward *steward, uint64_t patience_ms);
/* Sets `rebalance_delay`. A negative value disables rebalancing. */
void steward_set_delay(struct steward *steward, int64_t delay_ms);
/* Applies the settings `tablet_load_max` and `tablet_merge_delay`. */
void steward_set_heat(struct steward *steward, uint64_t per_second, int64_t cold_ms);
/* Returns the load class of the table with the physical table ID `table`. On a node whose
 * controller is not active, every table is HEAT_MILD. */
enum heat steward_heat_of(const struct steward *steward, uint64_t table);
/* Returns whether this controller is active, no group is about to be added and no replica is about
 * to move. */
bool steward_is_at_rest(const struct steward *steward);
/* Returns the cluster's free capacity in bytes (balancer_room). Valid only if steward_is_at_rest is
 * true. */
uint64_t steward_room(const struct steward *steward);
/* Sends an administrative command to the active controller and stores the result in *out.
 *
 * Fails with the errors of roster_obey, with object_not_in_prerequisite_state (55000) while a node
 * runs an older release, and with cannot_connect_now (57P03) if no active controller is found
 * within a few seconds. In the last case the command may still take effect.
 */
int steward_order(struct task *task, struct steward *steward, const struct roster_order *order,
                  struct roster_outcome *out, struct err *err) MUST_CHECK;
/* Runs balancer_explain at the active controller and returns its output. Fails as steward_order
 * does. */
int steward_explain(struct task *task, struct steward *steward, bool plans,
                    struct roster_outcome *out, struct buf *members, struct err *err) MUST_CHECK;
/* Must be called before store_leave. */
void steward_stop(struct task *task, struct steward *steward);
void steward_destroy(struct steward *steward); /* Call it after rpc_stop. NULL is allowed. */

#endif
