#include "tests/sim/cluster/cluster_sim.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/config/optimization.h"
#include "base/crypto/keyring.h"
#include "base/metric.h"
#include "base/runtime/log.h"
#include "server/node/node.h"
#include "storage/kv_range.h"
#include "storage/placement/controller.h"
#include "storage/tablet/store_generation.h"
#include "storage/tablet/store_int.h"
#include "tests/sim/cluster/cluster_audit.h"
#include "tests/sim/cluster/cluster_change.h"
#include "tests/sim/cluster/cluster_forward.h"
#include "tests/sim/cluster/cluster_members.h"
#include "tests/sim/cluster/cluster_moves.h"
#include "tests/sim/cluster/cluster_work.h"
#include "tests/sim/cluster/cluster_world.h"
#include "tests/sim/store_invariants.h"

enum { SLOW_DISK_FACTOR = 200, STALL_MS = 4000, GAP_MS_MAX = 1500, DEADLOCK_TIMEOUT_MS = 1000 };

void world_say(struct world *w, const char *fmt, ...)
{
    if (!w->config->verbose)
        return;
    va_list args;
    va_start(args, fmt);
    fprintf(stderr, "%10.6f ==== ", (double)sim_now(w->sim) / 1e9);
    vfprintf(stderr, fmt, args);
    fputc('\n', stderr);
    va_end(args);
}

/* ---- machines ------------------------------------------------------------------------------- */

static void boot(struct world *w, uint32_t i);

static void boot_event(struct sim *sim, void *arg)
{
    struct machine *m = arg;
    if (sim_node_state(sim, m->i) != SIM_UP)
        boot(m->w, m->i);
    else if (m->stopping)
        sim_after(sim, 200 * SIM_MS, boot_event, m); /* it is still closing */
}

static void note_ready(void *arg)
{
    struct machine *m = arg;
    const struct cluster_config *config = m->w->config;
    struct settings *set = &m->node->sql.defaults->s;
    m->ready = true;
    set->leader_follows_workload = leaders_follow_workload(config);
    if (config->round_trips || config->forwarding || config->recovery)
        set->rebalance_delay = -1;
    if (config->members) {
        set->node_dead_timeout = 1500;
        set->rebalance_delay = m->w->evens_out ? 300 : -1;
        set->copy_rate_max = config->seed % 2 ? 1024 : 0;
    }
    if (config->lanes)
        set->parallel_setup_cost = 0;
    if (config->slow_disk)
        set->rebalance_delay = 300;
    if (config->changes & 1u << CHANGE_TABLETS) {
        set->tablet_size_max = config->seed % 3 ? 4 : 4096;
        set->tablet_load_max = 40;
        set->tablet_merge_delay = 2000;
    }
    store_cluster_text(store_cluster_id(m->node->store), m->w->work->cluster);
    m->node->store->config.bugs = config->store_bugs;
    node_apply_settings(m->node);
}

/* A start may fail while others are away; whoever watches over the process starts it again. */
static void note_fail(void *arg, const struct err *err)
{
    struct machine *m = arg;
    world_say(m->w, "node %u cannot start: %s", m->i + 1, err->message);
    m->has_left = m->node->failed_for_good;
    if (m->w->calm)
        cluster_work_fail(m->w->work, "node %u cannot start: %s %s", m->i + 1,
                          err_sqlstate(err->code), err->message);
    m->stopping = true;
    sim_after(m->w->sim, 300 * SIM_MS, boot_event, m);
}

static void note_fatal(void *arg, const struct err *err)
{
    struct machine *m = arg;
    world_say(m->w, "node %u must end: %s", m->i + 1, err->message);
    if (m->w->calm)
        cluster_work_fail(m->w->work, "node %u must end: %s", m->i + 1, err->message);
    m->ready = false;
    sim_node_crash(m->w->sim, m->i);
    sim_after(m->w->sim, 500 * SIM_MS, boot_event, m);
}

