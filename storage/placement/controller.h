/* controller.h: the one place that decides about nodes and copies: the leader of group 1.
 *
 *     operator ── SQL ──┐                             ┌── heartbeats: who is up, who has what
 *                       ├──> any node ──> steward <───┘
 *     empty store ──────┘                    │  membership_plan.h
 *                                            └──> the next roster, an entry of group 1
 *
 * Every node has one; it acts while the node leads. It keeps nothing but clocks, which start anew
 * with each leadership, so the next one goes on from the roster; two at once only refuse each
 * other. Where nothing is more urgent it evens out (balancer.h). Each decision is a line
 * `roster` in its log, with the reason.
 *
 * On core 0, but for steward_order, steward_explain and the settings.
 */
#ifndef CAIRN_STORAGE_PLACEMENT_CONTROLLER_H
#define CAIRN_STORAGE_PLACEMENT_CONTROLLER_H

#include "storage/placement/membership_plan.h"
#include "storage/placement/table_load.h"

struct placement;
struct rpc;
struct steward;
struct store;

/* Before rpc_listen. Orders are answered with 57P03 until it has started. */
struct steward *steward_create(struct rpc *rpc, struct placement *placement,
                               const struct store_dir *dir);
void steward_start(struct task *task, struct steward *steward, struct store *store);
/* A node that is silent for so long counts as dead; 0 = never. */
void steward_set_patience(struct steward *steward, uint64_t patience_ms);
/* rebalance_delay; negative: nothing is evened out. */
void steward_set_delay(struct steward *steward, int64_t delay_ms);
/* tablet_load_max and tablet_merge_delay. */
void steward_set_heat(struct steward *steward, uint64_t per_second, int64_t cold_ms);
/* table: its storage. All are mild where it does not act. */
enum heat steward_heat_of(const struct steward *steward, uint64_t table);
/* It acts, and no groups or copies are about to come or move. */
bool steward_is_at_rest(const struct steward *steward);
/* Then: balancer_room. */
uint64_t steward_room(const struct steward *steward);
/* Finds the one that acts. Fails as roster_obey does, with 55000 while a node runs an older
 * version, and with 57P03 when none was found for seconds: the order may count all the same. */
int steward_order(struct task *task, struct steward *steward, const struct roster_order *order,
                  struct roster_outcome *out, struct err *err) MUST_CHECK;
/* balancer_explain there; fails likewise. */
int steward_explain(struct task *task, struct steward *steward, bool plans,
                    struct roster_outcome *out, struct buf *members, struct err *err) MUST_CHECK;
void steward_stop(struct task *task, struct steward *steward); /* before store_leave */
void steward_destroy(struct steward *steward);                 /* after rpc_stop; NULL is fine */

#endif
