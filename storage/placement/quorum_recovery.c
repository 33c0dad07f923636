/* quorum_recovery.c: the implementation of cairnd --recover. */
#include "storage/placement/quorum_recovery.h"

#include "base/arena.h"
#include "base/runtime/env.h"
#include "base/runtime/task.h"

/* The membership version is advanced by this much, so that it exceeds the version of any unapplied
 * record in the system group's log. */
enum { VERSION_LEAP = 1 << 20 };

static bool is_voter(const struct store_group_status *group, uint32_t node)
{
    for (uint32_t i = 0; i < group->n_replicas; i++)
        if (group->nodes[i] == node)
            return true;
    return false;
}

static int report_groups(struct task *task, struct store *store, struct buf *report,
                         struct err *err)
{
    struct arena arena;
    struct store_group_status *groups;
    size_t n;
    arena_init(&arena, NULL);
    int rc = store_status(task, store, &arena, &groups, &n, err);
    for (uint32_t i = 0; !rc && i < store_group_count(store); i++) {
        const struct store_group_status *g = &groups[i];
        if (i == n || g->group_id != i + 1 || !is_voter(g, store_node_id(store))) {
            err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                    "this node has no complete replica of group %u", i + 1);
            rc = err_hint(err,
                          "Recover a node that has a replica of every group, or restore a backup.");
            break;
        }
        buf_printf(report, "  group %u up to entry %llu%s\n", g->group_id,
                   (unsigned long long)g->last_index,
                   g->quarantine ? ", where its Raft log is corrupt: requires --accept-loss" : "");
    }
    arena_done(&arena);
    return rc;
}

static void make_single_node_cluster(struct store_identity *id, void *env)
{
    struct node_set self = node_set_of(id->node_id);
    struct store_roster *r = &id->roster;
    env_random(env, id->cluster_id, sizeof id->cluster_id);
    if (!r->version)
        r->n_founders = id->n_nodes;
    r->version += VERSION_LEAP;
    r->aside = r->spare = r->leaving = NODE_SET_EMPTY;
    r->replication_factor = 0;
    r->gone = node_set_minus(node_set_upto(id->n_nodes), self);
    for (uint32_t i = 0; i <= id->n_data_groups; i++)
        r->holders[i] = self;
    memset(r->tablespaces.readers, 0, sizeof r->tablespaces.readers);
    /* A replica that predates the last recovery of its group has to start an epoch of its own. */
    for (uint32_t group = 1; group <= 1 + id->n_data_groups; group++) {
        if (r->recovery.epochs[group] && r->recovery.epochs[group] < RECOVERY_EPOCH_MAX) {
            r->recovery.epochs[group]++;
            r->recovery.phases[group] = RECOVERY_STARTING;
        }
    }
}

static int check_preconditions(const struct survivor *s, struct node_set others,
                               const char *cluster, struct err *err)
{
    if (node_set_is_empty(others))
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "this is the only node of its cluster: start it without --recover");
    if (!node_set_is_empty(s->answering)) {
        err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE, "node %u of this cluster is up",
                node_set_next(s->answering, 0));
        return err_hint(
            err, "If the remaining nodes form a majority, start them all, and no data is lost. "
                 "Otherwise, stop them and recover the node with the most recent Raft logs.");
    }
    if (strcmp(s->word, "plan") != 0 && strcmp(s->word, cluster) != 0)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "--recover must be \"plan\" or the ID that the plan shows");
    return 0;
}

int quorum_recovery_run(struct task *task, const struct survivor *survivor, struct buf *report,
                        struct err *err)
{
    const struct store_identity *id = &survivor->dir->identity;
    struct node_set others = node_set_without(store_identity_known(id), id->node_id);
    char cluster[33];
    store_cluster_text(id->cluster_id, cluster);
    buf_printf(report, "Node %u will continue as a new single-node cluster, with\n", id->node_id);
    if (check_preconditions(survivor, others, cluster, err) ||
        report_groups(task, survivor->store, report, err))
        return err->code;
    buf_put_text(report, "These nodes can never rejoin with their current stores:\n");
    for (uint32_t node = 0; (node = node_set_next(others, node));)
        buf_printf(report, "  node %u at %s\n", node, id->nodes[node - 1].rpc);
    buf_put_text(report,
                 "Transactions that they committed without this node will be lost. The most\n"
                 "recent transactions that span several groups may be only partly present.\n\n");
    if (strcmp(survivor->word, cluster) != 0) {
        buf_printf(report,
                   "Nothing has been changed yet. Copy the directory, then run with --recover %s\n",
                   cluster);
        return 0;
    }
    buf_put_text(report,
                 "Done. Start the node without --recover. Then dump the databases (pg_dump)\n"
                 "and load them into a new cluster, which checks every constraint.\n");
    return store_dir_update(task, survivor->dir, make_single_node_cluster, task->env, err);
}