static void note_ended(void *arg)
{
    struct machine *m = arg;
    m->ready = false;
    if (m->stopping || atomic_load(&m->node->stop_asked))
        return;
    m->stopping = true; /* by itself: it has left, and learns that it needs an empty disk */
    sim_after(m->w->sim, 300 * SIM_MS, boot_event, m);
}

static void wipe(struct machine *m)
{
    world_say(m->w, "the disk of node %u is emptied", m->i + 1);
    sim_disk_wipe(m->w->sim, m->i);
    m->w->result->wipes++;
    m->founds = m->has_left = false;
}

static int read_key(const char *source, struct operator_keys *out, struct err *err)
{
    *out = (struct operator_keys){.n = 1, .keys = {{{42}}}};
    return 0;
}

/* In every fifth world stores are encrypted: of node 1 from its first start on, of the others from
 * their second. Older programs know nothing of that. */
static void give_key(struct world *w, uint32_t i, struct node *node)
{
    node->config.store_key.is_declined = true;
    if (w->config->seed % 5 || w->config->versions || (i && !sim_node_boots(w->sim, i)))
        return;
    keyring_remove(node->env);
    keyring_install(node->env);
    node->config.store_key = (struct encryption_config){"simulated", read_key};
}

static uint64_t choose_spill_bytes(const struct cluster_config *config)
{
    return config->big ? 100 + config->seed % 8 * 100 : 0;
}

static void boot(struct world *w, uint32_t i)
{
    struct machine *m = &w->machines[i];
    m->filled_groups = 0;
    if (m->has_left)
        wipe(m);
    uint32_t level = versions_choose(w, m);
    m->ready = m->stopping = false;
    m->node = calloc(1, sizeof *m->node); /* the one before lies under the ruins of its fibers */
    if (!m->node)
        abort();
    m->node->env = sim_node_env(w->sim, i);
    m->node->config = (struct node_config){.store = "store",
                                           .sql = m->sql,
                                           .rpc = m->rpc,
                                           .http = m->http,
                                           .join = m->founds ? w->founders : w->everybody,
                                           .zone = members_zone(w->config, i),
                                           .memtable_bytes_max = w->memtable_bytes,
                                           .log_segment_bytes = w->segment_bytes,
                                           .level = level,
                                           .build = level,
                                           .txn_faults = w->config->faults,
                                           .spill_bytes = choose_spill_bytes(w->config),
                                           .ready = note_ready,
                                           .fail = note_fail,
                                           .fatal = note_fatal,
                                           .ended = note_ended,
                                           .arg = m};
    if (w->config->policies)
        m->node->config.region = members_region(i);
    give_key(w, i, m->node);
    world_say(w, "node %u starts, at level %u", i + 1, level);
    w->result->boots++;
    sim_clock_skew(w->sim, i, prng_range(sim_prng(w->sim), -80000, 80000),
                   (int32_t)prng_range(sim_prng(w->sim), -50, 50));
    sim_node_start(w->sim, i, node_run, m->node);
}

void world_crash(struct world *w, uint32_t i, uint64_t down_ns)
{
    if (sim_node_state(w->sim, i) != SIM_UP)
        return;
    bool vanish = prng_chance(sim_prng(w->sim), 0.3);
    world_say(w, "node %u %s", i + 1, vanish ? "vanishes" : "crashes");
    w->result->crashes++;
    w->machines[i].ready = false;
    if (vanish)
        sim_node_vanish(w->sim, i);
    else
        sim_node_crash(w->sim, i);
    sim_after(w->sim, down_ns, boot_event, &w->machines[i]);
}

void world_start(struct world *w, uint32_t i)
{
    sim_after(w->sim, 0, boot_event, &w->machines[i]);
}

