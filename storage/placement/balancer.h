/* balancer.h: the rebalancing part of the placement controller. It collects statistics from the
 * nodes once per second, asks balance_batch.h for the next steps, and decides when to take them.
 *
 * Delays are multiples of the setting `rebalance_delay`, called d here:
 *
 * - No step starts until the set of available nodes has been stable for d, except for moving
 *   leadership off a slow disk or to a group's clients. leader_affinity.h has the delays of the
 *   latter, which do not depend on d. Groups that resharding asks for are added at once too.
 * - A leadership moves to its leader region once a node there has been up for two seconds, even if
 *   rebalancing is disabled.
 * - After a replica has moved, its group is not moved because of its size for 20 d.
 * - Repeated attempts to transfer the leadership of one group back off exponentially.
 * - A disk is slow if, in three consecutive polls, its syncs take more than 20 ms and more than 8
 *   times the median of the other nodes. It then counts as slow for 10 d. Only a minority of the
 *   nodes can be slow at a time.
 * - A table is hot (table_load.h) once its load has been high for d.
 *
 * All state is discarded when the node stops leading the system group. Except for the setters, the
 * functions must be called on core 0.
 */
#ifndef CAIRN_STORAGE_PLACEMENT_BALANCER_H
#define CAIRN_STORAGE_PLACEMENT_BALANCER_H

#include "storage/placement/balance_batch.h"
#include "storage/placement/membership_plan.h"
#include "storage/placement/table_load.h"
#include "storage/placement/workload.h"

struct balancer;
struct rpc;
struct store;

struct balancer *balancer_create(struct rpc *rpc, const struct store_dir *dir);
void balancer_destroy(struct balancer *b);
/* Sets `rebalance_delay`. A negative value disables rebalancing. */
void balancer_set_delay(struct balancer *b, int64_t delay_ms);
/* Sets `rebalance_cpu_percent`. */
void balancer_set_cpu_percent(struct balancer *b, uint32_t percent);
/* Sets `leader_follows_workload` and `preferred_leader_node`. */
void balancer_set_leader_policy(struct balancer *b, bool follows_workload, uint32_t preferred_node);
/* Sets `preferred_leader_zone`. Unlike the other setters, it must be called on core 0. */
void balancer_set_preferred_zone(struct balancer *b, const char *zone);
/* Sets `preferred_leader_region`. It must be called on core 0. An invalid list names no region. */
void balancer_set_preferred_regions(struct balancer *b, const char *regions);
/* Fills in the preferred regions and the requested groups. */
void balancer_add_wishes(const struct balancer *b, struct cluster_observation *sight);
/* Clears out->done, and explains why, if a group in the slot is not led from its leader region. */
void balancer_check_leaders(struct balancer *b, struct store *store,
                            const struct cluster_observation *sight, uint32_t slot,
                            struct admin_result *out);
/* Sets the request rate above which a table is hot (should be spread over more nodes), and how long
 * its load must stay low before it is cold (one tablet is enough). If `cold_ms` is negative, no
 * table becomes cold. */
void balancer_set_load_limits(struct balancer *b, uint64_t per_second, int64_t cold_ms);
enum heat balancer_table_load(const struct balancer *b, uint64_t table);
/* Appends the ID of each hot table, as le64. */
void balancer_list_hot_tables(const struct balancer *b, struct buf *tables);
/* Returns table_load_overload of the table. */
uint32_t balancer_table_overload(const struct balancer *b, uint64_t table);
/* Returns the size of the group's files, or 0 if it is unknown. */
uint64_t balancer_group_bytes(const struct balancer *b, uint32_t group);
/* Returns table_load_recent of the table. */
enum heat balancer_recent_table_load(const struct balancer *b, uint64_t table);

struct balancer_activity {
    bool has_leader;
    mono_ns changed_at; /* When the group last had requests, or its files changed their size. */
    double load;        /* Requests per second. */
};
struct balancer_activity balancer_group_activity(const struct balancer *b, uint32_t group);
/* Sets `tablet_size_max` in bytes, or 0 while tablets do not split. It must be called on core 0. */
void balancer_set_tablet_size(struct balancer *b, uint64_t bytes);
/* Sets the size of a group that has ranges, whose files may also hold the keys of other groups.
 * `bytes` is 0 for any other group. */
void balancer_note_ranges(struct balancer *b, uint32_t group, uint64_t bytes);
/* Has the group moved to the nodes of the group `model`, and keeps other replicas from being
 * rebalanced, until it is called with a `model` of 0. */
void balancer_align_group(struct balancer *b, uint32_t group, uint32_t model);

/* Returns the last known leader of the group, or 0. */
uint32_t balancer_group_leader(const struct balancer *b, uint32_t group);
/* Returns the nodes that may get more data and lead it. */
struct node_set balancer_fit_nodes(const struct balancer *b);
/* Returns the nodes' recent workload, which is empty while the cluster is idle. It changes whenever
 * the caller waits. */
struct workload *balancer_workload(struct balancer *b);
/* Returns the buffer in which the caller describes the planned moves of tables, as members of a
 * JSON object that are each followed by a comma. balancer_explain appends it to a plan. */
struct buf *balancer_table_plan(struct balancer *b);
/* Returns the buffer in which the caller lists the tables that should be split, as a JSON array. It
 * is empty if there are none. balancer_explain appends it. */
struct buf *balancer_unsplit_tables(struct balancer *b);
/* Discards all collected statistics. Called once per second while this node does not lead the
 * system group. */
void balancer_forget(struct balancer *b);

/* Collects statistics from every live node. */
void balancer_collect_stats(struct task *task, struct balancer *b, struct store *store);
/* Returns the steps that are due according to the latest statistics, which may be none. They are
 * valid until the next call. The balancer assumes that the caller carries them out. Never waits. */
const struct balance_batch *balancer_choose(struct balancer *b, struct store *store,
                                            const struct cluster_observation *sight);
/* Applies steps that add groups or move replicas to the membership record in `id`. The caller must
 * not have waited since balancer_choose. */
void balancer_change_record(const struct balancer *b, struct store_identity *id,
                            struct admin_result *out);
/* Returns whether balancer_request_groups may be called. */
bool balancer_can_add_groups(const struct balancer *b, const struct store *store);
/* Has the number of the tablespace's groups doubled until it reaches `n_groups`, which must be more
 * than now accept tablets. The balancer is not at rest until they all do. */
void balancer_request_groups(struct balancer *b, uint32_t tablespace, uint32_t n_groups);
/* Carries out a step that transfers leadership. It logs the reason and asks the current leader to
 * make the transfer. */
void balancer_request_transfer(struct task *task, struct balancer *b,
                               const struct balance_step *step);
/* Describes the state of rebalancing in out->done and out->text. Appends details to `members` as
 * members of a JSON object, each followed by a comma. They include "nodes" and, if `plans` is set,
 * all the "steps" that would follow. */
void balancer_explain(struct balancer *b, struct store *store,
                      const struct cluster_observation *sight, bool plans, struct admin_result *out,
                      struct buf *members);
/* Returns whether no group is about to be added and no replica is about to move. */
bool balancer_is_at_rest(const struct balancer *b);
/* Returns how many more bytes of rows, if distributed evenly, would fill the disk with the least
 * free space. */
uint64_t balancer_free_capacity(const struct balancer *b);

#endif
