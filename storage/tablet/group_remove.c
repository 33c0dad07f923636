/* group_remove.c: a replica that has moved to another node gives its disk back (resharding.md, P4).
 *
 * What stays is its term and vote, and a quarantine: it is a replica that has lost its log, and
 * raft treats it so if it is ever called on again. So a wrong moment costs a copy, never a promise.
 *
 * A stale member that needs the room for a snapshot is discarded in the same way (group_space.c).
 *
 * The log goes first. After a crash in between, the checkpoint and its tablets are whole, and it is
 * shed again.
 */
#include <assert.h>

#include "storage/tablet/group_int.h"

static bool is_idle(const struct group *group)
{
    return group->role != RAFT_LEADER && !group->started_term && !group->stopped &&
           !group->marked && !group->busy && !group->writes_out && !group->writes_head &&
           !group->reads && !group->refused && group_is_settled(group) && !group_is_dropping(group);
}

/* Whatever the roster says: a leader counts on it. */
static bool is_needed(const struct group *group)
{
    return group->leader_node &&
           raft_conf_is_voter(raft_conf_of(group->raft), group->store->node) &&
           !store_has_bug(group->store, STORE_BUG_SHED_EARLY);
}

static int drop_all(struct task *task, struct group *group, const struct raft_conf *conf,
                    struct err *err)
{
    struct group_checkpoint_head empty = {.conf = *conf};
    struct state_map state;
    struct buf bytes = {0};
    struct manifest_edit *edit = manifest_edit_create();
    while (group->n_tablets) {
        struct tablet_id id = group->tablets[group->n_tablets - 1]->id;
        manifest_edit_tablet_drop(edit, id);
        group_tablet_remove(group, id);
    }
    state_map_init(&state);
    group_state_replace(group, &empty, &state);
    state_map_done(&state);
    group_checkpoint_encode(group, &bytes);
    manifest_edit_group_put(edit, group->id, 0, bytes.data, bytes.len);
    buf_done(&bytes);
    return manifest_commit(task, lsm_node_manifest(group->store->lsm), edit, err);
}

/* Leaves an empty, quarantined replica with this configuration. Returns whether it has. */
static bool empty_replica(struct task *task, struct group *group, const struct raft_conf *conf,
                          raft_index end_index, raft_term end_term)
{
    struct store *store = group->store;
    struct wal_group_info info;
    struct err err;
    if (!group->applied || !is_idle(group) || !wal_group_info(store->wal, group->id, &info))
        return false;
    struct raft_hard_state kept = info.hard_state;
    struct wal_write reset = {.group = group->id, .op = WAL_RESET, .hard_state = &kept};
    kept.commit = 0;
    if (kept.quarantine == RAFT_HEALTHY && !store_has_bug(store, STORE_BUG_SHED_EARLY))
        kept.quarantine = RAFT_LOG_LOST;
    group->stopped = true; /* raft hears nothing meanwhile */
    group->busy++;
    core_timer_stop(group->sc->core, &group->timer);
    group_proposals_fail(group, GROUP_UNKNOWN);
    task_mask(task);
    int rc = wal_append_wait(task, store->wal, &reset, &err);
    if (!rc)
        rc = drop_all(task, group, conf, &err);
    if (!rc)
        rc = group_restart_raft(group, &kept, end_index, end_term, &err);
    task_unmask(task);
    group_spawned_end(group);
    if (rc && (rc != ERR_DISK_FULL || !group->applied)) { /* else the log has taken nothing */
        store_fail(store, &err); /* half way: only recovery knows where it stands */
        return false;
    }
    if (!group->closing) {
        group->stopped = false;
        group_start(group);
    }
    return rc == 0;
}

bool group_discard(struct task *task, struct group *group)
{
    struct store *store = group->store;
    struct raft_status status;
    struct raft_conf conf;
    raft_status(group->raft, &status);
    bool knows_end = status.quarantine == RAFT_HEALTHY;
    group_conf_make(place_nodes_of(&group->route->config), &conf); /* As of an empty log. */
    bool is_empty = empty_replica(task, group, &conf, knows_end ? status.last : 0,
                                  knows_end ? status.last_term : 0);
    if (is_empty && store->log)
        log_event(store->log, LOG_WARN, "stale_replica_discarded", LOG_U64("group", group->id),
                  LOG_U64("index", status.last));
    return is_empty;
}

void group_shed(struct task *task, struct group *group, node_set holders)
{
    struct store *store = group->store;
    struct raft_conf conf;
    assert(!node_set_has(holders, store->node));
    if (is_needed(group) || store_disk_is_full(store))
        return;
    group_conf_make(holders, &conf); /* a stranger there: it has no timer, asks nobody */
    if (empty_replica(task, group, &conf, 0, 0) && store->log)
        log_event(store->log, LOG_INFO, "copy_removed", LOG_U64("group", group->id));
}
