/* group_recovery.c: fences the old replicas of a recovered Raft group, and restarts the group from
 * its survivor. */
#include "storage/tablet/group_recovery.h"

#include "storage/tablet/group_int.h"

/* ---- fencing ---- */

uint64_t store_recovery_count(const struct store *store)
{
    uint64_t count = 0;
    for (uint32_t i = 0; store_has_recovered_group(store) && i < store->n_routes; i++)
        count += atomic_load(&store->routes[i].term_min) >> RAFT_EPOCH_SHIFT;
    return count;
}

void store_recovery_publish(struct store *store)
{
    const struct recovery_record *record = &store->dir->identity.roster.recovery;
    struct node_set was_unaware = node_set_load(&store->membership.unaware);
    node_set_store(&store->membership.unaware, node_set_union(was_unaware, record->unaware));
    for (uint32_t i = 0; i < store->n_routes; i++) {
        struct store_route_entry *route = &store->routes[i];
        uint32_t id = route->config.group_id;
        if (id > 1 + PLACE_DATA_GROUPS_MAX || !record->epochs[id])
            continue;
        atomic_store(&store->membership.has_recovered_group, true);
        atomic_store(&route->term_min, (raft_term)record->epochs[id] << RAFT_EPOCH_SHIFT);
        /* A node that has left the cluster is no longer listed, but may still be unaware. */
        if (node_set_has(was_unaware, atomic_load(&route->leader_hint)))
            atomic_store(&route->leader_hint, 0);
    }
    node_set_store(&store->membership.unaware, record->unaware);
}

/* ---- starting an epoch ---- */

uint32_t store_epoch_to_start(const struct store *store, uint32_t group_id)
{
    const struct store_roster *roster = &store->dir->identity.roster;
    bool is_survivor = roster->recovery.phases[group_id] == RECOVERY_STARTING &&
                       node_set_equal(roster->holders[group_id - 1], node_set_of(store->node));
    return is_survivor ? roster->recovery.epochs[group_id] : 0;
}

/* A repair of a corrupt tablet may continue, because it cannot end without another replica. */
static bool is_quiet(const struct group *group)
{
    return group->busy == (group->repair.task != NULL) && group_may_restart_raft(group);
}

/* Renumbers the replica's checkpoint as the first of the new epoch, with this node as the only
 * voter. The garbage collection threshold moves to the present, so that no reader or backup can
 * continue with a snapshot in which it may have seen writes that are now lost. */
static int renumber_checkpoint(struct task *task, struct group *group, struct err *err)
{
    struct store *store = group->store;
    raft_term term = group->term >> RAFT_EPOCH_SHIFT << RAFT_EPOCH_SHIFT;
    struct group_checkpoint_head head = {.index = term >> RAFT_EPOCH_SHIFT << RECOVERY_INDEX_SHIFT,
                                         .term = term,
                                         .gc_threshold = hlc_now(&store->hlc)};
    struct state_map state = group->state;
    struct buf bytes = {0};
    struct manifest_edit *edit = manifest_edit_create();
    group_conf_make(store, node_set_of(store->node), &head.conf);
    head.conf.index = head.index;
    state_map_init(&group->state);
    group_state_replace(group, &head, &state);
    state_map_done(&state);
    group_checkpoint_encode(group, &bytes);
    manifest_edit_group_put(edit, group->id, head.index, bytes.data, bytes.len);
    buf_done(&bytes);
    return manifest_commit(task, lsm_node_manifest(store->lsm), edit, err);
}

/* Requires a checkpoint of the whole log. The first reset ends any quarantine, so that a crash at
 * any later point leaves a replica that can either campaign or repeat this step. */
static void start_epoch(struct task *task, struct group *group)
{
    struct store *store = group->store;
    struct raft_hard_state state = {.term = group->term};
    raft_index last = group->applied.complete;
    struct err err;
    group->stopped = true;
    group_withdraw_lease(group);
    group->busy++;
    core_timer_stop(group->sc->core, &group->turn.timer);
    task_mask(task);
    int rc = group_reset_log(task, group, &state, &err);
    bool is_untouched = rc == ERR_DISK_FULL;
    if (!rc)
        rc = renumber_checkpoint(task, group, &err);
    if (!rc)
        rc = group_reset_log(task, group, &state, &err);
    if (!rc)
        rc = group_restart_raft(group, &state, 0, 0, &err);
    task_unmask(task);
    group_spawned_end(group);
    if (rc && !is_untouched) {
        store_fail(store, &err);
        return;
    }
    group->stopped = group->closing;
    if (!group->stopped)
        group_start(group);
    if (!rc && store->log)
        log_event(store->log, LOG_WARN, "group_recovered", LOG_U64("group", group->id),
                  LOG_U64("last_index", last));
}

void group_follow_recovery(struct task *task, struct group *group, uint32_t epoch_to_start)
{
    if (!group_is_obsolete(group) || group->stopped)
        return;
    if (group->term < atomic_load(&group->route->term_min)) {
        group_wake_up(group); /* Every event raises the term. */
        return;
    }
    if (group->term >> RAFT_EPOCH_SHIFT != epoch_to_start || !is_quiet(group))
        return;
    struct raft_status status;
    raft_status(group->raft, &status);
    if (group->applied.index < status.last &&
        !store_has_bug(group->store, STORE_BUG_RECOVERY_DROPS_TAIL)) {
        /* The last entries may have been acknowledged without this replica hearing of it. */
        group_step(group, &(struct raft_event){.kind = RAFT_EV_COMMIT_ALL});
    } else if (group->applied.complete != group->checkpoint.index) {
        group_checkpoint_start(group, group->applied.complete);
    } else {
        start_epoch(task, group);
    }
}

/* ---- reporting ---- */

struct state_call {
    const struct group *group;
    struct replica_state *out;
};

static void read_state(struct task *task, void *arg)
{
    const struct state_call *call = arg;
    const struct group *group = call->group;
    struct raft_status status;
    raft_status(group->raft, &status);
    uint8_t voting = RAFT_VOTER | RAFT_VOTER_OUTGOING;
    *call->out = (struct replica_state){
        .last_term = status.last_term,
        .last_index = status.last,
        .contact_age_ms = group->contact_us
                              ? (store_now_us(group->store) - group->contact_us) / 1000
                              : UINT64_MAX,
        .is_quarantined = status.quarantine != RAFT_HEALTHY,
        .voters = group_conf_nodes(&status.conf, RAFT_VOTER),
        .outgoing_voters = group_conf_nodes(&status.conf, RAFT_VOTER_OUTGOING),
        .members = group_conf_current_nodes(group->store, &status.conf, voting)};
}

void store_replica_state(struct task *task, struct store *store, uint32_t group_id,
                         struct replica_state *out)
{
    const struct store_route_entry *route = store_find(store, group_id);
    struct state_call call = {.group = route->group, .out = out};
    core_call(task, store->runtime->cores[route->core], TASK_TXN, read_state, &call);
}
