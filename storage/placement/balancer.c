/* balancer.c: collects node statistics and schedules rebalancing steps. */
#include "storage/placement/balancer.h"

#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/config/optimization.h"
#include "base/json_writer.h"
#include "base/mem.h"
#include "base/os/process_clock.h"
#include "base/rpc/rpc.h"
#include "base/runtime/log.h"
#include "storage/placement/node_stats.h"
#include "storage/tablet/node_fan_out.h"
#include "storage/tablet/store_link.h"

enum {
    STATS_TIMEOUT_MS = 500, /* The timeout of a request for statistics. */
    /* The timeout of a request that makes a leader pause new transactions and transfer its
     * leadership. */
    TRANSFER_TIMEOUT_MS = 2000,
    STATS_ROUND_TRIPS = 2, /* Those timeouts grow by these many round trips. */
    TRANSFER_ROUND_TRIPS = 12,
    WAITED_US_PER_SECOND = 250000, /* A load whose round trips take this long is substantial. */
    RETURNED_MS = 2000, /* A node draws leaders to its region once it has been up this long. */
    SLOW_SYNC_MS = 20,
    SLOW_PER_MEDIAN = 8,
    SLOW_POLLS = 3,
    SLOW_DELAYS = 10,
    MOVED_DELAYS = 20,
    /* The base retry interval of a leadership transfer is rebalance_delay divided by this. */
    TRANSFERS_PER_DELAY = 16,
    DOUBLINGS_MAX = 8,
    /* After this many attempts, a leadership transfer pauses new transactions for LONG_PAUSE_MS
     * instead of SHORT_PAUSE_MS, or is forced if the leader's disk is slow. */
    GENTLE_ATTEMPTS = 2,
    SHORT_PAUSE_MS = 40,
    LONG_PAUSE_MS = 250,
    /* Group sizes are averaged over about this many polls, because compactions make them fluctuate.
     */
    SMOOTHING = 16,
    LOAD_SMOOTHING = 32, /* The same for their request rates, so that bursts cause no moves. */
    /* A group's load counts as none below this fraction of what is worth a move. */
    NEGLIGIBLE_PER_GAIN = 10,
    PLAN_STEPS_MAX = 200,
    /* The nodes report their workload until the data groups have had fewer than SAMPLED_REQUESTS
     * requests in each of SAMPLED_ROUNDS rounds. */
    SAMPLED_REQUESTS = 10,
    SAMPLED_ROUNDS = 5,
};
#define MS UINT64_C(1000000)

struct node_watch {
    uint64_t syncs, sync_ns; /* The node's last reported count and total duration of WAL syncs. */
    /* The mean sync time in the last polling interval that had any syncs, or 0 if unknown. */
    uint64_t mean_sync_ns;
    uint64_t free_bytes;
    bool has_synced; /* Whether the node has synced its WAL since the previous poll. */
    uint32_t slow_polls;
    mono_ns slow_until;
    mono_ns up_since; /* When it last became eligible. */
};

struct group_watch {
    /* The node that reported being the leader in the last poll, or 0 if none did. */
    uint32_t leader;
    uint32_t last_leader; /* The last such node that was not 0. */
    uint64_t bytes;
    uint64_t requests; /* The requests of the current round. */
    double load;       /* The average number of requests per second. */
    /* When a replica was last moved and a leadership transfer last requested, or 0 for never. */
    mono_ns moved_at, advised_at;
    uint32_t transfer_requests; /* The number of consecutive leadership transfer requests. */
    struct leader_affinity affinity;
    bool was_moving;         /* Whether its nodes were moving any replicas at the last check. */
    uint64_t reported_bytes; /* The last value in the average `bytes`. */
    uint64_t range_bytes;    /* See balancer_note_ranges. */
    mono_ns changed_at;
    uint32_t model; /* See balancer_align_group. */
};

struct watch {
    uint64_t round_trip_us; /* To the farthest live node. */
    struct node_set nodes;  /* The nodes that were eligible for replicas at the last check. */
    mono_ns nodes_since;    /* When `nodes` last changed, or 0 before the first check. */
    bool is_at_rest;
    bool has_prepared; /* Whether the last batch moved leaders off replicas that will move. */
    /* The numbers of groups that resharding has asked for, by the tablespaces' slots. */
    uint32_t groups_needed[1 + TABLESPACES_MAX];
    uint32_t sampled_rounds_left;
    struct node_set reported; /* The nodes that have reported their sent requests in this round. */
    mono_ns round_started; /* When the previous round ended, or 0 if its counts were incomplete. */
    struct node_watch of_node[NODE_SET_MAX + 1];
    struct group_watch of_group[2 + PLACE_DATA_GROUPS_MAX]; /* Indexed by group ID. */
};

