/* balance.h: chooses the next step toward an even distribution of replicas and leaders. The
 * functions do no I/O. They take a view of the cluster and return one step with its reason, or the
 * reason why there is none.
 *
 * The rules are tried in this order, and the first that applies is used:
 *
 * 1. Move the leadership of any Raft group away from a node whose disk is slow.
 * 2. Add data groups until there are `groups_goal` of them (balance_doubled). Before the upgrade
 *    that introduced this goal is finalized, add them until no node has to lead more than 1.2 times
 *    the mean.
 * 3. Move a replica from a node to one that has at least two fewer replicas. Its size is chosen so
 *    that the receiver ends with its share of the bytes.
 * 4. Move a replica, or swap two, if a node stores more than 1.1 or less than 0.8 times the mean
 *    number of bytes. Then do the same if its replicas get more than 1.25 times the mean load.
 * 5. Move the leadership of a data group to the preferred node, or else to the node that sends most
 *    of its requests (leader_affinity.h), unless that node is saturated. Then move the leadership
 *    of the system group to the preferred node, or else to the node that sends most of the requests
 *    for sequences.
 * 6. Move the leadership of a data group away from a node that leads more than 1.15 times the mean
 *    load. Then move leaderships until no transfer can reduce a difference of two between nodes
 *    without making the load less even. Leaders that are on the preferred node or with their
 *    clients count, but are not moved.
 *
 * While a group has a model, it moves to that group's nodes, and rules 3 and 4 pause. Rule 6 first
 * evens out the groups with ranges among themselves, and then moves only the leaders of the others.
 *
 * Zones take precedence over rules 2 to 6. A replica of any group first moves out of a zone that
 * has too many of them (zone_map.h), and no other rule moves one into such a zone. A group with a
 * replica in the preferred zone is led from there, unless the preferred node can lead it.
 *
 * Regions take precedence over zones. Right after rule 1, and even if the view is not calm, a
 * leadership moves to the first of the group's leader regions that has a fit replica. The other
 * rules keep it there, and never raise the cost of a group's replicas (region_rules.h). Rule 2
 * only concerns the default tablespace. region_plan.h adds and spreads the other groups.
 *
 * If the replica to be moved is the leader, its leadership is transferred first, as a separate
 * step.
 *
 * With as many groups as nodes, rule 3 leaves three replicas on each node. By Hall's theorem, each
 * node can then lead exactly one group. Rule 6 finds that assignment, if necessary by a chain of
 * transfers through other nodes. The system group is small, so rules 3 and 4 do not move its
 * replicas.
 *
 * Invariants:
 * 1. Balancing never oscillates. If nothing else changes, each step lowers this tuple
 *    lexicographically: the leaderships on slow nodes, the groups' excess in zones, the missing
 *    groups, the sums of squares of the nodes' replicas, of their bytes outside the limits of rule
 *    4, of their replicas' load, of the load that they lead and of their leaderships, and the
 *    length of the shortest chain of transfers that lowers the last sum. A transfer that prepares a
 *    replica move is followed by a replica move. Rule 5 may raise the last three values, but under
 *    a steady load it moves a leader to a node from which rules 5 and 6 never move it again.
 * 2. A replica is moved for its size only if the gain is at least one twentieth of the mean and at
 *    least BALANCE_GAIN_BYTES_MIN or one tablet, so that noise causes no moves. Moves for load have
 *    such limits too.
 * 3. Every group keeps its replicas on eligible nodes. A replica is moved only to a disk with
 *    free space for twice its size.
 */
#ifndef CAIRN_STORAGE_PLACEMENT_BALANCE_H
#define CAIRN_STORAGE_PLACEMENT_BALANCE_H

#include "base/config/optimization.h"
#include "storage/placement/leader_affinity.h"
#include "storage/placement/region_rules.h"

enum { BALANCE_TEXT_MAX = 200 };
#define BALANCE_GAIN_BYTES_MIN ((int)optimization_scale(32 << 20, 1))

