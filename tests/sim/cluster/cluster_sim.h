/* cluster_sim.h: the whole cluster in one thread: three complete nodes (server/node/node.h) on
 * simulated machines, SQL clients on a fourth.
 *
 *     cluster_sim.c        the machines, what befalls them, the order of a run
 *     cluster_work.c       what the clients do, and what each answer must be
 *     cluster_change.c     tables that are changed while they are used
 *     cluster_check.c      what must hold at the end, through every node; cluster_change_check.c:
 *                          the same about changed tables
 *     cluster_audit.c      the nodes from inside: catalog against tablets, indexes against tables,
 *                          copies against each other, locks left behind
 *     cluster_members.c    an operator, where up to five machines come and go
 *     cluster_starve.c     nodes that are starved of CPU
 *     cluster_leaders.c    planned leadership transfers, and leaders that follow the clients
 *     cluster_damage.c     bits that flip on one machine's disk
 *     cluster_versions.c   older and newer programs, there and back, and an operator who finalises
 *     cluster_backup.c     cairnctl's own backups and restores, in cluster_backup_env.c
 *     sql_client.c         the clients' side of the wire
 *     cluster_sim_main.c   the program
 *
 * A run: the nodes form a cluster by their join list; tables are made; clients transfer money,
 * insert, count, read, make and drop tables through whatever node answers, while machines crash,
 * links break, disks stall and clocks drift; then everything heals, each node must serve again
 * within a bound, and everything is read through each of them. Some runs end with a restart of all.
 *
 * The seed draws all of it: the same seed is the same run, to the last byte sent (trace_hash).
 */
#ifndef CAIRN_TESTS_SIM_CLUSTER_CLUSTER_SIM_H
#define CAIRN_TESTS_SIM_CLUSTER_CLUSTER_SIM_H

#include <stdbool.h>
#include <stdint.h>

enum { CLUSTER_NODES = 3, CLUSTER_NODES_MAX = 5, CLUSTER_SQL_PORT = 7432 };

struct cluster_config {
    uint64_t seed;
    uint32_t work_ms; /* how long the load runs; 0: drawn */
    uint64_t faults;  /* planted bugs: storage/txn/entry/txn_fault.h */
    uint32_t store_bugs; /* and those of storage/tablet/store.h */
    uint32_t changes; /* kinds of schema changes: cluster_change.h */
    bool members;     /* nodes join, leave, stay dead and lose their disks; all is evened out */
    bool policies;    /* With `members`: the tables are in a tablespace whose policy changes. */
    bool lanes;       /* two cores a node, and every scan that can be cut runs on both */
    bool slow_disk;   /* one node has, beside the rest */
    bool damage;      /* the disk of one machine flips bits */
    bool versions;    /* nodes are of the level before, or of this one, until it is finalised */
    bool sequence;    /* Further clients call nextval (cluster_sequence.c). */
    bool backup;      /* one is taken all along, and restored */
    bool big;         /* a transaction of a few rows spills, and its files are adopted */
    bool duplicates;  /* Every request is served twice, while an operator takes orders back. */
    bool starved;     /* The nodes are starved of CPU and stand still in turn. */
    bool lists;       /* Clients append to lists, and leaderships are also transferred. */
    bool round_trips; /* Round trips are measured instead: cluster_round_trips.c. */
    bool forwarding;  /* Statements run at the leader instead: cluster_forward.h. */
    bool distant;     /* With `forwarding`, the nodes are far apart: cluster_distant.c. */
    bool freeze;      /* With `forwarding`, a node is frozen instead: cluster_freeze.c. */
    bool failovers;   /* Clients that never retry run instead: cluster_failover.c. */
    bool slow_links;  /* With `forwarding`, the links are slow instead: cluster_slow.c. */
    bool fence;       /* With `forwarding`, advisory locks are lost instead: cluster_fence.c. */
    bool links;       /* Links and connections fail partly instead: cluster_links.c. */
    bool recovery;    /* A lost group is recovered instead: cluster_recovery.c. */
    bool queries;     /* Distributed queries run instead: cluster_queries.c. */
    bool calm;        /* nothing breaks */
    bool verbose;     /* the nodes' logs and every fault to stderr */
    bool syncs;       /* With `round_trips`, syncs are counted instead: cluster_commit_costs.c. */
    bool load;        /* With `round_trips`, many clients compete instead: cluster_load.c. */
    bool targets;     /* With `round_trips`, nodes are far apart instead: cluster_targets.c. */
    bool short_scans; /* With `round_trips`, ranges are read instead: cluster_short_scans.c. */
    bool gaps;        /* With `forwarding`, snapshots stay open instead: cluster_gaps.c. */
    bool ranges;      /* Tablets keep splitting, merging and moving. */
    bool costs;       /* With `round_trips`, messages are counted instead: cluster_costs.c. */
    bool buffers;     /* With `round_trips`, buffering is checked instead: cluster_buffers.c. */
    bool full_moves;  /* With `round_trips`, disks fill during moves instead: cluster_moves.h. */
    bool move_costs;  /* With `round_trips`, moves are measured instead: cluster_moves.h. */
};

struct cluster_result {
    bool failed;
    char what[400];
    uint64_t trace_hash, events, virtual_ms;
    uint32_t committed, refused, unknown, reads, ddl, changes, boots, crashes, wipes;
    uint32_t rosters, groups, flips, finalised, backups, restores;
    uint32_t list_commits, list_reads, stale_txns;
    uint64_t follower_reads, forwarded; /* The metrics of the nodes' last runs. */
    uint32_t attracted; /* Leaderships that followed the clients. */
    uint64_t moves;     /* The most moves of key ranges that one node has learned of. */
};

void cluster_sim_run(const struct cluster_config *config, struct cluster_result *result);

#endif