struct balancer {
    struct rpc *rpc;
    const struct store_dir *dir;
    _Atomic int64_t delay_ms, cold_ms;
    _Atomic uint64_t hot_per_second;
    _Atomic bool follows_workload;
    _Atomic uint32_t preferred_node, cpu_percent;
    char preferred_zone[STORE_ZONE_MAX + 1]; /* Has room for a name that is too long to match. */
    struct region_list preferred_regions;
    bool has_invalid_regions;
    /* The rounds, of one second each, since this node last led the system group or started. */
    uint32_t follower_rounds;
    struct watch seen;
    struct table_load_map heat;
    struct workload workload;
    struct buf table_plan; /* See balancer_table_plan. */
    struct balance_view view;
    struct balance_batch batch;
    struct buf unsplit_tables; /* See balancer_unsplit_tables. */
    uint64_t tablet_bytes_max;
};

struct balancer *balancer_create(struct rpc *rpc, const struct store_dir *dir)
{
    struct balancer *b = mem_zalloc(1, sizeof *b);
    b->rpc = rpc;
    b->dir = dir;
    b->delay_ms = b->cold_ms = -1;
    return b;
}

void balancer_destroy(struct balancer *b)
{
    table_load_reset(&b->heat);
    workload_reset(&b->workload);
    buf_done(&b->table_plan);
    buf_done(&b->unsplit_tables);
    free(b);
}

void balancer_set_delay(struct balancer *b, int64_t delay_ms)
{
    atomic_store(&b->delay_ms, delay_ms);
}

void balancer_set_load_limits(struct balancer *b, uint64_t per_second, int64_t cold_ms)
{
    atomic_store(&b->hot_per_second, per_second);
    atomic_store(&b->cold_ms, cold_ms);
}

void balancer_set_cpu_percent(struct balancer *b, uint32_t percent)
{
    atomic_store(&b->cpu_percent, percent);
}

void balancer_set_leader_policy(struct balancer *b, bool follows_workload, uint32_t preferred_node)
{
    atomic_store(&b->follows_workload, follows_workload);
    atomic_store(&b->preferred_node, preferred_node);
}

void balancer_set_preferred_zone(struct balancer *b, const char *zone)
{
    snprintf(b->preferred_zone, sizeof b->preferred_zone, "%s", zone);
}

void balancer_set_preferred_regions(struct balancer *b, const char *regions)
{
    struct err ignored; /* balancer_explain reports it. */
    b->preferred_regions.count = 0;
    b->has_invalid_regions = region_list_parse(regions, "", &b->preferred_regions, &ignored) != 0;
}

void balancer_add_wishes(const struct balancer *b, struct cluster_observation *sight)
{
    sight->preferred_regions = b->preferred_regions;
    memcpy(sight->groups_wanted, b->seen.groups_needed, sizeof sight->groups_wanted);
}

enum heat balancer_table_load(const struct balancer *b, uint64_t table)
{
    return table_load_of(&b->heat, table);
}

void balancer_list_hot_tables(const struct balancer *b, struct buf *tables)
{
    for (size_t i = 0; i < b->heat.tables.entry_count; i++) {
        struct intmap_entry entry = b->heat.tables.entries[i];
        if (entry.value && table_load_of(&b->heat, entry.key) == TABLE_LOAD_HOT)
            buf_put_le64(tables, entry.key);
    }
}

uint32_t balancer_table_overload(const struct balancer *b, uint64_t table)
{
    return table_load_overload(&b->heat, table);
}

uint64_t balancer_group_bytes(const struct balancer *b, uint32_t group)
{
    return b->seen.of_group[group].bytes;
}

enum heat balancer_recent_table_load(const struct balancer *b, uint64_t table)
{
    return table_load_recent(&b->heat, table, (uint64_t)OPTIMIZATION(sustained_load_seconds));
}

struct balancer_activity balancer_group_activity(const struct balancer *b, uint32_t group)
{
    const struct group_watch *w = &b->seen.of_group[group];
    return (struct balancer_activity){w->leader != 0, w->changed_at, w->load};
}

void balancer_set_tablet_size(struct balancer *b, uint64_t bytes)
{
    b->tablet_bytes_max = bytes;
}

void balancer_note_ranges(struct balancer *b, uint32_t group, uint64_t bytes)
{
    b->seen.of_group[group].range_bytes = bytes;
}

void balancer_align_group(struct balancer *b, uint32_t group, uint32_t model)
{
    struct group_watch *w = &b->seen.of_group[group];
    if (w->model == model)
        return;

    /* The group's next moves neither repeat nor undo its earlier ones. */
    w->model = model;
    w->moved_at = w->advised_at = 0;
    w->transfer_requests = 0;
    b->seen.is_at_rest = false;
}

uint32_t balancer_group_leader(const struct balancer *b, uint32_t group)
{
    return b->seen.of_group[group].last_leader;
}

struct workload *balancer_workload(struct balancer *b)
{
    return &b->workload;
}

struct buf *balancer_table_plan(struct balancer *b)
{
    return &b->table_plan;
}

struct buf *balancer_unsplit_tables(struct balancer *b)
{
    return &b->unsplit_tables;
}

struct node_set balancer_fit_nodes(const struct balancer *b)
{
    return node_set_minus(node_set_minus(b->view.nodes, b->view.full), b->view.slow);
}

