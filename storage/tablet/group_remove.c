/* group_remove.c: deletes the data of a replica that has moved to another node (resharding.md, P4).
 *
 * The replica keeps its Raft term and vote and is quarantined. If the group ever needs it again,
 * Raft treats it as a replica that has lost its log. Deleting too early therefore reduces
 * redundancy but never violates Raft's safety guarantees.
 *
 * A stale member that needs the disk space for a snapshot is discarded in the same way
 * (group_space.c).
 *
 * The Raft log is deleted first. If the node crashes before the rest is deleted, the checkpoint and
 * its tablets are still intact, and the removal is repeated.
 */
#include <assert.h>

#include "storage/tablet/group_int.h"

static bool is_idle(const struct group *group)
{
    return group->role != RAFT_LEADER && !group->stopped && !group->busy &&
           group_may_restart_raft(group);
}

/* Returns whether the group has a leader and this replica is still a voter in the Raft
 * configuration. The leader then relies on the replica, whatever the cluster membership says. */
static bool is_needed(const struct group *group)
{
    return group->leader_node &&
           raft_conf_is_voter(raft_conf_of(group->raft),
                              store_replica_id(group->store, group->store->node)) &&
           !store_has_bug(group->store, STORE_BUG_SHED_EARLY);
}

static int drop_all(struct task *task, struct group *group, const struct raft_conf *conf,
                    struct err *err)
{
    struct group_checkpoint_head empty = {.conf = *conf};
    struct state_map state;
    struct buf bytes = {0};
    struct manifest_edit *edit = manifest_edit_create();
    while (group->tablets.count) {
        struct tablet_id id = group->tablets.items[group->tablets.count - 1]->id;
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

/* Deletes the replica's log, state and tablets, leaving an empty, quarantined replica with the
 * configuration `conf`. Returns whether it succeeded. */
static bool empty_replica(struct task *task, struct group *group, const struct raft_conf *conf,
                          raft_index end_index, raft_term end_term)
{
    struct store *store = group->store;
    struct wal_group_info info;
    struct err err;
    if (!group->applied.index || !is_idle(group) || !wal_group_info(store->wal, group->id, &info))
        return false;
    struct raft_hard_state kept = info.hard_state;
    struct wal_write reset = {.group = group->id, .op = WAL_RESET, .hard_state = &kept};
    kept.commit = 0;
    if (kept.quarantine == RAFT_HEALTHY && !store_has_bug(store, STORE_BUG_SHED_EARLY))
        kept.quarantine = RAFT_LOG_LOST;
    group->is_emptied = true;
    group->stopped = true; /* No events are delivered to Raft while the group is stopped. */
    group_withdraw_lease(group);
    group->busy++;
    core_timer_stop(group->sc->core, &group->turn.timer);
    group_proposals_fail(group, GROUP_UNKNOWN);
    task_mask(task);
    int rc = wal_append_wait(task, store->wal, &reset, &err);
    if (!rc)
        rc = drop_all(task, group, conf, &err);
    if (!rc)
        rc = group_restart_raft(group, &kept, end_index, end_term, &err);
    task_unmask(task);
    group_spawned_end(group);
    /* If the disk was full and the replica's state is untouched, the WAL has rejected the record
     * that resets the Raft log, and nothing has changed. Any other error is fatal. */
    if (rc && (rc != ERR_DISK_FULL || !group->applied.index)) {
        /* The replica is partly deleted, and only crash recovery can determine its state. */
        store_fail(store, &err);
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
    /* Use the group's initial configuration, which is the one that belongs to an empty log. */
    group_conf_initial(group, &conf);
    bool is_empty = empty_replica(task, group, &conf, knows_end ? status.last : 0,
                                  knows_end ? status.last_term : 0);
    if (is_empty && store->log)
        log_event(store->log, LOG_WARN, "stale_replica_discarded", LOG_U64("group", group->id),
                  LOG_U64("index", status.last));
    return is_empty;
}

void group_shed(struct task *task, struct group *group, struct node_set holders)
{
    struct store *store = group->store;
    struct raft_conf conf;
    assert(!node_set_has(holders, store->node));
    if (is_needed(group) || store_disk_is_full(store))
        return;
    /* An old replica is the last resort until the recovered group has all its replicas again. */
    if (group_is_obsolete(group) && node_set_count(holders) < PLACE_REPLICAS)
        return;
    /* This node is not in the configuration, so the replica runs no election timer and sends no
     * messages. */
    group_conf_make(store, holders, &conf);
    if (empty_replica(task, group, &conf, 0, 0) && store->log)
        log_event(store->log, LOG_INFO, "copy_removed", LOG_U64("group", group->id));
}
