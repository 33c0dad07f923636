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
 * The functions must be called on core 0, except for controller_send_command, controller_explain,
 * controller_recover and the setters.
 */
#ifndef CAIRN_STORAGE_PLACEMENT_CONTROLLER_H
#define CAIRN_STORAGE_PLACEMENT_CONTROLLER_H

#include "storage/placement/membership_plan.h"
#include "storage/placement/table_load.h"

struct balancer;
struct placement;
struct kv;
struct rpc;
struct placement_controller;
struct store;

/* Creates the controller and registers its RPC handlers, so it must be called before rpc_listen.
 * Until controller_start, commands fail with cannot_connect_now (57P03). */
struct placement_controller *controller_create(struct rpc *rpc, struct placement *placement,
                                               const struct store_dir *dir);
/* The last step of a group's recovery. It waits for the group, and gives it the tablets that the
 * catalog expects. After a failure it is called again. */
typedef int controller_repair_fn(struct task *task, void *arg, uint32_t group, struct err *err);
/* Must be called before controller_start. */
void controller_set_repair(struct placement_controller *placement_controller,
                           controller_repair_fn *repair, void *arg);
/* Starts the controller. It also has this node's region and zone recorded, unless they are NULL. */
void controller_start(struct task *task, struct placement_controller *placement_controller,
                      struct store *store, struct kv *kv, const char *region, const char *zone);
/* Returns whether this node has a region and has just started, and another one has none yet. It may
 * be called on any core. */
bool controller_awaits_regions(const struct placement_controller *placement_controller);
/* Sets how long a node must be unresponsive before it is considered dead. 0 means never. */
void controller_set_dead_node_timeout(struct placement_controller *placement_controller,
                                      uint64_t patience_ms);
/* Sets `rebalance_delay`. A negative value disables rebalancing. */
void controller_set_delay(struct placement_controller *placement_controller, int64_t delay_ms);
/* Applies the settings `leader_follows_workload` and `preferred_leader_node`. */
void controller_set_leader_policy(struct placement_controller *placement_controller,
                                  bool follows_workload, uint32_t preferred_node);
/* Applies the setting `preferred_leader_zone`. Unlike the other setters, it must run on core 0. */
void controller_set_preferred_zone(struct placement_controller *placement_controller,
                                   const char *zone);
/* Applies the settings `tablet_load_max` and `tablet_merge_delay`. */
void controller_set_load_limits(struct placement_controller *placement_controller,
                                uint64_t per_second, int64_t cold_ms);
/* Returns the load class of the table with the physical table ID `table`. On a node whose
 * controller is not active, every table is TABLE_LOAD_NORMAL. */
enum heat controller_table_load(const struct placement_controller *placement_controller,
                                uint64_t table);
/* Returns the balancer (balancer.h), which has statistics only while the controller is active. */
struct balancer *controller_balancer(struct placement_controller *placement_controller);
/* Returns whether this controller is active, no group is about to be added and no replica is about
 * to move. */
bool controller_is_at_rest(const struct placement_controller *placement_controller);
/* Returns the cluster's free capacity in bytes (balancer_free_capacity). Valid only if
 * controller_is_at_rest is true. */
uint64_t controller_free_capacity(const struct placement_controller *placement_controller);
/* Sends an administrative command to the active placement controller (the one on the leader of the
 * system group) and stores the result in *out.
 *
 * Fails with the errors of membership_apply_command, with object_not_in_prerequisite_state (55000)
 * while a node runs an older release, and with cannot_connect_now (57P03) if no active controller
 * is found within a few seconds. In the last case the command may still take effect.
 */
int controller_send_command(struct task *task, struct placement_controller *placement_controller,
                            const struct admin_command *order, struct admin_result *out,
                            struct err *err) MUST_CHECK;
/* Runs balancer_explain at the active controller and returns its output. Fails as
 * controller_send_command does. */
int controller_explain(struct task *task, struct placement_controller *placement_controller,
                       bool plans, struct admin_result *out, struct buf *members,
                       struct err *err) MUST_CHECK;
/* Acts as controller_send_command for ADMIN_RECOVER and ADMIN_RECOVER_EMPTY, and appends the report
 * of recovery_plan_apply to `report`. */
int controller_recover(struct task *task, struct placement_controller *placement_controller,
                       const struct admin_command *order, struct admin_result *out,
                       struct buf *report, struct err *err) MUST_CHECK;
/* Returns how often the controller has looked for an automatic membership step, for tests. */
uint64_t controller_plan_count(const struct placement_controller *placement_controller);
/* Stops the controller's fibers. Must be called before store_leave. */
void controller_stop(struct task *task, struct placement_controller *placement_controller);
/* Frees the controller, which may be NULL. Must be called after rpc_stop. */
void controller_destroy(struct placement_controller *placement_controller);

#endif