void balancer_forget(struct balancer *b)
{
    b->follower_rounds++;
    buf_done(&b->table_plan);
    if (b->seen.sampled_rounds_left)
        workload_reset(&b->workload);
    table_load_reset(&b->heat);
    if (b->seen.nodes_since || b->seen.round_started)
        memset(&b->seen, 0, sizeof b->seen);
}

static uint64_t delay_ns(const struct balancer *b)
{
    int64_t ms = atomic_load(&b->delay_ms);
    return ms < 0 ? 0 : (uint64_t)ms * MS;
}

/* ---- collecting statistics ---- */

static void note_disk(struct node_watch *w, const struct node_stats_answer *answer)
{
    w->has_synced = answer->syncs > w->syncs && answer->sync_ns >= w->sync_ns;
    if (w->has_synced)
        w->mean_sync_ns = 1 + (answer->sync_ns - w->sync_ns) / (answer->syncs - w->syncs);
    w->free_bytes = answer->free_bytes;
    w->syncs = answer->syncs;
    w->sync_ns = answer->sync_ns;
}

/* Records the per-group entries of a node's response. */
static void note_groups(struct balancer *b, uint32_t node, struct node_stats_answer *answer,
                        mono_ns now, uint16_t *leaders)
{
    struct watch *seen = &b->seen;
    uint32_t entry;
    uint64_t value;
    while (node_stats_next_group(answer, &entry, &value)) {
        uint32_t group = entry & ~(uint32_t)NODE_STATS_SENT;
        if (group > 1 + PLACE_DATA_GROUPS_MAX)
            return;
        struct group_watch *w = &seen->of_group[group];
        if (entry & NODE_STATS_SENT) {
            node_set_add(&seen->reported, node);
            w->requests += value;
            if (w->requests > 1) /* One may be the controller's own request for a report. */
                w->changed_at = now;
            if (atomic_load(&b->follows_workload))
                leader_affinity_count(&w->affinity, node, value);
        } else {
            w->bytes = w->bytes ? w->bytes - w->bytes / SMOOTHING + value / SMOOTHING : value;
            if (value != w->reported_bytes)
                w->changed_at = now;
            w->reported_bytes = value;
            leaders[group] = (uint16_t)node;
        }
    }
}

/* Sends a statistics request, which may include a leadership transfer, to one node. If `leaders` is
 * not NULL, the response is recorded, and leaders[g] is set to the node for each group g that it
 * leads. */
static void poll_node(struct task *task, struct balancer *b, uint32_t node,
                      const struct leadership_transfer *advice, uint16_t *leaders)
{
    struct buf msg = {0};
    struct rpc_reply reply;
    struct node_stats_answer answer;
    struct err ignored; /* If the request fails, the node's groups simply have no known leader. */
    bool counts = leaders != NULL;
    bool samples = counts && b->seen.sampled_rounds_left;
    uint64_t table, requests;
    node_stats_request_put(&msg, advice,
                           samples  ? NODE_STATS_WORKLOAD
                           : counts ? NODE_STATS_REQUESTS
                                    : NODE_STATS_BASIC,
                           leaders != NULL);
    struct rpc_call call = {.to = node,
                            .method = STORE_METHOD_SURVEY,
                            .cls = RPC_STATEMENT,
                            .msg = msg.data,
                            .msg_len = msg.len,
                            .timeout_ns =
                                (advice->group ? TRANSFER_TIMEOUT_MS : STATS_TIMEOUT_MS) * MS};
    call.timeout_ns +=
        (advice->group ? TRANSFER_ROUND_TRIPS : STATS_ROUND_TRIPS) * b->seen.round_trip_us * 1000;
    int rc = rpc_call(task, b->rpc, &call, &reply, &ignored);
    buf_done(&msg);
    if (rc)
        return;
    if (leaders && !node_stats_answer_take(reply.msg, reply.msg_len, &answer, &ignored)) {
        note_disk(&b->seen.of_node[node], &answer);
        note_groups(b, node, &answer, env_mono_ns(task->env), leaders);
        struct buf_reader tables = buf_reader_of(reply.payload, reply.payload_len);
        size_t len = 0;
        const uint8_t *report = samples ? buf_take_sized(&tables, &len) : NULL;
        if (samples &&
            (tables.bad || !workload_add_report(&b->workload, node, buf_reader_of(report, len))))
            workload_restart(&b->workload);
        while (node_stats_next_table(&tables, &table, &requests))
            table_load_count(&b->heat, table, requests);
    }
    rpc_reply_done(&reply);
}

/* Returns whether the node's syncs take more than SLOW_SYNC_MS and are SLOW_PER_MEDIAN times slower
 * than the median of the other nodes, that is, than more than half of them. */
static bool is_far_slower(const struct watch *seen, struct node_set nodes, uint32_t node)
{
    uint64_t own_ns = seen->of_node[node].mean_sync_ns;
    uint32_t others = 0, faster = 0;
    for (uint32_t other = 0; (other = node_set_next(node_set_without(nodes, node), other));) {
        uint64_t ns = seen->of_node[other].mean_sync_ns;
        others += ns != 0;
        faster += ns && ns * SLOW_PER_MEDIAN < own_ns;
    }
    return own_ns > SLOW_SYNC_MS * MS && 2 * faster > others;
}