void world_stop(struct world *w, uint32_t i, uint64_t down_ns)
{
    struct machine *m = &w->machines[i];
    if (sim_node_state(w->sim, i) != SIM_UP || m->stopping)
        return;
    world_say(w, "node %u is told to stop", i + 1);
    m->stopping = true;
    node_stop(m->node);
    sim_after(w->sim, down_ns, boot_event, m);
}

/* ---- faults --------------------------------------------------------------------------------- */

static void heal_event(struct sim *sim, void *arg)
{
    struct world *w = arg;
    world_say(w, "all links are whole");
    sim_net_heal(sim);
    sim_net_loss(sim, 0);
    sim_net_delay(sim, 50 * SIM_US, 500 * SIM_US);
}

static void resume_event(struct sim *sim, void *arg)
{
    struct machine *m = arg;
    sim_node_pause(sim, m->i, false);
    sim_node_slow(sim, m->i, 1);
}

static void calm_disk_event(struct sim *sim, void *arg)
{
    struct machine *m = arg;
    struct sim_disk_faults faults = m->w->disk;
    if (m == m->w->slow)
        faults.latency_factor = SLOW_DISK_FACTOR;
    sim_disk_set(sim, m->i, &faults);
}

/* Servers on one side, servers on the other; clients reach both, or one side only. */
static void cut_links(struct world *w, struct prng *prng)
{
    uint32_t i = (uint32_t)prng_below(prng, w->n);
    uint32_t other = (i + 1 + (uint32_t)prng_below(prng, w->n - 1)) % w->n;
    uint64_t kind = prng_below(prng, 4);
    world_say(w, "node %u is cut: %s", i + 1,
        kind == 0   ? "from one, one way"
        : kind == 1 ? "from one, both ways"
        : kind == 2 ? "from all servers"
                    : "from everybody");
    sim_net_block(w->sim, i, other, true);
    if (kind >= 1)
        sim_net_block(w->sim, other, i, true);
    for (uint32_t k = 0; k < w->n + (kind == 3) && kind >= 2; k++) {
        sim_net_block(w->sim, i, k, k != i);
        sim_net_block(w->sim, k, i, k != i);
    }
}

static void spoil_network(struct world *w, struct prng *prng)
{
    uint32_t i = (uint32_t)prng_below(prng, w->n);
    uint32_t other = (i + 1 + (uint32_t)prng_below(prng, w->n - 1)) % w->n;
    if (prng_chance(prng, 0.2)) {
        world_say(w, "a connection from node %u to node %u dies", i + 1, other + 1);
        sim_net_forget(w->sim, i, other, (uint32_t)prng_below(prng, 3));
    } else if (prng_chance(prng, 0.2)) {
        world_say(w, "large packets from node %u to node %u are lost", i + 1, other + 1);
        sim_net_lose_large(w->sim, i, other, 1400);
    } else if (prng_chance(prng, 0.5)) {
        world_say(w, "the network is slow");
        sim_net_delay(w->sim, SIM_MS, (5 + prng_below(prng, 60)) * SIM_MS);
    } else {
        world_say(w, "connections break");
        sim_net_loss(w->sim, 0.002 + 0.01 * prng_double(prng));
    }
}

static void spoil_disk(struct world *w, uint32_t i, struct prng *prng, uint64_t ns)
{
    struct sim_disk_faults faults = w->disk;
    if (prng_chance(prng, 0.6)) {
        world_say(w, "the disk of node %u stalls", i + 1);
        sim_disk_stall(w->sim, i, ns / 2);
        return;
    }
    world_say(w, "the disk of node %u is slow, a sync may fail", i + 1);
    faults.latency_factor = 10;
    faults.sync_fail = prng_chance(prng, 0.5) ? 0.01 : 0;
    sim_disk_set(w->sim, i, &faults);
    sim_after(w->sim, ns, calm_disk_event, &w->machines[i]);
}

