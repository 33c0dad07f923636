/* group_retention.c: keeps the Raft log for replicas that are behind. */
#include "storage/tablet/group_retention.h"

#include "base/config/optimization.h"
#include "base/mem_budget.h"
#include "storage/tablet/group_int.h"

enum { REQUEST_VERSION = 1, REQUEST_BYTES = 5, REQUEST_TIMEOUT_MS = 500 };
enum {
    FREE_SPACE_RATIO = 3,    /* The free space must be this many times the size of the WAL. */
    SEGMENTS_MAX = 512,      /* Each segment is an open file, and a restart reads them all. */
    RESERVE_RATIO = 2,       /* A leader leaves this many times the WAL's normal size free. */
    CLOSE_WAIT_US = 5000000, /* A close follower gets this long to reach a checkpoint. */
};

/* The replicas for which a node can afford to keep the log. */
enum scope {
    SCOPE_NONE,
    SCOPE_CLOSE,  /* Those that are about to reach the checkpoint. */
    SCOPE_ACTIVE, /* Those that respond or are being refilled. */
    SCOPE_ALL,
    SCOPE_SUCCESSOR, /* Also those that only another replica's longer log could still serve. */
};

/* Returns whether another node answers heartbeats on time. */
static bool is_responding(const struct store *store, uint32_t node)
{
    return node <= store->n_nodes &&
           atomic_load(&store->peers[node].alive_until_us) > store_now_us(store);
}

/* ---- Followers that are being refilled ---- */

/* A new leader does not know which followers its predecessor was refilling, so it assumes all. */
static void inherit_refills(struct group *group)
{
    struct group_retention *retention = &group->retention;
    if (retention->refill_term == group->term)
        return;

    const struct raft_conf *conf = raft_conf_of(group->raft);
    retention->refill_term = group->term;
    for (uint32_t i = 0; i < RAFT_MEMBERS_MAX; i++)
        retention->refills[i] =
            (struct group_refill){.replica = i < conf->count ? conf->members[i].replica_id : 0,
                                  .advanced_us = store_now_us(group->store)};
}

static struct group_refill *find_refill(struct group *group, raft_replica_id replica)
{
    inherit_refills(group);
    for (uint32_t i = 0; i < RAFT_MEMBERS_MAX; i++)
        if (group->retention.refills[i].replica == replica)
            return &group->retention.refills[i];
    return NULL;
}

void group_retention_begin_snapshot(struct group *group, raft_replica_id to, raft_index index)
{
    struct group_refill *refill = find_refill(group, to);
    for (uint32_t i = 0; i < RAFT_MEMBERS_MAX && !refill; i++)
        if (raft_conf_find(raft_conf_of(group->raft), group->retention.refills[i].replica) < 0)
            refill = &group->retention.refills[i];

    /* There is a slot for every member, but the receiver may have left the group. */
    if (refill)
        *refill = (struct group_refill){.replica = to, .is_sending = true, .snapshot = index};
}

void group_retention_end_snapshot(struct group *group, raft_replica_id to)
{
    struct group_refill *refill = find_refill(group, to);
    if (!refill || !refill->is_sending)
        return;
    refill->is_sending = false;
    refill->advanced_us = store_now_us(group->store);
}

void group_retention_postpone_snapshot(struct group *group, raft_replica_id to)
{
    struct group_refill *refill = find_refill(group, to);
    if (refill)
        refill->replica = 0;
}

static raft_index mark_index(const struct group_retention *retention, uint32_t position)
{
    return retention->marks[(retention->first_mark + position) % GROUP_RETAIN_MARKS].index;
}

/* Records the follower's progress. Returns its refill, or NULL if that is over. */
static const struct group_refill *update_refill(struct group *group,
                                                const struct raft_peer_status *peer)
{
    struct group_refill *refill = find_refill(group, peer->replica_id);
    if (!refill || refill->is_sending)
        return refill;

    uint64_t now_us = store_now_us(group->store);
    if (peer->match > refill->match) {
        refill->match = peer->match;
        refill->advanced_us = now_us;
    }

    /* A follower that has only just reached the oldest mark could fall behind it again. */
    const struct group_retention *retention = &group->retention;
    raft_index goal = retention->mark_count ? mark_index(retention, retention->mark_count / 2)
                                            : group->applied.complete;
    bool has_caught_up = peer->match >= goal && peer->match >= refill->snapshot;
    bool has_stalled = now_us - refill->advanced_us > GROUP_REFILL_PATIENCE_US;
    if (has_caught_up || has_stalled)
        refill->replica = 0;
    return refill->replica ? refill : NULL;
}

/* ---- What the replicas need ---- */

#define NEEDS_NOTHING UINT64_MAX