static struct node_set find_slow(const struct watch *seen, struct node_set nodes, mono_ns now)
{
    struct node_set slow = NODE_SET_EMPTY;
    for (uint32_t node = 0; (node = node_set_next(nodes, node));)
        if (now < seen->of_node[node].slow_until)
            node_set_add(&slow, node);
    return slow;
}

static void detect_slow_disks(struct task *task, struct balancer *b, struct node_set nodes)
{
    mono_ns now = env_mono_ns(task->env);
    for (uint32_t node = 0; (node = node_set_next(nodes, node));) {
        struct node_watch *w = &b->seen.of_node[node];
        struct node_set slow = node_set_with(find_slow(&b->seen, nodes, now), node);
        if (!w->has_synced)
            continue;
        w->has_synced = false;
        w->slow_polls = is_far_slower(&b->seen, nodes, node) ? w->slow_polls + 1 : 0;
        if (w->slow_polls < SLOW_POLLS || !node_set_is_majority(node_set_minus(nodes, slow), nodes))
            continue;
        if (now >= w->slow_until)
            log_event(task->env->log, LOG_WARN, "disk_slow", LOG_U64("peer", node),
                      LOG_U64("sync_ms", w->mean_sync_ns / MS));
        w->slow_until = now + SLOW_DELAYS * delay_ns(b) + TRANSFER_TIMEOUT_MS * MS;
    }
}

static uint64_t ns_or_never(int64_t ms)
{
    return ms < 0 ? TABLE_LOAD_NEVER : (uint64_t)ms * MS;
}

/* Adds what the round's samples say about each table to its load (table_load.h). The CPU time of
 * the nodes is divided among the tables in proportion to their requests. */
static void count_samples(struct balancer *b, struct node_set nodes)
{
    size_t count;
    const struct workload_sample *samples = workload_samples(&b->workload.current, &count);
    double cores = 0;
    double requests = 0;
    for (uint32_t node = 0; (node = node_set_next(nodes, node));) {
        const struct workload_node *n = &b->workload.nodes[node];
        cores += n->rate_count ? n->process.rate / (n->capacity < 1 ? n->capacity : 1) : 0;
    }
    for (size_t i = 0; i < count; i++)
        for (uint32_t k = 0; k < samples[i].access_count; k++)
            requests += samples[i].weight * samples[i].accesses[k].requests;
    for (size_t i = 0; i < count && requests > 0; i++) {
        const struct workload_sample *s = &samples[i];
        bool has_one_key = workload_has_one_key(s);
        for (const struct kv_access *a = s->accesses; a < s->accesses + s->access_count; a++) {
            table_load_count_cpu(&b->heat, a->table, cores * s->weight * a->requests / requests);
            if (has_one_key && b->seen.of_group[a->group].last_leader == s->node)
                table_load_count(&b->heat, a->table, (uint64_t)(s->weight * a->requests + 0.5));
        }
    }
}

/* Ends a round of workload reports, and decides whether the next round asks for them. A simulator
 * has no CPU time to report. */
static void end_workload_round(struct balancer *b, struct store *store, struct node_set nodes)
{
    struct watch *seen = &b->seen;
    uint64_t requests = 0;
    for (uint32_t group = PLACE_DATA_GROUP_FIRST; group <= store_group_count(store); group++)
        requests += seen->of_group[group].requests;
    if (seen->sampled_rounds_left) {
        count_samples(b, nodes);
        workload_end_round(&b->workload, atomic_load(&b->cpu_percent) / 100.0,
                           env_mono_ns(store_env(store)));
    }
    if (requests >= SAMPLED_REQUESTS && atomic_load(&b->delay_ms) >= 0 &&
        env_process_cpu_ns(store_env(store)))
        seen->sampled_rounds_left = SAMPLED_ROUNDS;
    else if (seen->sampled_rounds_left && !--seen->sampled_rounds_left)
        workload_reset(&b->workload);
}

/* The CPU times no longer match the samples once a data group has a new leader. */
static void note_leader(struct balancer *b, uint32_t group, uint32_t leader)
{
    struct group_watch *w = &b->seen.of_group[group];
    w->leader = leader;
    if (!leader || leader == w->last_leader)
        return;
    w->last_leader = leader;
    if (b->workload.sampled_since)
        workload_restart(&b->workload);
}

/* Ends a round of table load measurement. */
static void classify_tables(struct balancer *b, struct store *store)
{
    struct table_load_limits limits = {atomic_load(&b->hot_per_second),
                                       ns_or_never(atomic_load(&b->delay_ms)),
                                       ns_or_never(atomic_load(&b->cold_ms))};
    table_load_end_round(&b->heat, &limits, env_mono_ns(store_env(store)));
}

/* Ends a round of counting each node's requests. The shares are known only if all the nodes in
 * `asked` have reported, in this round and at its start. */