struct balance_group {
    struct node_set holders;
    uint32_t leader; /* The leader's node ID, or 0 if it is unknown. */
    uint64_t bytes;
    /* Whether a replica moved recently. The group is then not moved again because of its size. */
    bool has_moved;
    struct leader_demand demand;
    uint64_t load; /* The average number of requests per second, or 0 if it is negligible. */
    /* Whether several transfers of its leadership were requested lately, as happens while a long
     * transaction prevents them. Rules 3 and 4 then avoid moving the leader's replica. */
    bool resists_transfer;
    uint8_t slot;    /* The slot of its tablespace (tablespace_record.h). */
    bool has_ranges; /* It holds a part of a table that has been split. */
    uint32_t model;  /* The group to whose nodes it must move, or 0. */
};

struct balance_view {
    struct node_set
        nodes; /* The eligible nodes, which are up and are not being drained or removed. */
    struct node_set slow, full; /* The nodes whose disk is slow, and those whose disk is full. */
    /* Whether all replicas are on eligible nodes and no move is in progress. If not, the only
     * possible step is to move leadership off a slow disk. */
    bool is_calm;
    uint32_t preferred; /* The node that should lead all groups that it can, or 0 for none. */
    struct node_set preferred_zone; /* The nodes of the zone that should lead the groups. */
    struct zone_map zones;
    struct region_rules regions;
    struct node_set returned; /* The nodes that came up too recently to draw leaders to a region. */
    uint32_t other_groups;    /* The number of data groups outside the default tablespace. */
    /* The most requests per second that the groups led by an unsaturated node receive. */
    uint64_t node_requests_max;
    /* The fewest requests per second of which a move for load must relieve a node. */
    uint64_t load_gain_min;
    uint32_t groups_goal; /* How many data groups there should be, or 0 (see rule 2). */
    uint64_t free_bytes[NODE_SET_MAX + 1]; /* The free disk space, indexed by node ID. */
    uint32_t n_groups;
    /* Element i describes the group with ID i + 1. */
    struct balance_group groups[1 + PLACE_DATA_GROUPS_MAX];
    uint64_t tablet_bytes_max; /* Unless it is 0, a gain of this many bytes is worth a move. */
};

enum balance_kind {
    BALANCE_NONE,
    BALANCE_RELIEVE,
    BALANCE_ADD,
    BALANCE_COPY,
    BALANCE_LEAD,
    BALANCE_ATTRACT
};

struct balance_step {
    enum balance_kind kind;
    uint32_t group, from, to;
    /* For BALANCE_COPY, the group whose replica moves in the opposite direction, or 0. */
    uint32_t back;
    struct node_set
        holders; /* For BALANCE_ADD, the nodes that get the replicas of the new group. */
    char text[BALANCE_TEXT_MAX];
    bool prepares_move;  /* For BALANCE_LEAD, whether the leader's replica is about to move. */
    bool follows_region; /* For BALANCE_ATTRACT, whether the leader is in the wrong region. */
};

/* A node's share of the data groups: its replicas, its leaderships and its bytes. */
struct balance_share {
    uint32_t copies, leads;
    uint64_t bytes, load;
    uint64_t led_bytes, led_load; /* The part of the above in the groups that it leads. */
};

/* Chooses the next step. If there is none, step->kind is BALANCE_NONE and step->text says why. */
void balance_next(const struct balance_view *view, struct balance_step *step);
/* Returns the replicas that may lead the group in its first leader region that has any, or the
 * empty set if there is no such region. */
struct node_set balance_leader_region(const struct balance_view *view,
                                      const struct balance_group *g);
/* Returns `n_groups`, doubled until it reaches `needed` or would exceed `max`. */
uint32_t balance_doubled(uint32_t n_groups, uint32_t needed, uint32_t max);
/* Returns the `groups_goal` for `needed` groups, within PLACE_DATA_GROUPS_MAX. */
uint32_t balance_groups_goal(const struct balance_view *view, uint32_t needed);
/* Applies all the BALANCE_ADD steps that are due to the view. The next step must be one of them. */
void balance_add_groups(struct balance_view *view);
/* Updates the view to what it will be after the step has completed. */
void balance_apply(struct balance_view *view, const struct balance_step *step);
/* Computes each node's share. `shares` is indexed by node ID and must have NODE_SET_MAX + 1
 * elements. */
void balance_count(const struct balance_view *view, struct balance_share *shares);
/* Returns the largest number of bytes on a node divided by the mean, or 1 if there is no data. */
double balance_skew(const struct balance_view *view);

#endif