/* One disk at a time: when all agree that everything is on three nodes, the last loss is mended. */
uint32_t world_count_settled(const struct world *w)
{
    uint32_t ready = 0, count = 0;
    for (uint32_t i = 0; i < w->n; i++) {
        const struct machine *m = &w->machines[i];
        if (!m->ready || m->stopping || !atomic_load(&m->node->is_ready))
            continue;
        count = members_settled(m->node->store);
        bool lists_lost = node_set_has(store_nodes(m->node->store), w->lost) &&
                          store_generation(m->node->store, w->lost) == w->lost_generation;
        if (!count || lists_lost)
            return 0;
        ready++;
    }
    return ready == count ? count : 0;
}

static void lose_disk(struct world *w)
{
    struct machine *m = w->frail ? w->frail : &w->machines[prng_below(sim_prng(w->sim), w->n)];
    if (!m->ready || m->stopping || !atomic_load(&m->node->is_ready) || !world_count_settled(w))
        return;
    w->lost = store_node_id(m->node->store);
    w->lost_generation = store_generation(m->node->store, w->lost);
    world_crash(w, m->i, prng_below(sim_prng(w->sim), 3000) * SIM_MS);
    wipe(m);
}

static void injure(struct world *w)
{
    struct prng *prng = sim_prng(w->sim);
    uint32_t i = (uint32_t)prng_below(prng, w->n);
    uint64_t ns = (50 + prng_below(prng, 2000)) * SIM_MS;
    uint64_t kind = prng_below(prng, 100);
    if (kind < 22) {
        world_crash(w, i, w->config->members && kind < 8 ? 5 * ns : ns);
    } else if (kind < 28) { /* the majority, or all */
        for (uint32_t k = prng_chance(prng, 0.5); k < w->n; k++)
            world_crash(w, (i + k) % w->n, ns / (1 + prng_below(prng, 3)));
    } else if (kind < 52) {
        cut_links(w, prng);
        sim_after(w->sim, ns, heal_event, w);
    } else if (kind < 62) {
        spoil_network(w, prng);
        sim_after(w->sim, ns, heal_event, w);
    } else if (kind < 72) {
        spoil_disk(w, i, prng, ns);
    } else if (kind < 82) {
        bool still = prng_chance(prng, 0.5);
        world_say(w, "node %u %s", i + 1, still ? "stands still" : "is slow");
        if (still)
            sim_node_pause(w->sim, i, true);
        else
            sim_node_slow(w->sim, i, 20);
        sim_after(w->sim, ns, resume_event, &w->machines[i]);
    } else if (kind < 90) {
        world_say(w, "the clock of node %u moves", i + 1);
        sim_clock_skew(w->sim, i, prng_range(prng, -80000, 80000), 0);
    } else {
        world_stop(w, i, ns + SIM_SECOND);
    }
}

static void heal(struct world *w)
{
    world_say(w, "everything heals");
    w->slow = NULL;
    heal_event(w->sim, w);
    sim_net_replay(w->sim, 0);
    for (uint32_t i = 0; i < w->n; i++) {
        resume_event(w->sim, &w->machines[i]);
        sim_node_starve(w->sim, i, false);
        calm_disk_event(w->sim, &w->machines[i]);
        if (sim_node_state(w->sim, i) != SIM_UP)
            boot(w, i);
    }
}

/* ---- a run ---------------------------------------------------------------------------------- */

static bool is_served(struct sim *sim, void *arg)
{
    struct world *w = arg;
    return w->result->failed || w->work->ready;
}

static bool is_checked(struct sim *sim, void *arg)
{
    struct world *w = arg;
    return w->result->failed || w->work->checked == w->work->checks;
}

static bool is_settled(struct sim *sim, void *arg)
{
    struct world *w = arg;
    bool settled = !w->work->running && world_count_settled(w) == w->n;
    for (uint32_t i = 0; settled && w->config->policies && i < w->n; i++)
        settled = members_follow_policy(w->machines[i].node->store);
    for (uint32_t i = 0; settled && w->evens_out && !w->config->policies && i < w->n; i++)
        settled = members_have_share(w->machines[i].node->store);
    return w->result->failed || settled;
}