static void end_request_round(struct watch *seen, struct store *store, struct node_set asked)
{
    mono_ns now = env_mono_ns(store_env(store));
    bool is_complete = node_set_equal(seen->reported, asked);
    struct leader_round round = {
        .now = now,
        .elapsed_ns = is_complete && seen->round_started ? now - seen->round_started : 0,
        .requests_min = (uint64_t)OPTIMIZATION(leader_follow_requests)};
    /* A distant client sends few requests, so the time that it waits counts too. */
    uint64_t round_trip_us = seen->round_trip_us = store_round_trip_us_max(store);
    if (round_trip_us && round.requests_min > WAITED_US_PER_SECOND / round_trip_us)
        round.requests_min = WAITED_US_PER_SECOND / round_trip_us + 1;
    for (uint32_t group = 1; group <= store_group_count(store); group++) {
        struct group_watch *w = &seen->of_group[group];
        leader_affinity_end_round(&w->affinity, &round, w->leader);
        if (round.elapsed_ns)
            w->load +=
                ((double)w->requests * 1e9 / (double)round.elapsed_ns - w->load) / LOAD_SMOOTHING;
        w->requests = 0;
    }
    seen->round_started = is_complete ? now : 0;
    seen->reported = NODE_SET_EMPTY;
}

/* One round of requests for statistics. */
struct survey {
    struct balancer *balancer;
    uint16_t leaders[2 + PLACE_DATA_GROUPS_MAX];
};

static int survey_node(struct task *task, void *arg, uint32_t node, struct err *err)
{
    struct survey *s = arg;
    poll_node(task, s->balancer, node, &(struct leadership_transfer){0}, s->leaders);
    return 0;
}

void balancer_collect_stats(struct task *task, struct balancer *b, struct store *store)
{
    struct survey survey = {.balancer = b};
    struct node_set asked = NODE_SET_EMPTY;
    struct err err;
    /* The previous controller's record of a transfer of the system group is lost. */
    leader_affinity_take_over(&b->seen.of_group[PLACE_SYSTEM_GROUP].affinity, b->follower_rounds,
                              env_mono_ns(task->env));
    b->follower_rounds = 0;
    if (node_set_count(store_nodes(store)) == 1)
        return;
    for (uint32_t node = 0; (node = node_set_next(store_nodes(store), node));)
        if (store_node_alive(store, node))
            node_set_add(&asked, node);
    if (node_fan_out(task, "survey", asked, survey_node, &survey, &err))
        return; /* The node is stopping. */
    for (uint32_t group = 1; group <= store_group_count(store); group++)
        note_leader(b, group, survey.leaders[group]);
    detect_slow_disks(task, b, asked);
    end_workload_round(b, store, asked);
    classify_tables(b, store);
    end_request_round(&b->seen, store, asked);
}

/* ---- building the view of the cluster ---- */

/* Returns whether a leadership transfer that is requested now counts as a repetition. */
static bool was_advised_lately(const struct balancer *b, const struct group_watch *w, mono_ns now)
{
    return now - w->advised_at <= MOVED_DELAYS * delay_ns(b) + 2 * TRANSFER_TIMEOUT_MS * MS;
}

static void fill_regions(struct balancer *b, const struct cluster_observation *sight, mono_ns now)
{
    const struct store_identity *id = &b->dir->identity;
    struct balance_view *v = &b->view;
    region_rules_init(&v->regions, id, &b->preferred_regions);
    v->other_groups = 0;
    v->returned = NODE_SET_EMPTY;
    for (uint32_t node = 0; (node = node_set_next(v->nodes, node));) {
        struct node_watch *w = &b->seen.of_node[node];
        if (b->seen.nodes_since && !node_set_has(b->seen.nodes, node))
            w->up_since = now;
        if (w->up_since && now - w->up_since < RETURNED_MS * MS)
            node_set_add(&v->returned, node);
    }
    for (uint32_t group = 1; group <= v->n_groups; group++) {
        struct group_watch *w = &b->seen.of_group[group];
        bool is_moving = !node_set_is_subset(
            node_set_intersect(id->roster.holders[group - 1], sight->alive), sight->in_place);
        /* A group refuses transfers while its replicas move, which says nothing about the next. */
        if (v->regions.has_regions && w->was_moving && !is_moving)
            w->affinity.retry_at = w->affinity.attempts = 0;
        w->was_moving = is_moving;
        v->other_groups += id->roster.tablespaces.slot_of[group] != 0;
    }
}

