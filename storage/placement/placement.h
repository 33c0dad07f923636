/* placement.h: a node's place in its cluster: how it gets one, who the others are, where groups
 * live.
 *
 * Start of a node: open the directory (store_dir.h), create rpc, placement_create (registers its
 * handler), rpc_listen, placement_bootstrap (returns once the store has a complete identity, at
 * once after the first time), placement_connect (tells rpc who everybody is), store_open with the
 * groups of placement_groups.
 *
 * An empty store forms a cluster with those of its list (bootstrap.h), or joins the one that one of
 * them belongs to (controller.h). Once it has an identity the roster says who the others are. A
 * node's rpc address stays for ever; sql and http addresses may change with a restart: each start
 * announces them to all other nodes.
 *
 * Everything here happens on core 0; other cores ask through core_call. It answers others until
 * rpc_stop; then placement_stop, before the store closes.
 *
 * Fails with a clear error when: the list of addresses is malformed or does not name this node; the
 * directory belongs to another cluster than a listed node; the cluster refuses a newcomer; the node
 * has another rpc address than the cluster knows.
 */
#ifndef CAIRN_STORAGE_PLACEMENT_PLACEMENT_H
#define CAIRN_STORAGE_PLACEMENT_PLACEMENT_H

#include "base/err.h"
#include "storage/tablet/store.h"
#include "storage/tablet/store_dir.h"

struct arena;
struct log;
struct rpc;
struct placement;

struct placement_config {
    struct rpc *rpc;
    struct store_dir *dir; /* outlives the placement until placement_stop */
    struct log *log;       /* may be NULL */
    const char *join;      /* --join; NULL or "" = a cluster of one */
    /* What others shall use to reach this node. rpc is also how it finds itself in the list; where
     * that fails (it listens on 0.0.0.0) it finds itself by asking. */
    const char *rpc_address, *sql_address, *http_address;
    uint32_t n_data_groups; /* 0 = PLACE_DATA_GROUPS_DEFAULT; counts when the cluster is formed */
    bool is_encrypted, may_be_plain; /* as in struct bootstrap_stand */
};

int placement_create(const struct placement_config *config, struct placement **out,
                     struct err *err) MUST_CHECK;
/* Asks the other nodes in the store's identity about themselves. The answer of node n goes into
 * stands[n - 1], which must be zeroed. It may precede placement_bootstrap. */
struct bootstrap_stand;
int placement_ask_members(struct task *task, struct placement *placement,
                          struct bootstrap_stand *stands, struct err *err) MUST_CHECK;
/* Waits until the cluster is formed; cancelable. */
int placement_bootstrap(struct task *task, struct placement *placement, struct err *err) MUST_CHECK;
/* The other nodes of its cluster that answered it. */
struct node_set placement_met(const struct placement *placement);
/* Cluster and node id and all addresses to rpc; begins to announce this node's addresses. */
int placement_connect(struct task *task, struct placement *placement, struct err *err) MUST_CHECK;
/* store_config.on_roster, of a placement. */
void placement_follow_roster(void *placement);
/* Is that very process found at the address it gives? 55000 if not. */
int placement_check_newcomer(struct task *task, struct placement *placement,
                             const struct store_node *node, struct err *err) MUST_CHECK;
/* Does the error of an order say no more than that it has not reached the steward? */
bool placement_may_ask_again(int code);
/* Every group of the cluster as it began, for store_config. */
struct store_group_config *placement_groups(const struct placement *placement, struct arena *arena,
                                            size_t *n);
/* The nodes that are not gone, ascending id, in the arena. Any core. */
int placement_nodes(struct task *task, struct placement *placement, struct arena *arena,
                    struct store_node **nodes, size_t *n, struct err *err) MUST_CHECK;
/* While placement_bootstrap waits: for whom, and why they do not count yet. Any core. */
enum { PLACEMENT_WHY_MAX = 200 };
struct placement_missing {
    bool joins; /* the cluster is there already */
    char address[STORE_ADDRESS_MAX];
    char why[PLACEMENT_WHY_MAX];
};
size_t placement_missing(struct task *task, struct placement *placement, struct arena *arena,
                         struct placement_missing **out);
void placement_stop(struct task *task, struct placement *placement);
void placement_destroy(struct placement *placement);

#endif