/* Returns the index after which a member needs the log. */
static raft_index find_need(struct group *group, const struct raft_status *status, uint32_t member,
                            enum scope scope)
{
    const struct raft_peer_status *peer = &status->peers[member];
    const struct group_refill *refill = update_refill(group, peer);
    bool is_up = is_responding(group->store, status->conf.members[member].node_id);
    bool is_in_log = peer->next >= status->first;

    if (refill && refill->snapshot) {
        raft_index reached = refill->match > refill->snapshot ? refill->match : refill->snapshot;
        bool may_be_adopted = refill->is_sending && scope == SCOPE_SUCCESSOR;
        if (reached + 1 >= status->first || may_be_adopted)
            return reached;
    } else if (refill && is_up) {
        /* The follower may be catching up, or may have a transfer for this leader to adopt. */
        return peer->match;
    }

    if (!is_in_log || (!is_up && scope < SCOPE_ALL))
        return NEEDS_NOTHING;

    /* For a replica that is behind the oldest mark, a snapshot is cheaper than the log. */
    const struct group_retention *retention = &group->retention;
    raft_index oldest = retention->mark_count == GROUP_RETAIN_MARKS ? mark_index(retention, 0) : 0;
    return peer->match > oldest ? peer->match : oldest;
}

/* A healthy follower is often a few entries behind a new checkpoint, and must not get a snapshot
 * for that. */
static bool is_close(const struct group *group, raft_index need)
{
    return need >= group->retention.previous_checkpoint &&
           store_now_us(group->store) < group->retention.last_checkpoint_us + CLOSE_WAIT_US;
}

/* Returns the index up to which no replica needs the log, or 0 if this replica does not lead. */
static raft_index find_floor(struct group *group, enum scope scope)
{
    if (group->stopped || group->role != RAFT_LEADER)
        return 0;

    struct raft_status status;
    raft_status(group->raft, &status);
    raft_index lowest = status.commit;
    for (uint32_t i = 0; i < status.peers_count; i++) {
        raft_index need = find_need(group, &status, i, scope);
        if (need < lowest && (scope > SCOPE_CLOSE || is_close(group, need)))
            lowest = need;
    }
    return lowest;
}

/* Returns the leader's floor. Without an answer it returns 0, and the next attempt to truncate the
 * log asks again. */
static raft_index ask_leader(struct task *task, struct group *group)
{
    uint8_t request[REQUEST_BYTES] = {REQUEST_VERSION};
    store_le32(request + 1, group->id);
    struct rpc_call call = {.to = group->leader_node,
                            .method = STORE_METHOD_FLOOR,
                            .cls = RPC_STATEMENT,
                            .msg = request,
                            .msg_len = sizeof request,
                            .timeout_ns = REQUEST_TIMEOUT_MS * UINT64_C(1000000)};
    struct rpc_reply reply;
    struct err unanswered;
    if (!call.to || !is_responding(group->store, call.to) ||
        rpc_call(task, group->store->rpc, &call, &reply, &unanswered))
        return 0;
    raft_index index = reply.msg_len == sizeof index ? load_le64(reply.msg) : 0;
    rpc_reply_done(&reply);
    return index;
}

struct floor_call {
    const struct store_route_entry *route;
    raft_index index;
};

static void serve_floor(struct task *task, void *arg)
{
    struct floor_call *call = arg;
    call->index = find_floor(call->route->group, SCOPE_SUCCESSOR);
}

int group_retention_on_request(struct task *task, void *ctx, const struct rpc_in *in,
                               struct rpc_out *out, struct err *err)
{
    struct store_port *port = ctx;
    struct store *store = atomic_load(&port->store);
    if (in->msg_len != REQUEST_BYTES || in->msg[0] != REQUEST_VERSION)
        return err_set(err, ERR_PROTOCOL_VIOLATION, "malformed request about log retention");
    struct floor_call call = {.route = store ? store_find(store, load_le32(in->msg + 1)) : NULL};
    if (call.route)
        core_call(task, store->runtime->cores[call.route->core], TASK_BACKGROUND, serve_floor,
                  &call);
    buf_put_le64(&out->msg, call.index);
    return 0;
}

/* ---- What the node can afford ---- */

/* A scale model stops shrinking the segments at a 64th of their size, and then has fewer. */
static uint64_t segments_max(void)
{
    uint64_t count = optimization_scale(UINT64_C(64) * SEGMENTS_MAX, 32);
    return count < SEGMENTS_MAX ? count : SEGMENTS_MAX;
}

static bool has_memory(const struct wal_stats *wal)
{
    return wal->index_bytes <= mem_budget_share(BUDGET_WAL);
}