static void fill_view(struct balancer *b, struct store *store,
                      const struct cluster_observation *sight)
{
    struct balance_view *v = &b->view;
    mono_ns now = env_mono_ns(store_env(store));
    v->nodes = node_set_intersect(sight->alive, store_nodes_serving(store));
    for (uint32_t node = 0; (node = node_set_next(v->nodes, node));)
        if (store_node_drains(store, node))
            node_set_remove(&v->nodes, node);
    v->slow = find_slow(&b->seen, v->nodes, now);
    v->full = sight->full;
    v->preferred = atomic_load(&b->preferred_node);
    v->preferred_zone = zone_members(&b->dir->identity, b->preferred_zone);
    zone_map_init(&v->zones, &b->dir->identity);
    v->node_requests_max = (uint64_t)OPTIMIZATION(leader_follow_node_requests);
    for (uint32_t node = 1; node <= NODE_SET_MAX; node++)
        v->free_bytes[node] = b->seen.of_node[node].free_bytes;
    v->n_groups = store_group_count(store);
    v->tablet_bytes_max = b->tablet_bytes_max;
    v->load_gain_min = (uint64_t)OPTIMIZATION(balance_load_requests);
    uint32_t needed = node_set_count(v->nodes);
    needed = b->seen.groups_needed[0] > needed ? b->seen.groups_needed[0] : needed;
    fill_regions(b, sight, now);
    v->groups_goal = balance_groups_goal(v, needed);
    for (uint32_t i = 0; i < v->n_groups; i++) {
        const struct group_watch *w = &b->seen.of_group[i + 1];
        bool is_loaded = w->load * NEGLIGIBLE_PER_GAIN >= (double)v->load_gain_min;
        bool has_ranges = b->tablet_bytes_max && w->range_bytes;
        v->groups[i] = (struct balance_group){
            .holders = store_group_holders(store, i + 1),
            .leader = w->leader,
            .slot = b->dir->identity.roster.tablespaces.slot_of[i + 1],
            .bytes = has_ranges ? w->range_bytes : w->bytes,
            .has_ranges = has_ranges,
            .model = w->model,
            .load = is_loaded ? (uint64_t)w->load : 0,
            .demand = leader_affinity_demand(&w->affinity, now),
            .resists_transfer =
                w->transfer_requests > GENTLE_ATTEMPTS && was_advised_lately(b, w, now),
            .has_moved = w->moved_at && now - w->moved_at < MOVED_DELAYS * delay_ns(b)};
    }
    if (!b->seen.nodes_since || !node_set_equal(b->seen.nodes, v->nodes))
        b->seen.nodes_since = now;
    b->seen.nodes = v->nodes;
}

/* Returns whether every group has a known leader and all its replicas in place on eligible nodes.
 * If not, rebalancing must wait, and `why` receives the reason. */
static bool check_groups(const struct balance_view *v, const struct cluster_observation *sight,
                         char why[BALANCE_TEXT_MAX])
{
    for (uint32_t i = 0; i < v->n_groups; i++) {
        const struct balance_group *g = &v->groups[i];
        uint32_t away = node_set_next(node_set_minus(g->holders, v->nodes), 0);
        uint32_t behind = node_set_next(node_set_minus(g->holders, sight->in_place), 0);
        if (away)
            snprintf(why, BALANCE_TEXT_MAX, "node %u is %s", away,
                     node_set_has(sight->alive, away) ? "joining or leaving" : "down");
        else if (behind)
            snprintf(why, BALANCE_TEXT_MAX, "replicas of node %u are being copied", behind);
        else if (!node_set_has(g->holders, g->leader))
            snprintf(why, BALANCE_TEXT_MAX, "the leader of group %u is not known yet", i + 1);
        else
            continue;
        return false;
    }
    return true;
}

/* Returns whether rebalancing is disabled or not applicable to this cluster. If so, step->text
 * gives the reason. */
static bool is_off(const struct balancer *b, const struct store *store, struct balance_step *step)
{
    const char *why = NULL;
    if (node_set_count(store_group_holders(store, PLACE_SYSTEM_GROUP)) < PLACE_REPLICAS)
        why = "rebalancing requires at least three nodes";
    else if (atomic_load(&b->delay_ms) < 0)
        why = "rebalancing is disabled: rebalance_delay is -1";
    *step = (struct balance_step){0};
    if (why)
        snprintf(step->text, sizeof step->text, "%s", why);
    return why != NULL;
}

static void plan_step(struct balancer *b, const struct cluster_observation *sight,
                      struct balance_step *step)
{
    char why[BALANCE_TEXT_MAX];
    b->view.is_calm = check_groups(&b->view, sight, why);
    balance_next(&b->view, step);
    if (!step->kind && !b->view.is_calm)
        memcpy(step->text, why, sizeof why);
}

/* Returns how many nanoseconds remain until the step may be taken. */
static uint64_t wait_ns(const struct balancer *b, const struct balance_step *step, mono_ns now)
{
    const struct group_watch *w = &b->seen.of_group[step->group];
    bool enters_zone = node_set_has(b->view.preferred_zone, step->to) &&
                       !node_set_has(b->view.preferred_zone, step->from);
    bool follows_clients =
        step->kind == BALANCE_ATTRACT && step->to != b->view.preferred && !enters_zone;
    bool is_requested = step->kind == BALANCE_ADD &&
                        step->group - 1 - b->view.other_groups <= b->seen.groups_needed[0];
    mono_ns at =
        step->kind == BALANCE_RELIEVE || follows_clients || is_requested || step->follows_region
            ? 0
            : b->seen.nodes_since + delay_ns(b);
    if (w->advised_at && step->kind != BALANCE_ATTRACT &&
        (step->kind == BALANCE_LEAD || w->transfer_requests > GENTLE_ATTEMPTS)) {
        uint32_t doublings =
            w->transfer_requests < DOUBLINGS_MAX ? w->transfer_requests : DOUBLINGS_MAX;
        mono_ns again = w->advised_at + (delay_ns(b) << doublings) / TRANSFERS_PER_DELAY;
        at = again > at ? again : at;
    }
    return at > now ? at - now : 0;
}

