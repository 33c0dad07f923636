/* group_propose.c: commands into the log. See group.h. */
#include <stdlib.h>

#include "base/mem.h"
#include "base/mem_budget.h"
#include "storage/tablet/group_flow.h"
#include "storage/tablet/group_int.h"
#include "storage/tablet/store_stall.h"

static enum group_propose_result refuse_full(struct group *group)
{
    group_resign_full(group);
    return group->role == RAFT_LEADER ? GROUP_PROPOSE_DISK_FULL : GROUP_PROPOSE_NOT_LEADER;
}

/* What raft has taken and the log cannot take holds up all that follows, also what frees room. */
static enum group_propose_result check_log(struct group *group, size_t size_bytes)
{
    uint64_t bytes = group->proposals.bytes + size_bytes;
    if (bytes < GROUP_THROTTLED_BYTES)
        return GROUP_PROPOSE_ACCEPTED;
    enum wal_append_result result = wal_expect(group->store->wal, bytes);
    if (result == WAL_DISK_FULL)
        return refuse_full(group);
    return result == WAL_ACCEPTED ? GROUP_PROPOSE_ACCEPTED : GROUP_PROPOSE_OVERLOADED;
}

static enum group_propose_result check_room(struct group *group, size_t size_bytes, bool frees)
{
    struct store *store = group->store;
    if (atomic_load_explicit(&store->stopping, memory_order_relaxed) ||
        atomic_load_explicit(&store->failed, memory_order_relaxed) || group->stopped)
        return GROUP_PROPOSE_STOPPING;
    if (frees ? atomic_load(&store->disk_full) : store_disk_is_full(store))
        return refuse_full(group);
    if (group->proposals.bytes && group->proposals.bytes + size_bytes > GROUP_PROPOSED_BYTES_MAX)
        return GROUP_PROPOSE_OVERLOADED;
    if (size_bytes >= GROUP_THROTTLED_BYTES &&
        (group_flow_is_congested(group) ||
         group->proposals.bytes > mem_budget_share(BUDGET_RAFT) / 4))
        return GROUP_PROPOSE_OVERLOADED;
    /* The writers of a data group have waited already (store_stall.h), and a commit that has begun
 * cannot wait for long. */
    if (size_bytes >= GROUP_THROTTLED_BYTES && lsm_node_is_throttling(store->lsm) &&
        group->id == PLACE_SYSTEM_GROUP)
        return GROUP_PROPOSE_OVERLOADED;
    return frees ? GROUP_PROPOSE_ACCEPTED : check_log(group, size_bytes);
}

static enum group_propose_result result_of(uint8_t propose)
{
    switch (propose) {
    case RAFT_PROPOSE_ACCEPTED: return GROUP_PROPOSE_ACCEPTED;
    case RAFT_PROPOSE_TRANSFERRING: return GROUP_PROPOSE_TRANSFERRING;
    case RAFT_PROPOSE_OVERLOADED: return GROUP_PROPOSE_OVERLOADED;
    default: return GROUP_PROPOSE_NOT_LEADER;
    }
}

struct group_cut {
    size_t count;
    struct raft_entry *entries[];
};

static struct group_cut *make_cut(size_t count)
{
    struct group_cut *cut = mem_alloc(sizeof *cut + count * sizeof cut->entries[0]);
    cut->count = count;
    return cut;
}

struct group_cut *group_cut_make(struct task *task, const void *bytes, size_t size_bytes)
{
    struct group_cut *cut = make_cut(group_chunk_count(size_bytes));
    for (size_t i = 0; i < cut->count; i++) {
        cut->entries[i] = group_chunk_part(bytes, size_bytes, i);
        task_tick(task, TASK_BYTES(cut->entries[i]->size_bytes));
    }
    return cut;
}

void group_cut_done(struct group_cut *cut)
{
    for (size_t i = 0; cut && i < cut->count; i++)
        raft_entry_unref(cut->entries[i]);
    free(cut);
}

static enum group_propose_result step_proposal(struct group *group, struct raft_entry **entries,
                                               size_t count)
{
    struct raft_event event = {
        .kind = RAFT_EV_PROPOSE, .entries = entries, .entries_count = count};
    group_step(group, &event);
    return result_of(group->turn.effects.propose);
}

/* Most commands are one entry. */
static enum group_propose_result cut_and_step(struct group *group,
                                              const struct group_proposal *proposal, size_t count)
{
    if (proposal->cut)
        return step_proposal(group, proposal->cut->entries, count);
    if (count > 1) {
        struct group_cut *cut = make_cut(count);
        group_chunk_split(proposal->bytes, proposal->size_bytes, cut->entries);
        enum group_propose_result result = step_proposal(group, cut->entries, count);
        group_cut_done(cut);
        return result;
    }
    struct raft_entry *entry = group_chunk_part(proposal->bytes, proposal->size_bytes, 0);
    enum group_propose_result result = step_proposal(group, &entry, 1);
    raft_entry_unref(entry);
    return result;
}

enum group_propose_result group_propose_start(struct group *group, struct group_proposal *proposal)
{
    enum group_propose_result result = check_room(group, proposal->size_bytes, proposal->frees);
    if (result != GROUP_PROPOSE_ACCEPTED)
        return result;
    if (group->role != RAFT_LEADER ||
        (proposal->expected_term && proposal->expected_term != group->term))
        return GROUP_PROPOSE_NOT_LEADER;
    if (proposal->size_bytes > GROUP_COMMAND_BYTES_MAX)
        return GROUP_PROPOSE_OVERLOADED;
    size_t count = group_chunk_count(proposal->size_bytes);
    result = cut_and_step(group, proposal, count);
    if (result != GROUP_PROPOSE_ACCEPTED)
        return result;
    proposal->first = group->turn.effects.propose_first;
    proposal->last = proposal->first + count - 1;
    proposal->term = group->turn.effects.propose_term;
    proposal->next = NULL;
    *group->proposals.tail = proposal;
    group->proposals.tail = &proposal->next;
    group->proposals.bytes += proposal->size_bytes;
    return result;
}

bool group_propose_roster(struct group *group, const void *bytes, size_t size_bytes)
{
    if (!group_is_leader(group) || check_room(group, size_bytes, true) != GROUP_PROPOSE_ACCEPTED)
        return false;
    struct raft_entry *entry = group_chunk_roster(bytes, size_bytes);
    enum group_propose_result result = step_proposal(group, &entry, 1);
    raft_entry_unref(entry);
    return result == GROUP_PROPOSE_ACCEPTED;
}