/* Twice: an order may have been on its way. */
static void await_members(struct world *w)
{
    for (int i = 0; i < 2; i++) {
        sim_run_for(w->sim, SIM_SECOND);
        if (!sim_run_until(w->sim, is_settled, w, 200 * SIM_SECOND))
            cluster_work_fail(w->work, "nodes and copies do not come to rest");
    }
    if (w->result->failed)
        return;
    w->result->rosters = store_roster_version(w->machines[0].node->store);
    w->result->groups = store_group_count(w->machines[0].node->store);
}

static bool is_down(struct sim *sim, void *arg)
{
    struct world *w = arg;
    for (uint32_t i = 0; i < w->n; i++)
        if (sim_node_state(sim, i) == SIM_UP)
            return false;
    return true;
}

static bool is_relieved(struct sim *sim, void *arg)
{
    const struct store *store = ((struct machine *)arg)->node->store;
    return !store_report_of(store, store_node_id(store)).leads;
}

static bool leads_again(struct sim *sim, void *arg)
{
    return !is_relieved(sim, arg);
}

/* The disk of who leads the first data group stands still: commits go on elsewhere. */
static void stall_leader(struct world *w)
{
    uint32_t gap_ms = 0, committed = w->result->committed, i = 0;
    while (i + 1 < w->n && !store_find(w->machines[i].node->store, PLACE_DATA_GROUP_FIRST)->leads)
        i++;
    world_say(w, "the disk of node %u stalls", i + 1);
    sim_disk_stall(w->sim, i, STALL_MS * SIM_MS);
    /* Statements on that node wait for its disk, so it would soon collect all clients. */
    w->work->avoided_node = i + 1;
    /* Transfers that have deadlocked can block all clients until the new leader detects that. */
    uint32_t deadlock_count = w->work->deadlock_count;
    for (uint32_t ms = 0; ms < STALL_MS; ms += 10) {
        sim_run_for(w->sim, 10 * SIM_MS);
        if (deadlock_count != w->work->deadlock_count)
            gap_ms -= gap_ms < DEADLOCK_TIMEOUT_MS ? gap_ms : DEADLOCK_TIMEOUT_MS;
        bool has_committed = committed != w->result->committed;
        if (has_committed && gap_ms > GAP_MS_MAX)
            break;
        gap_ms = has_committed ? 0 : gap_ms + 10;
        committed = w->result->committed;
        deadlock_count = w->work->deadlock_count;
    }
    w->work->avoided_node = 0;
    if (gap_ms > GAP_MS_MAX)
        cluster_work_fail(w->work, "no commit for %u ms beside a disk that stands still", gap_ms);
}

/* Where nothing else breaks, it must lose what it leads, and get its share back. */
static void slow_down(struct world *w)
{
    struct machine *m = w->slow = &w->machines[prng_below(sim_prng(w->sim), w->work->n_founders)];
    world_say(w, "the disk of node %u is slow from now on", m->i + 1);
    calm_disk_event(w->sim, m);
    if (!w->config->calm || w->config->members)
        return;
    if (!sim_run_until(w->sim, is_relieved, m, 20 * SIM_SECOND))
        cluster_work_fail(w->work, "node %u goes on leading with a slow disk", m->i + 1);
    w->slow = NULL;
    calm_disk_event(w->sim, m);
    if (!sim_run_until(w->sim, leads_again, m, 60 * SIM_SECOND))
        cluster_work_fail(w->work, "node %u leads nothing though its disk is well", m->i + 1);
    stall_leader(w);
}