/* ---- steps ---- */

static void note_step(struct balancer *b, const struct balance_step *step, mono_ns now)
{
    struct group_watch *w = &b->seen.of_group[step->group];
    if (step->kind == BALANCE_COPY) {
        w->moved_at = b->seen.of_group[step->back].moved_at = now;
    } else if (step->kind == BALANCE_ATTRACT) {
        leader_affinity_note_attempt(&w->affinity, step->to, now);
    } else if (balance_moves_leader(step)) {
        w->transfer_requests = was_advised_lately(b, w, now) ? w->transfer_requests + 1 : 1;
        w->advised_at = now;
    }
}

/* Returns whether the balancer may change the membership record now. The placement controller's
 * own changes wait until a record has propagated (membership.md, M4), and a new record would
 * restart that wait, so they come first. Replicas of data groups need not wait otherwise. */
static bool may_change_record(const struct balancer *b, const struct store *store,
                              const struct cluster_observation *sight,
                              const struct balance_step *first)
{
    if (sight->has_propagated)
        return true;
    if (first->group == PLACE_SYSTEM_GROUP || !node_set_equal(sight->current, sight->alive))
        return false;
    struct store_identity *next = mem_alloc(sizeof *next);
    struct cluster_observation later = *sight;
    struct admin_result pending;
    *next = b->dir->identity;
    later.has_propagated = true;
    membership_next_step(next, &later, &pending);
    free(next);
    return !pending.changed;
}

const struct balance_batch *balancer_choose(struct balancer *b, struct store *store,
                                            const struct cluster_observation *sight)
{
    struct balance_batch *batch = &b->batch;
    struct balance_step first;
    mono_ns now = env_mono_ns(store_env(store));
    fill_view(b, store, sight);
    batch->n_steps = 0;
    bool is_disabled = is_off(b, store, &first);
    if (is_disabled) {
        /* Such a view only lets leaders move to their regions. */
        b->view.is_calm = false;
        b->view.slow = NODE_SET_EMPTY;
        balance_next(&b->view, &first);
    } else {
        plan_step(b, sight, &first);
    }
    bool changes_record = first.kind && !balance_moves_leader(&first);
    bool will_move = first.prepares_move && !b->view.groups[first.group - 1].resists_transfer;
    b->seen.is_at_rest = is_disabled || (b->view.is_calm && !b->dir->identity.roster.n_closed &&
                                         !changes_record && !will_move);
    if (!first.kind || wait_ns(b, &first, now) ||
        (changes_record && !may_change_record(b, store, sight, &first)))
        return batch;
    balance_plan_batch(&b->view, &first, (uint32_t)OPTIMIZATION(balance_copies_per_node),
                       !b->seen.has_prepared, batch);
    b->seen.has_prepared = batch->steps[0].prepares_move;
    uint32_t n_due = 0;
    while (n_due < batch->n_steps && !wait_ns(b, &batch->steps[n_due], now))
        note_step(b, &batch->steps[n_due++], now);
    batch->n_steps = n_due;
    return batch;
}

void balancer_change_record(const struct balancer *b, struct store_identity *id,
                            struct admin_result *out)
{
    balance_batch_apply(&b->batch, &b->view, id, out);
}

bool balancer_can_add_groups(const struct balancer *b, const struct store *store)
{
    struct balance_step unused;
    return !is_off(b, store, &unused);
}

void balancer_check_leaders(struct balancer *b, struct store *store,
                            const struct cluster_observation *sight, uint32_t slot,
                            struct admin_result *out)
{
    struct balance_view *v = &b->view;
    fill_view(b, store, sight);
    v->returned = NODE_SET_EMPTY;
    for (uint32_t i = 1; out->done && i < v->n_groups; i++) {
        struct node_set fit = balance_leader_region(v, &v->groups[i]);
        if (v->groups[i].slot != slot || node_set_is_empty(fit) ||
            node_set_has(fit, v->groups[i].leader))
            continue;
        out->done = false;
        snprintf(out->text, sizeof out->text, "group %u is not led from region %s yet", i + 1,
                 b->dir->identity.nodes[node_set_next(fit, 0) - 1].region);
    }
}

void balancer_request_groups(struct balancer *b, uint32_t tablespace, uint32_t n_groups)
{
    int slot = tablespace_record_find(&b->dir->identity.roster.tablespaces, tablespace);
    if (slot >= 0 && n_groups > b->seen.groups_needed[slot])
        b->seen.groups_needed[slot] = n_groups;
    b->seen.is_at_rest = false;
}

