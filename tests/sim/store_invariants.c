/* store_invariants.c: the invariants of struct group and struct store. */
#include "tests/sim/store_invariants.h"

#include <assert.h>

#include "storage/tablet/group_int.h"

/* The log reaches back to the checkpoint, and the state machine sees only committed entries. */
static void check_positions(const struct group *group)
{
    const struct group_checkpoint *checkpoint = &group->checkpoint;
    const struct group_applied *applied = &group->applied;
    assert(checkpoint->log_cut <= checkpoint->index);
    assert(checkpoint->index <= applied->complete && applied->complete <= applied->index);
    assert(checkpoint->term <= applied->complete_term && applied->complete_term <= applied->term);
    assert(checkpoint->applied_bytes <= applied->bytes);

    struct raft_status status;
    raft_status(group->raft, &status);
    assert(applied->index <= status.commit);
    assert(group->term == status.term);
}

static void check_leadership(const struct group *group)
{
    /* A leader serves only after it has applied an entry of its own term. */
    assert(group->started_term <= group->applied.term);
    assert(group->route->leads == (group->started_term != 0));

    /* Other cores must never read under the lease of a former leader. */
    raft_term lease_term = group->shared_lease.term;
    assert(!lease_term || (group_is_leader(group) && lease_term == group->term));
}

static void check_fibers(const struct group *group)
{
    /* A snapshot replaces the state that a command changes and that a checkpoint saves. */
    if (group->snapshot.is_installing)
        assert(!group->large.is_running && !group->checkpoint.is_running);

    /* Closing waits only for the fibers that are counted. */
    if (group->snapshot.is_installing || group->large.is_running || group_is_dropping(group))
        assert(group->busy);

    if (!group->large.is_running)
        assert(!group->large.is_role_due && list_is_empty(&group->tablets.held));
}

/* Proposals are completed from the head, so they must be in the order of the log. */
static void check_proposals(const struct group_proposals *proposals)
{
    uint64_t bytes = 0;
    struct group_proposal *const *link = &proposals->head;
    for (; *link; link = &(*link)->next) {
        const struct group_proposal *p = *link, *next = p->next;
        assert(!next || p->term < next->term || (p->term == next->term && p->last < next->first));
        bytes += p->size_bytes;
    }
    assert(link == proposals->tail && bytes == proposals->bytes);
}

static void check_writes(const struct group_writes *writes)
{
    struct group_write *const *link = &writes->head;
    while (*link)
        link = &(*link)->next;
    assert(link == writes->tail);
}

static void check_queue(const struct group *group)
{
    const struct group_queue *queue = &group->queue;
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < queue->count; i++)
        bytes += queue->entries[(queue->head + i) % queue->capacity]->size_bytes;
    assert(bytes == queue->bytes);

    /* Committed entries must not wait for an unrelated event. */
    bool is_blocked =
        group->large.is_running || group->snapshot.is_installing || group->applied.has_refused;
    assert(!queue->count || is_blocked || group->turn.is_marked);
}

static void check_tablets(const struct group *group)
{
    const struct group_tablets *tablets = &group->tablets;
    bool is_cache_valid = !tablets->last_found;
    for (size_t i = 0; i < tablets->count; i++) {
        const struct group_tablet *tablet = tablets->items[i];
        assert(!tablet->dropped);
        assert(!i || tablet_id_compare(tablets->items[i - 1]->id, tablet->id) < 0);
        is_cache_valid |= tablet == tablets->last_found;
    }
    assert(is_cache_valid && group->route->has_tablets == (tablets->count > 0));
}

static void check_group(const struct group *group)
{
    check_leadership(group);
    check_fibers(group);
    check_proposals(&group->proposals);
    check_writes(&group->writes);
    check_tablets(group);
    if (group->stopped)
        return; /* The replica is being deleted, and gets a new instance of Raft afterwards. */

    check_positions(group);
    check_queue(group);
}

/* Returns the number of groups that wait for the end of the core's turn. */
static uint32_t check_core(const struct store_core *sc)
{
    uint32_t marked_count = 0;
    struct group *const *link = &sc->dirty_head;
    for (; *link; link = &(*link)->turn.next_marked) {
        assert((*link)->turn.is_marked && (*link)->sc == sc);
        marked_count++;
    }
    assert(link == sc->dirty_tail);

    /* The core must come back to marked groups and to held appends. */
    assert(!marked_count || sc->defer.queued || sc->resume_posted);
    assert(!sc->held_bytes || core_timer_is_armed(&sc->held_timer));
    return marked_count;
}

/* A membership record is durable before it is published. */
static void check_membership(const struct store *store)
{
    const struct store_identity *durable = &store->dir->identity;
    assert(store->membership.version <= durable->roster.version);
    assert(store->n_nodes <= durable->n_nodes);

    assert(node_set_is_subset(store_nodes_serving(store), store_nodes(store)));
    assert(store->membership.open_group_count < store->n_routes);
}

static void check_lease(const struct store *store)
{
    const struct store_lease *lease = &store->lease;
    assert(lease->locks_since_us <= lease->since_us);
    assert(lease->last_version <= store->membership.version);

    /* A node that does not serve has no lease, and only the sole voter has an unlimited one. */
    assert(!lease->until_us || node_set_has(store_nodes_serving(store), store->node));
    if (lease->until_us == UINT64_MAX)
        assert(node_set_equal(store_nodes_counted(store), node_set_of(store->node)));
}

void store_invariants_check(const struct store *store)
{
    /* The workload's own checks must find an injected bug, because the bug tests those checks. */
    if (store->stopping || store->failed || store->config.bugs)
        return;

    check_membership(store);
    check_lease(store);

    uint32_t marked_count = 0, listed_count = 0;
    for (uint32_t i = 0; i < store->n_routes; i++) {
        const struct group *group = store->routes[i].group;
        assert(!i || store->routes[i - 1].config.group_id < group->id);
        check_group(group);
        marked_count += group->turn.is_marked;
    }

    for (uint32_t i = 0; i < store->runtime->core_count; i++)
        listed_count += check_core(&store->cores[i]);
    assert(listed_count == marked_count);
}