static void watch_members(struct world *w)
{
    for (struct machine *m = w->machines; m < w->machines + w->n; m++) {
        if (!m->node || !m->ready || m->stopping)
            continue;
        uint32_t group = members_find_empty_voter(m->node->store, &m->filled_groups);
        if (group)
            cluster_work_fail(w->work, "node %u may vote in group %u without its log", m->i + 1,
                              group);
    }
}

static void run_load(struct world *w, uint32_t ms)
{
    struct prng *prng = sim_prng(w->sim);
    double rate = (0.1 + 0.3 * prng_double(prng)) / (w->config->members ? 2 : 1);
    if (leaders_follow_workload(w->config))
        leaders_attract(w);
    if (w->config->slow_disk)
        slow_down(w);
    if (w->config->duplicates)
        sim_net_replay(w->sim, 1);
    if (w->config->starved)
        world_starve(w);
    if (!w->config->calm && w->config->seed % 5 == 2)
        sim_node_starve(w->sim, (uint32_t)(w->config->seed / 5 % w->n), true);
    for (uint32_t at = 0; at < ms && !w->result->failed; at += 200) {
        sim_run_for(w->sim, 200 * SIM_MS);
        if (!w->config->calm && prng_chance(prng, rate))
            injure(w);
        if (w->config->members && !w->config->calm && prng_chance(prng, 0.1))
            lose_disk(w);
        if (w->config->lists && !w->config->calm && prng_chance(prng, 0.2))
            leaders_move_any(w);
        if (w->frail && prng_chance(prng, 0.3))
            damage_disk(w);
        if (w->config->members)
            watch_members(w);
        versions_watch(w);
    }
    heal(w);
    versions_end(w);
    sim_run_for(w->sim, 2 * SIM_SECOND);
    w->work->stop = true;
    optimization_values[OPTIMIZATION_ID_shuffle_ranges] = 0;
    if (w->config->ranges && !w->config->versions && !w->result->moves)
        cluster_work_fail(w->work, "no range has moved");
    sim_run_for(w->sim, SIM_SECOND);
    if (w->config->members)
        await_members(w);
    w->calm = true;
}

static bool is_audited(struct sim *sim, void *arg)
{
    return ((struct cluster_audit *)arg)->done;
}

/* Returns the number of the first node with a fault, or 0. */
static uint32_t audit_nodes(struct world *w, const char *what, struct cluster_audit *audit)
{
    struct intmap sums = {0};
    for (uint32_t i = 0; i < w->n && !w->result->failed; i++) {
        cluster_audit_start(audit, w->machines[i].node, &sums);
        if (!sim_run_until(w->sim, is_audited, audit, 300 * SIM_SECOND))
            cluster_work_fail(w->work, "%s: node %u cannot be looked at", what, i + 1);
        else if (audit->fault[0])
            return i + 1;
    }
    return 0;
}

static uint64_t count_moves(const struct world *w)
{
    uint64_t count = 0;
    for (uint32_t i = 0; i < w->n; i++)
        count += kv_range_move_count(w->machines[i].node->sql.kv);
    return count;
}

static void check_all(struct world *w, const char *what)
{
    w->work->checks++;
    if (!sim_run_until(w->sim, is_checked, w, 500 * SIM_SECOND))
        cluster_work_fail(w->work, "%s: the check does not end", what);
    if (w->result->failed)
        return;

    /* Replicas are not comparable if the balancer moves a range between two audits. */
    struct cluster_audit audit;
    uint64_t move_count = count_moves(w);
    uint32_t faulty = audit_nodes(w, what, &audit);
    if (faulty && count_moves(w) != move_count)
        faulty = audit_nodes(w, what, &audit);
    if (faulty)
        cluster_work_fail(w->work, "%s: node %u: %s", what, faulty, audit.fault);
}

