/* group_retention.c: keeps the Raft log for replicas that are behind. */
#include "storage/tablet/group_retention.h"

#include "base/config/optimization.h"
#include "base/mem_budget.h"
#include "storage/tablet/group_int.h"

enum { REQUEST_VERSION = 1, REQUEST_BYTES = 5, REQUEST_TIMEOUT_MS = 500 };
enum {
    FREE_SPACE_RATIO = 3, /* The free space must be this many times the size of the WAL. */
    SEGMENTS_MAX = 512,   /* Each segment is an open file, and a restart reads them all. */
};

static bool do_followers_retain(const struct store *store)
{
    return OPTIMIZATION(follower_log_retention) && store_level(store) >= KV_LEVEL_LIVE_DATA &&
           !store_is_alone(store);
}

/* ---- What the replicas need ---- */

/* Returns whether another node answers heartbeats on time. */
static bool is_responding(const struct store *store, uint32_t node)
{
    return node <= store->n_nodes &&
           atomic_load(&store->peers[node].alive_until_us) > store_now_us(store);
}

/* Returns the index of the last snapshot that was sent to the peer. Returns 0 if there is none, if
 * the peer has caught up since, or if the entries after the snapshot are gone. */
static raft_index sent_index(struct group *group, const struct raft_peer_status *peer,
                             raft_index oldest)
{
    for (uint32_t i = 0; i < RAFT_MEMBERS_MAX; i++) {
        struct group_sent *sent = &group->retention.sent[i];
        if (sent->to != peer->replica_id)
            continue;
        if ((oldest && peer->match >= oldest) || sent->index < group->checkpoint.log_cut)
            sent->to = 0;
        return sent->to ? sent->index : 0;
    }
    return 0;
}

/* Returns the index up to which no replica needs the log, or 0 if this replica does not lead. */
static raft_index find_floor(struct group *group)
{
    if (group->stopped || group->role != RAFT_LEADER)
        return 0;
    struct raft_status status;
    raft_status(group->raft, &status);
    /* For a replica that is behind the oldest mark, a snapshot is cheaper than the log. */
    raft_index oldest = group->retention.mark_count == GROUP_RETAIN_MARKS
                            ? group->retention.marks[group->retention.first_mark].index
                            : 0;
    raft_index lowest = status.commit;
    for (uint32_t i = 0; i < status.peers_count; i++) {
        const struct raft_peer_status *peer = &status.peers[i];
        raft_index sent = sent_index(group, peer, oldest);
        if (!sent && peer->next < status.first &&
            !is_responding(group->store, status.conf.members[i].node_id))
            continue; /* The replica will need a snapshot anyway. */
        raft_index needed = sent ? sent : oldest;
        if (needed < peer->match)
            needed = peer->match;
        if (needed < lowest)
            lowest = needed;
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
    call->index = find_floor(call->route->group);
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

static bool has_memory(const struct wal_stats *wal)
{
    return wal->index_bytes <= mem_budget_share(BUDGET_WAL);
}

static bool has_disk_space(struct task *task, struct store *store, const struct wal_stats *wal)
{
    uint64_t free_bytes;
    uint64_t total_bytes;
    struct err unknown;
    return wal->segments <= SEGMENTS_MAX &&
           !fs_free_space(task, store->dir->path, &free_bytes, &total_bytes, &unknown) &&
           free_bytes >=
               FREE_SPACE_RATIO * wal->log_bytes + atomic_load(&store->copies.incoming_bytes);
}

/* Stops keeping entries for the receivers of snapshots. Returns whether there were any. */
static bool forget_sent(struct group *group)
{
    bool has_any = false;
    for (uint32_t i = 0; i < RAFT_MEMBERS_MAX; i++) {
        has_any = has_any || group->retention.sent[i].to;
        group->retention.sent[i].to = 0;
    }
    return has_any;
}

/* A follower only takes a precaution, so it never fills a small disk or delays a key rotation. */
static bool may_retain(struct task *task, struct group *group)
{
    struct store *store = group->store;
    struct wal_stats wal;
    wal_stats_get(store->wal, &wal);
    if (wal_is_short(store->wal))
        return false;
    if (group->role != RAFT_LEADER)
        return do_followers_retain(store) && wal_is_renewed(store->wal) && has_memory(&wal) &&
               has_disk_space(task, store, &wal);
    if (has_memory(&wal) && (!wal_is_long(store->wal) || has_disk_space(task, store, &wal)))
        return true;
    return forget_sent(group); /* Giving up those entries may be enough. */
}

raft_index group_retention_limit(struct task *task, struct group *group, raft_index checkpoint)
{
    if (checkpoint <= group->checkpoint.log_cut || !may_retain(task, group))
        return checkpoint;
    raft_index lowest = group->role == RAFT_LEADER ? find_floor(group) : ask_leader(task, group);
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
    if (!do_followers_retain(group->store) || !wal_group_info(wal, group->id, &log) ||
        log.quarantine != RAFT_HEALTHY || log.last < group->checkpoint.index)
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
