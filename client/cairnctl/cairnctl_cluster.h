/* cairnctl_cluster.h: one picture of a cluster out of what each of its nodes says about itself.
 *
 *     first answer ──> cluster_learn: which nodes there are
 *     each answer  ──> cluster_take:  that node, its replicas
 *                      cluster_judge: states, and one sentence
 *
 * A node knows the groups it has a replica of; the leader's word about a group counts most, then
 * that of the highest term. A node whose HTTP port does not answer from here may be alive: its
 * peers say so, and its replicas are then believed to be in order.
 *
 * Whether a replica has caught up is asked in two rounds: by the second it must have applied what
 * was committed in the first. So a busy healthy cluster is never called behind.
 *
 * Pure: no sockets, no clock. Texts passed in must outlive the cluster.
 */
#ifndef CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_CLUSTER_H
#define CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_CLUSTER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/rpc/rpc_generation.h"

enum { CTL_NODES_MAX = RPC_NODES_MAX, CTL_REPLICAS_MAX = 9, CTL_ADDRESS_BYTES = 300 };

/* From best to worst; the exit status of `cairnctl status` is made of it. */
enum ctl_state {
    CTL_OK,
    CTL_DEGRADED, /* everything is served, something is missing */
    CTL_DOWN,     /* statements fail or wait */
};

struct ctl_node {
    uint32_t id;
    char rpc[128], sql[128], http[128];
    char region[64], zone[64]; /* Empty if the node has none. */
    bool votes;
    bool alive;    /* somebody believes so */
    bool answered; /* itself, from here */
    bool ready, leaving;
    bool is_cut_off;      /* It answers, but reaches no majority of the voting nodes. */
    char why[200];        /* it cannot be reached, says the first that answered */
    const char *troubles; /* JSON array: what keeps it from its work, in its own words */
    const char *warnings; /* likewise, of trouble to come */
    uint64_t uptime_us, memory_bytes;
    uint32_t sessions, leads;
    const char *links; /* A JSON array with its link to each peer. */
    uint8_t broken_links[CTL_NODES_MAX / 8 + 1]; /* A bit for the ID of each such peer. */
};

struct ctl_replica {
    uint32_t node;
    bool answered, quarantined;
    uint64_t applied;
};

struct ctl_group {
    uint32_t id, leader; /* 0 = none */
    uint64_t term;
    uint64_t committed; /* in the first round, the largest anybody knew */
    int n_replicas;
    struct ctl_replica replicas[CTL_REPLICAS_MAX];
    uint32_t coming;     /* a node that gets a replica; 0 = none */
    uint64_t known_at;   /* what he had committed whose word on the replicas counts */
    const char *tablets; /* JSON array, of the one whose word counts most */
    const char *tables;  /* A JSON array with its tables if it has no leader, or NULL. */
    bool told_by_leader;
    enum ctl_state state;
    char note[120];
    uint64_t settled_ms; /* No tablet had moved for this long when `tablets` was listed. */
};

struct ctl_cluster {
    char id[40], version[40];
    char url[CTL_ADDRESS_BYTES]; /* where the first answer came from; set by who asked */
    bool has_tls;                /* it came over TLS: so must all else, verified */
    uint32_t first;              /* the node that gave it */
    int n_nodes;
    struct ctl_node nodes[CTL_NODES_MAX];
    size_t n_groups;
    struct ctl_group *groups; /* by id; the cluster's */
    bool second_round;
    enum ctl_state state;
    char summary[300];
    const char *unsplit_tables; /* A JSON array from the placement controller, or NULL. */
    bool vote_change_risks_zone; /* The voting nodes are about to depend on one zone. */
};

/* False: the answer knows no nodes (the node has not joined its cluster yet). */
bool cluster_learn(struct ctl_cluster *c, const char *status);
/* Which node an answer is of; 0 = none yet. */
uint32_t cluster_answer_of(const char *status);
void cluster_take(struct ctl_cluster *c, const char *status);
/* The node answers, but has not joined its cluster yet. */
void cluster_take_starting(struct ctl_cluster *c, uint32_t id, const char *status);
/* Has a replica that answered not yet applied what was committed in the first round? */
bool cluster_is_behind(const struct ctl_cluster *c, uint32_t node);
/* Returns whether no tablet has moved in the time that it took to ask the nodes. Otherwise a tablet
 * can be listed by no group, or by two. */
bool cluster_tablets_are_settled(const struct ctl_cluster *c, uint64_t elapsed_ms);
/* Returns whether both nodes have answered, and one of them cannot reach the other directly. */
bool cluster_link_is_broken(const struct ctl_node *a, const struct ctl_node *b);
/* Zones of different regions are different zones, even if they have the same name. */
bool cluster_is_same_zone(const struct ctl_node *a, const struct ctl_node *b);
/* Returns the shortest round trip from a node of one region to a node of another, or 0 if none of
 * the links works. */
uint64_t cluster_round_trip_us(const struct ctl_cluster *c, const char *from, const char *to);
int cluster_count_broken_links(const struct ctl_cluster *c);
/* Returns whether half of the voting nodes are down, and no node says that it has a majority. */
bool cluster_lacks_majority(const struct ctl_cluster *c);
void cluster_judge(struct ctl_cluster *c);
void cluster_done(struct ctl_cluster *c);

const struct ctl_node *cluster_node(const struct ctl_cluster *c, uint32_t id); /* NULL = none */
/* host:port of the node's SQL port as seen from here, in `out`. One that listens on all its
 * addresses is where it has answered, or else where the other nodes find it. */
const char *cluster_sql_address(const struct ctl_cluster *c, const struct ctl_node *node,
                                char out[CTL_ADDRESS_BYTES]);

#endif