static void restart_all(struct world *w)
{
    bool at_once = prng_chance(sim_prng(w->sim), 0.5);
    for (uint32_t i = 0; i < w->n; i++) {
        node_stop(w->machines[i].node);
        if (!at_once)
            sim_run_for(w->sim, prng_below(sim_prng(w->sim), 3000) * SIM_MS);
    }
    if (!sim_run_until(w->sim, is_down, w, 60 * SIM_SECOND))
        cluster_work_fail(w->work, "a node told to stop does not");
    for (uint32_t i = 0; i < w->n && !w->result->failed; i++)
        boot(w, i);
}

static void prepare(struct world *w)
{
    struct prng *prng = sim_prng(w->sim);
    struct cluster_work *work = w->work;
    prng_init(&work->prng, prng_next(prng));
    work->result = w->result;
    work->verbose = w->config->verbose;
    work->changes = w->config->changes;
    work->calm = w->config->calm && !w->config->starved && !w->config->duplicates;
    work->takes_orders_back = w->config->duplicates;
    work->n_clients = 2 + (uint32_t)prng_below(prng, w->config->members ? 2 : 7);
    work->members = w->config->members;
    work->policies = w->config->policies;
    work->backs_up = w->config->backup;
    work->has_sequence = w->config->sequence;
    work->upgrades = w->config->versions;
    work->meets_damage = w->config->damage;
    work->n_nodes = w->n;
    work->n_founders =
        work->members && !work->policies ? 1 + (uint32_t)prng_below(prng, w->n) : w->n;
    work->tablets = prng_chance(prng, 0.5) ? 3 : 1;
    if (w->config->lists)
        lists_create(work, w->config->seed);
    w->memtable_bytes = prng_chance(prng, 0.5) ? UINT64_C(64) << 10 : 0;
    if (w->config->damage) {
        w->frail = &w->machines[prng_below(prng, w->n)];
        w->memtable_bytes = UINT64_C(64) << 10; /* or there are no files */
    }
    if (w->config->versions) {
        w->holdout = &w->machines[prng_below(prng, work->n_founders)];
        w->upgrade_at = (2000 + prng_below(prng, w->config->members ? 10000 : 4000)) * SIM_MS;
    }
    w->segment_bytes = UINT64_C(1) << 20 << prng_below(prng, 3); /* each start reads them whole */
    for (uint32_t i = 0; i < w->n; i++) {
        struct machine *m = &w->machines[i];
        m->w = w;
        m->i = i;
        snprintf(m->sql, sizeof m->sql, "node%u:%d", i + 1, CLUSTER_SQL_PORT);
        snprintf(m->rpc, sizeof m->rpc, "node%u:7500", i + 1);
        snprintf(m->http, sizeof m->http, "node%u:7480", i + 1);
        m->founds = i < work->n_founders;
        sprintf(w->everybody + strlen(w->everybody), "%snode%u:7500", i ? "," : "", i + 1);
        if (m->founds)
            memcpy(w->founders, w->everybody, sizeof w->founders);
        sim_after(w->sim, prng_below(prng, m->founds ? 300 : 6000) * SIM_MS, boot_event, m);
    }
}

static void check_stores(struct sim *sim, void *arg)
{
    enum { PERIOD_MS = 37 }; /* The checks must not keep step with the heartbeats. */
    struct world *w = arg;
    for (const struct machine *m = w->machines; m < w->machines + w->n; m++) {
        if (!m->ready || sim_node_state(sim, m->i) != SIM_UP || m->node->sql.stopping)
            continue;
        store_invariants_check(m->node->store);
        if (kv_range_move_count(m->node->sql.kv) > w->result->moves)
            w->result->moves = kv_range_move_count(m->node->sql.kv);
    }
    sim_after(sim, PERIOD_MS * SIM_MS, check_stores, w);
}

