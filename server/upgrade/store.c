/* store.c: raises the cluster version of an old store before the node uses it.
 *
 * Only the identity file changes. A node of an earlier release would misread what this one writes,
 * so no such node may be running. It cannot run without a majority of the voters, and therefore a
 * majority that has the new release is enough. Afterward, the handshake refuses it.
 */
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/runtime/env.h"
#include "base/runtime/log.h"
#include "server/upgrade/upgrade.h"
#include "storage/placement/bootstrap.h"

enum {
    PAUSE_NS = 200 * 1000 * 1000,
    ROUNDS_PER_REPORT = 25,
    FIRST_WITH_FEW_VOTERS = 11, /* Before this version, all nodes of a large new cluster voted. */
};

struct greetings {
    struct node_set upgraded; /* The nodes that run this release, including this one. */
    uint32_t version;         /* The highest cluster version of their stores. */
};

static int refuse_peer(node_id peer, struct err *err)
{
    err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
            "this store is too old for a rolling upgrade, and node %u runs an earlier release",
            peer);
    err_detail(err, "A rolling upgrade needs cluster version %d. The store is unchanged.",
               CLUSTER_VERSION_OLDEST);
    return err_hint(err,
                    "Stop all nodes, and then start them with this release. To stay online, first "
                    "upgrade to release 0.%d and run \"cairnctl upgrade finalize\".",
                    CLUSTER_VERSION_OLDEST);
}

static int greet_peers(struct task *task, struct placement *placement,
                       const struct store_identity *id, struct greetings *out, struct err *err)
{
    struct bootstrap_stand *stands = mem_zalloc(id->n_nodes, sizeof *stands);
    int rc = placement_ask_members(task, placement, stands, err);

    *out = (struct greetings){.upgraded = node_set_of(id->node_id)};
    for (node_id peer = 1; !rc && peer <= id->n_nodes; peer++) {
        const struct bootstrap_stand *stand = &stands[peer - 1];
        bool is_member = stand->answered && stand->node_id == peer &&
                         memcmp(stand->cluster_id, id->cluster_id, sizeof id->cluster_id) == 0;
        if (!is_member)
            continue;

        if (stand->level < RPC_LEVEL)
            rc = refuse_peer(peer, err);
        node_set_add(&out->upgraded, peer);
        if (stand->cluster_version > out->version)
            out->version = stand->cluster_version;
    }
    free(stands);
    return rc;
}

static struct node_set find_voters(const struct store_identity *id)
{
    bool do_all_vote = id->level < FIRST_WITH_FEW_VOTERS && !id->roster.version;
    return do_all_vote ? store_identity_known(id) : store_identity_counted(id);
}

static int await_majority(struct task *task, struct placement *placement,
                          const struct store_identity *id, bool is_last_survivor,
                          struct greetings *out, struct err *err)
{
    for (uint32_t round = 1;; round++) {
        if (greet_peers(task, placement, id, out, err))
            return err->code;

        /* A cluster that was never formed has no data that a node could be serving. */
        if (is_last_survivor || !id->complete ||
            node_set_is_majority(out->upgraded, find_voters(id)))
            return 0;

        if (round % ROUNDS_PER_REPORT == 0)
            log_event(task->env->log, LOG_WARN, "upgrade_waits",
                      LOG_U64("upgraded_nodes", node_set_count(out->upgraded)),
                      LOG_U64("voters", node_set_count(find_voters(id))));
        if (task_sleep(task, PAUSE_NS, err))
            return err->code;
    }
}

/* A dry run must not change the store, and cannot open it unchanged. */
static int check_recovery(const struct store_identity *id, const char *recover, struct err *err)
{
    char cluster[2 * sizeof id->cluster_id + 1];
    store_cluster_text(id->cluster_id, cluster);
    if (!recover || strcmp(recover, cluster) == 0)
        return 0;

    err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
            "this release cannot plan the recovery of an older store without upgrading it");
    return err_hint(err,
                    "Plan it with the release that wrote the store, or on a copy of the store. To "
                    "upgrade and recover it, give --recover %s.",
                    cluster);
}

static void set_version(struct store_identity *id, void *version)
{
    id->level = *(const uint32_t *)version;
}

int upgrade_store(struct task *task, struct placement *placement, struct store_dir *dir,
                  const char *recover, struct err *err)
{
    const struct store_identity *id = &dir->identity;
    if (!dir->has_identity || id->level >= CLUSTER_VERSION_OLDEST)
        return 0;

    /* A single node keeps the way back to the previous release. Several nodes must lock that one
     * out too, because a node that is down could return with it and with its old cluster
     * version. */
    uint32_t version = CLUSTER_VERSION_OLDEST;
    if (node_set_count(store_identity_known(id)) > 1) {
        struct greetings peers;
        if (check_recovery(id, recover, err) ||
            await_majority(task, placement, id, recover != NULL, &peers, err))
            return err->code;
        bool is_raised_elsewhere = peers.version >= CLUSTER_VERSION_OLDEST;
        version = is_raised_elsewhere && peers.version < RPC_LEVEL ? peers.version : RPC_LEVEL;
    }

    if (store_dir_update(task, dir, set_version, &version, err))
        return err->code;
    log_event(task->env->log, LOG_WARN, "store_upgraded", LOG_U64("level", version));
    return 0;
}