/* Returns the free disk space that no incoming snapshot will take, or 0 if it is unknown. */
static uint64_t find_spare_bytes(struct task *task, struct store *store)
{
    uint64_t free_bytes;
    uint64_t total_bytes;
    struct err unknown;
    if (fs_free_space(task, store->dir->path, &free_bytes, &total_bytes, &unknown))
        return 0;

    uint64_t incoming_bytes = atomic_load(&store->copies.incoming_bytes);
    return free_bytes > incoming_bytes ? free_bytes - incoming_bytes : 0;
}

/* A follower only takes a precaution, so it never fills a small disk or delays a key rotation. */
static bool may_follower_retain(struct task *task, struct store *store, const struct wal_stats *wal)
{
    return !store_is_alone(store) && wal_is_renewed(store->wal) && has_memory(wal) &&
           wal->segments <= segments_max() && !OPTIMIZATION(retained_log_lost) &&
           find_spare_bytes(task, store) >= FREE_SPACE_RATIO * wal->log_bytes;
}

static enum scope choose_scope(struct task *task, struct group *group)
{
    struct store *store = group->store;
    struct wal_stats wal;
    wal_stats_get(store->wal, &wal);
    if (wal_is_short(store->wal))
        return SCOPE_NONE;
    if (group->role != RAFT_LEADER)
        return may_follower_retain(task, store, &wal) ? SCOPE_ALL : SCOPE_NONE;
    if (!has_memory(&wal))
        return SCOPE_CLOSE;

    /* The WAL reaches this size even if no replica is behind. */
    if (wal.log_bytes <= store->config.log_bytes_max)
        return SCOPE_ALL;

    /* The reserve takes the writes and flushes until the log has been truncated. */
    uint64_t spare_bytes = find_spare_bytes(task, store);
    if (spare_bytes < RESERVE_RATIO * store->config.log_bytes_max)
        return SCOPE_CLOSE;
    if (!wal_is_long(store->wal))
        return SCOPE_ALL;

    if (wal.segments > segments_max() || spare_bytes < wal.log_bytes)
        return SCOPE_CLOSE;
    return spare_bytes < FREE_SPACE_RATIO * wal.log_bytes ? SCOPE_ACTIVE : SCOPE_ALL;
}

raft_index group_retention_limit(struct task *task, struct group *group, raft_index checkpoint)
{
    struct group_retention *retention = &group->retention;
    if (checkpoint != retention->last_checkpoint) {
        retention->previous_checkpoint = retention->last_checkpoint;
        retention->last_checkpoint = checkpoint;
        retention->last_checkpoint_us = store_now_us(group->store);
    }

    if (checkpoint <= group->checkpoint.log_cut)
        return checkpoint;
    enum scope scope = choose_scope(task, group);
    if (scope == SCOPE_NONE)
        return checkpoint;

    raft_index lowest =
        group->role == RAFT_LEADER ? find_floor(group, scope) : ask_leader(task, group);
    return lowest < checkpoint ? lowest : checkpoint;
}

/* ---- After a restart ---- */

/* Returns the term of an entry in the WAL or of its truncation point, or 0 if it is unknown. */
static raft_term read_term(struct task *task, struct wal *wal, const struct wal_group_info *log,
                           raft_index index)
{
    struct raft_entry *entry;
    size_t count;
    struct err unreadable;
    if (index == log->truncated_index)
        return log->truncated_term;
    if (wal_read(task, wal, log->group, index, index + 1, 1, &entry, &count, &unreadable) || !count)
        return 0;
    raft_term term = entry->term;
    raft_entry_unref(entry);
    return term;
}

/* Terms never decrease along the log, so a binary search finds where each of them begins. */
void group_retention_recover(struct task *task, struct group *group)
{
    struct wal *wal = group->store->wal;
    struct wal_group_info log;
    if (store_is_alone(group->store) || OPTIMIZATION(retained_log_lost) ||
        !wal_group_info(wal, group->id, &log) || log.quarantine != RAFT_HEALTHY ||
        log.last < group->checkpoint.index)
        return;
    raft_index first = log.truncated_term ? log.truncated_index : log.first;
    raft_term first_term = read_term(task, wal, &log, first);
    for (raft_index start = group->checkpoint.index; start > first;) {
        raft_term term = raft_term_at(group->raft, start);
        raft_index low = first;
        raft_term low_term = first_term;
        for (raft_index high = start; low_term && low_term < term && high - low > 1;) {
            raft_index middle = low + (high - low) / 2;
            raft_term middle_term = read_term(task, wal, &log, middle);
            if (middle_term == term) {
                high = middle;
            } else {
                low = middle;
                low_term = middle_term;
            }
        }
        if (!low_term || low_term > term)
            return;
        raft_prepend(group->raft, low, low_term);
        start = low;
    }
}