struct world *world_create(const struct cluster_config *config, struct cluster_result *result)
{
    struct world *w = calloc(1, sizeof *w);
    struct cluster_work *work = calloc(1, sizeof *work);
    if (!w || !work)
        abort();
    *result = (struct cluster_result){0};
    w->config = config;
    w->result = result;
    w->work = work;
    w->n = config->members ? CLUSTER_NODES + (uint32_t)(config->seed % 3) : CLUSTER_NODES;
    w->n = config->recovery || config->policies || (config->links && config->seed % 2 == 0)
               ? CLUSTER_NODES_MAX
               : w->n;
    w->n = config->full_moves && config->seed % 2 == 0 ? CLUSTER_NODES_MAX : w->n;
    w->n = config->fence && config->seed % 3 == 0 ? 1 : w->n;
    w->evens_out = config->members && config->seed % 4;
    /* An Execute is forwarded only if its Sync has arrived with it, and these checks assert where
     * each statement runs. */
    bool sends_whole_writes =
        (config->forwarding || config->targets || config->costs) && config->calm;
    w->sim = sim_create(&(struct sim_config){.seed = config->seed,
                                             .sends_whole_writes = sends_whole_writes,
                                             .node_count = w->n + 1,
                                             .cores_per_node = config->lanes ? 2 : 1,
                                             .log = config->verbose ? stderr : NULL});
    optimization_values[OPTIMIZATION_ID_shuffle_ranges] |= config->ranges;
    prepare(w);
    check_stores(w->sim, w);
    return w;
}

void cluster_sim_run(const struct cluster_config *config, struct cluster_result *result)
{
    struct world *w = world_create(config, result);
    struct cluster_work *work = w->work;
    if (config->failovers || config->links) {
        (config->links ? links_scene_run : failover_scene_run)(w);
        return;
    }
    if (config->recovery || config->queries) {
        (config->queries ? queries_scene_run : recovery_scene_run)(w);
        return;
    }
    if (config->full_moves || config->move_costs) {
        (config->full_moves ? moves_fill_disks : moves_count_work)(w);
        return;
    }
    if (config->short_scans) {
        short_scans_run(w);
        return;
    }
    if (config->round_trips || config->forwarding) {
        (config->forwarding ? forward_scene_run
         : config->buffers  ? buffers_scene_run
         : config->load     ? load_scene_run
         : config->targets  ? targets_run
         : config->costs    ? costs_run
         : config->syncs    ? commit_costs_run
                            : round_trips_run)(w);
        return;
    }
    if (config->members) /* In half of the runs, new nodes get the numbers of removed ones. */
        optimization_values[OPTIMIZATION_ID_unused_node_numbers] =
            config->seed / 2 % 2 ? STORE_NODES_MAX : 4;
    if (leaders_follow_workload(config)) /* A light load costs less time to simulate. */
        optimization_values[OPTIMIZATION_ID_leader_follow_requests] = 1;
    sim_net_replay(w->sim, !config->calm && config->seed % 2 ? SIM_REPLAY_CHANCE : 0);
    sim_node_start(w->sim, w->n, cluster_work_run, work);
    if (!sim_run_until(w->sim, is_served, w, 60 * SIM_SECOND))
        cluster_work_fail(work, "the tables could not be made");
    run_load(w, config->work_ms   ? config->work_ms
                : config->members ? 15000
                                  : 2000 + 1000 * (uint32_t)prng_below(sim_prng(w->sim), 6));
    check_all(w, "after the faults");
    for (uint32_t i = 0; i < w->n && !result->failed; i++) {
        const struct metrics *metrics = w->machines[i].node->runtime->metrics;
        result->follower_reads += (uint64_t)metric_total(metrics, METRIC_sql_follower_reads);
        result->forwarded += (uint64_t)metric_total(metrics, METRIC_sql_statements_forwarded);
    }
    if (!result->failed && prng_chance(sim_prng(w->sim), 0.3)) {
        restart_all(w);
        check_all(w, "after a restart of all");
    }
    result->trace_hash = sim_trace_hash(w->sim);
    result->events = sim_event_count(w->sim);
    result->virtual_ms = sim_now(w->sim) / SIM_MS;
}