void balancer_request_transfer(struct task *task, struct balancer *b,
                               const struct balance_step *step)
{
    const struct group_watch *w = &b->seen.of_group[step->group];
    uint32_t tries = step->kind == BALANCE_ATTRACT ? w->affinity.attempts : w->transfer_requests;
    struct leadership_transfer advice = {.group = step->group, .target = step->to};
    advice.anyway = step->kind == BALANCE_RELIEVE && tries > GENTLE_ATTEMPTS;
    advice.lull_ms =
        step->kind != BALANCE_RELIEVE && tries <= GENTLE_ATTEMPTS ? SHORT_PAUSE_MS : LONG_PAUSE_MS;
    if (step->kind == BALANCE_ATTRACT)
        log_event(task->env->log, LOG_INFO, "leader_attracted", LOG_TEXT("reason", step->text));
    else
        log_event(task->env->log, LOG_INFO, "lead_advised", LOG_TEXT("reason", step->text));
    poll_node(task, b, step->from, &advice, NULL);
}

bool balancer_is_at_rest(const struct balancer *b)
{
    return b->seen.is_at_rest;
}

uint64_t balancer_free_capacity(const struct balancer *b)
{
    uint64_t least = UINT64_MAX;
    uint32_t n = 0;
    for (uint32_t node = 0; (node = node_set_next(b->seen.nodes, node)); n++)
        least = b->seen.of_node[node].free_bytes < least ? b->seen.of_node[node].free_bytes : least;
    uint32_t replicas = store_identity_replication_factor(&b->dir->identity);
    return n < replicas ? 0 : least / replicas * n;
}

/* ---- JSON output (the texts contain only fixed words and numbers, so need no escaping) ---- */

static void put_nodes(const struct balancer *b, struct node_set known, struct buf *out)
{
    struct balance_share shares[NODE_SET_MAX + 1];
    balance_count(&b->view, shares);
    json_printf(out, "\"data_groups\":%u,\"nodes\":[", b->view.n_groups - 1);
    for (uint32_t node = 0, n = 0; (node = node_set_next(known, node)); n++)
        json_printf(out,
                    "%s{\"id\":%u,\"copies\":%u,\"leads\":%u,\"bytes\":%llu,\"sync_us\":%llu,"
                    "\"slow\":%s}",
                    n ? "," : "", node, shares[node].copies, shares[node].leads,
                    (unsigned long long)shares[node].bytes,
                    (unsigned long long)b->seen.of_node[node].mean_sync_ns / 1000,
                    node_set_has(b->view.slow, node) ? "true" : "false");
    buf_put_text(out, "],");
}

/* Appends the planned steps as a JSON member. It simulates them on `view`, which it modifies. */
static void put_steps(struct balance_view *view, struct balance_step step, struct buf *out)
{
    buf_put_text(out, "\"steps\":[");
    for (uint32_t n = 0; step.kind && n < PLAN_STEPS_MAX; n++) {
        json_printf(out, "%s\"%s\"", n ? "," : "", step.text);
        balance_apply(view, &step);
        balance_next(view, &step);
    }
    buf_put_text(out, "],");
}

static bool has_models(const struct balance_view *view)
{
    for (uint32_t i = 1; i < view->n_groups; i++)
        if (view->groups[i].model)
            return true;
    return false;
}

void balancer_explain(struct balancer *b, struct store *store,
                      const struct cluster_observation *sight, bool plans, struct admin_result *out,
                      struct buf *members)
{
    struct balance_step step;
    fill_view(b, store, sight);
    bool off = is_off(b, store, &step);
    if (!off)
        plan_step(b, sight, &step);
    *out = (struct admin_result){.done = off || (b->view.is_calm && !step.kind)};
    uint64_t left_ms = step.kind ? wait_ns(b, &step, env_mono_ns(store_env(store))) / MS : 0;
    if (out->done && !off && b->dir->identity.roster.n_closed)
        *out = (struct admin_result){.text = "waiting: a new group does not accept tablets yet"};
    else if (out->done && !off && has_models(&b->view))
        *out = (struct admin_result){.text = "waiting: groups are splitting or merging"};
    else if (left_ms)
        snprintf(out->text, sizeof out->text, "in %llu s: %s",
                 (unsigned long long)(left_ms + 999) / 1000, step.text);
    else
        snprintf(out->text, sizeof out->text, "%s%s",
                 out->done   ? ""
                 : step.kind ? "next: "
                             : "waiting: ",
                 step.text);
    if (*b->preferred_zone && node_set_is_empty(b->view.preferred_zone))
        snprintf(out->text + strlen(out->text), sizeof out->text - strlen(out->text),
                 "; no node is in the zone that preferred_leader_zone names");
    if (b->has_invalid_regions ||
        (b->preferred_regions.count && node_set_is_empty(b->view.regions.of_slot[0].tiers[0])))
        snprintf(out->text + strlen(out->text), sizeof out->text - strlen(out->text),
                 "; no node is in the first region that preferred_leader_region names");
    put_nodes(b, store_nodes(store), members);
    if (b->unsplit_tables.len)
        json_printf(members, "\"unsplit_tables\":%s,", buf_text(&b->unsplit_tables));
    if (!plans)
        return;
    put_steps(&b->view, step, members);
    buf_put(members, b->table_plan.data, b->table_plan.len);
}
