/* membership_plan.h: what the next roster is. Pure: a roster and what is seen of the nodes go in.
 *
 *                       has its copies           leaves, its copies are elsewhere
 *     joins ──> aside ─────────────────> counts ─────────────────────────────────> aside ──> gone
 *                 │                       ^  │ has none any more                     ^
 *                 │          has got some │  v                                       │
 *                 └──── needs none ─────> spare ────────────── leaves ───────────────┘
 *
 * Orders only say what is wanted, and may be given twice. roster_tend takes the steps, one a call.
 *
 * Invariants (membership.md)
 * 1. One node a roster goes along one of these arrows, and only once the last has spread.
 * 2. A copy is given up only for one on a node that answers; only an order makes them fewer.
 * 3. No step leaves a majority of those that count silent.
 * 4. Nobody is gone without an order: an operator's, or an empty store's at the same address.
 * 5. A new group takes tablets only once a roster that has it has spread (resharding.md, P3).
 */
#ifndef CAIRN_STORAGE_PLACEMENT_MEMBERSHIP_PLAN_H
#define CAIRN_STORAGE_PLACEMENT_MEMBERSHIP_PLAN_H

#include "storage/placement/balance.h"
#include "storage/tablet/store_dir.h"

struct roster_sight {
    node_set alive;
    node_set dead;     /* silent for so long that nobody waits for them */
    node_set full;     /* their disks */
    node_set in_place; /* alive, have this roster, and their groups are where it wants them */
    node_set leading;  /* some group, or may: they have an older roster */
    bool has_spread;   /* nobody holds a lease by an older roster (M4) */
    bool joined_lately;
    node_set current;                     /* alive, and have this roster */
    uint32_t levels[STORE_NODES_MAX + 1]; /* of the programs of those that are alive */
    uint32_t epochs[STORE_NODES_MAX + 1];
};

/* They travel: append only. */
enum roster_verb {
    ROSTER_JOIN = 1,
    ROSTER_DRAIN,
    ROSTER_DECOMMISSION,
    ROSTER_REPLACE,
    ROSTER_RECOMMISSION,
    /* the level of the nodes' programs becomes the cluster's (kv_cluster_version.h) */
    ROSTER_FINALIZE,
    ROSTER_EXPLAIN, /* changes nothing: how even it is (balancer.h); dry run: with the plan */
    ROSTER_VERBS_END
};

struct roster_order {
    uint8_t verb; /* enum roster_verb */
    bool dry_run;
    struct store_node node;          /* its id; JOIN: its addresses and nonce */
    char dialled[STORE_ADDRESS_MAX]; /* JOIN: where it has reached the cluster */
    bool has_sequence;               /* Older programs, and stores that ask to join, send none. */
    uint64_t sequence; /* What the steward expects next, as far as the sender knows. */
};

enum { ROSTER_TEXT_MAX = 300 };

struct roster_outcome {
    uint32_t node;
    bool changed;               /* the roster: its version is the next one */
    bool done;                  /* nothing is left to wait for */
    char text[ROSTER_TEXT_MAX]; /* how it stands, for the operator and the log */
    /* If not 0, the order was not carried out, and has to be sent again with this number. */
    uint64_t expected_sequence;
};

/* Refuses with 42704 (no such node), 55000 (not like this) or 54000 (no id left); `id` is of no use
 * then. */
int roster_obey(struct store_identity *id, const struct roster_sight *sight,
                const struct roster_order *order, struct roster_outcome *out,
                struct err *err) MUST_CHECK;
void roster_tend(struct store_identity *id, const struct roster_sight *sight,
                 struct roster_outcome *out);
/* A step of BALANCE_ADD or BALANCE_COPY, found for this roster. */
void roster_rebalance(struct store_identity *id, const struct balance_step *step,
                      struct roster_outcome *out);

#endif
