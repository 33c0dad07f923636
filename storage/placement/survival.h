/* survival.h: says which further failure each tablespace and the whole cluster would survive now.
 *
 * A tablespace survives a failure if a majority of each of its groups, of the system group and of
 * the voting nodes stays up. A node without a zone or a region counts as one of its own.
 *
 * The membership record says only where a group belongs. A group that is still moving there must
 * survive with its present voters too. After a failure, these are the voters in the most advanced
 * log that remains, which may lack the last change of the configuration.
 *
 * The voting nodes must also survive after each pending step (vote_plan.h). Earlier records do not
 * matter, because a system group that survives brings the last one to the remaining nodes.
 */
#ifndef CAIRN_STORAGE_PLACEMENT_SURVIVAL_H
#define CAIRN_STORAGE_PLACEMENT_SURVIVAL_H

#include "storage/tablet/place_policy.h"
#include "storage/tablet/store_dir.h"

struct arena;
struct group_inquiry;
struct rpc;
struct store;

/* Each level includes those before it. */
enum survival_level {
    SURVIVAL_UNAVAILABLE, /* A majority is already lost. */
    SURVIVAL_NOTHING,     /* The loss of one more node can stop it. */
    SURVIVAL_NODE,
    SURVIVAL_ZONE,  /* It requires that some node has a zone or a region. */
    SURVIVAL_REGION /* It requires that some node has a region. */
};

enum { SURVIVAL_TEXT_MAX = 200 };

struct survival {
    enum survival_level level;
    /* Why the next level is not reached, such as "the loss of region fra would stop group 7". It
     * needs no escaping in JSON, and is empty if there is no next level. */
    char limit[SURVIVAL_TEXT_MAX];
};

struct tablespace_survival {
    uint32_t tablespace;
    struct place_policy policy; /* It is zeroed for TABLESPACE_DEFAULT. */
    uint32_t group_count;
    struct survival survival;
    /* Why its replicas are not on live nodes as its policy demands, or empty if they are. It is
     * always empty for TABLESPACE_DEFAULT, and needs no escaping in JSON. */
    char unmet[SURVIVAL_TEXT_MAX];
};

struct cluster_survival {
    struct survival cluster;  /* Whether any statement can run: the system group and the votes. */
    struct survival all_data; /* The lowest level among the tablespaces. */
    struct survival dropped;  /* The groups of dropped tablespaces, which slots may still need. */
    uint32_t tablespace_count;
    struct tablespace_survival tablespaces[1 + TABLESPACES_MAX]; /* The default one is the first. */
};

/* Returns "unavailable", "nothing", "node", "zone" or "region". */
const char *survival_level_name(enum survival_level level);
/* Computes the answer for a record, whose version must not be 0 (membership_init_record). It does
 * no I/O. `inquiries` has an item for each group, or is NULL. A group about which no node was asked
 * is taken to be where it belongs. */
void survival_compute(const struct store_identity *id, struct node_set alive,
                      const struct group_inquiry *inquiries, struct cluster_survival *out);
/* Returns the answer for this node's record and the nodes that it believes to be up. It may be
 * called on any core. It asks the nodes whose groups may be moving, for at most half a second. If
 * `rpc` is NULL, it asks none, and the levels are those that hold
 * once all moves have ended. */
struct cluster_survival *survival_of_store(struct task *task, struct store *store, struct rpc *rpc,
                                           struct arena *arena);
/* Returns whether a pending step weakens the voting nodes so that the loss of a zone could stop
 * them. It may be called on any core, and asks no other node. */
bool survival_is_zone_at_risk(struct task *task, struct store *store);

#endif
