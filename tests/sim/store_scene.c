/* store_scene.c: one injury each, and what must follow from it; see store_sim.h.
 *
 * Three nodes under load. What is asked: somebody else leads and acknowledges within the bound for
 * gray failures, the injured node does not lead meanwhile, and afterwards the usual final look.
 */
#include "base/rpc/rpc_int.h"
#include "storage/tablet/group_int.h"
#include "tests/sim/store_sim_int.h"

enum { GRAY_MS = 3000, OUTRUN_MS = 1200, INJURY_MS = 8000 };

static uint32_t find_leader(const struct world *world)
{
    for (uint32_t i = 0; i < world->n_nodes; i++)
        if (world->nodes[i].store && group_is_leader(store_group(world->nodes[i].store, 1)))
            return i;
    return world->n_nodes;
}

static bool is_led(struct sim *sim, void *arg)
{
    const struct world *world = arg;
    return find_leader(world) < world->n_nodes && world->acked_at[1] > 0;
}

/* By somebody who led after the injury: what was on its way then may still be answered. */
static bool is_served_elsewhere(struct sim *sim, void *arg)
{
    const struct world *world = arg;
    uint32_t leader = find_leader(world);
    return leader < world->n_nodes && leader != world->injured &&
           world->acked_at[1] > world->crashed_at + 500 * SIM_MS;
}

static bool is_taken_for_dead(struct sim *sim, void *arg)
{
    const struct world *world = arg;
    for (uint32_t i = 0; i < world->n_nodes; i++)
        if (i != world->injured && store_node_alive(world->nodes[i].store, world->injured + 1))
            return false;
    return true;
}

static bool is_back(struct sim *sim, void *arg)
{
    const struct world *world = arg;
    return store_node_alive(world->nodes[(world->injured + 1) % 3].store, world->injured + 1);
}

static void begin_injury(struct world *world)
{
    if (!sim_run_until(world->sim, is_led, world, 10 * SIM_SECOND))
        world_violate(world, "nobody led within 10 s");
    world->injured = find_leader(world);
    world->crashed_at = sim_now(world->sim);
}

static void expect_served(struct world *world, const char *what)
{
    if (!sim_run_until(world->sim, is_served_elsewhere, world, GRAY_MS * SIM_MS))
        world_violate(world, "%s: no write was acknowledged elsewhere within %d ms", what, GRAY_MS);
}

/* ---- the disk of the leader's log hangs ---- */

static void stall_log(struct world *world)
{
    begin_injury(world);
    if (!world->result->ok)
        return;
    sim_disk_stall(world->sim, world->injured, INJURY_MS * SIM_MS);
    if (!sim_run_until(world->sim, is_served_elsewhere, world, OUTRUN_MS * SIM_MS))
        world_violate(world, "stuck log: no write was acknowledged within %d ms", OUTRUN_MS);
    if (store_group(world->nodes[world->injured].store, 1)->proposals.head)
        world_violate(world, "stuck log: proposers go on waiting for it");
    if (!sim_run_until(world->sim, is_taken_for_dead, world, GRAY_MS * SIM_MS))
        world_violate(world, "a node whose log is stuck goes on answering heartbeats");
    sim_run_for(world->sim, INJURY_MS * SIM_MS);
    /* It may have crashed once more when its snapshot came (world_note_loaded). */
    if (!sim_run_until(world->sim, is_back, world, INJURY_MS * SIM_MS))
        world_violate(world, "the node is still taken for dead after its disk came back");
}

/* ---- the clock of the leader is off by more than 80 % of what is allowed ---- */

static void skew_clock(struct world *world)
{
    begin_injury(world);
    if (!world->result->ok)
        return;
    struct store *store = world->nodes[world->injured].store;
    int64_t off_us = (int64_t)store_max_clock_offset_us(store) * 9 / 10;
    sim_clock_skew(world->sim, world->injured, world->seed % 2 ? off_us : -off_us, 0);
    expect_served(world, "clock off");
    if (!hlc_is_fenced(store_hlc(store)))
        world_violate(world, "a node with its clock off is not fenced");
    for (int ms = 0; ms < 2000 && world->result->ok; ms += 10) {
        sim_run_for(world->sim, 10 * SIM_MS);
        for (uint32_t id = 1; id <= world->n_groups; id++)
            if (group_lease_ok(store_group(store, id)))
                world_violate(world, "a fenced node serves group %u", id);
    }
    sim_clock_skew(world->sim, world->injured, 0, 0);
    sim_run_for(world->sim, 2 * SIM_SECOND);
    if (hlc_is_fenced(store_hlc(store)))
        world_violate(world, "the node is still fenced though its clock is right again");
}

/* ---- more is asked of the log than it can write ---- */

static void crowd_log(struct world *world)
{
    struct sim_disk_faults slow = {.latency_factor = 20};
    begin_injury(world);
    for (uint32_t i = 0; i < world->n_nodes; i++)
        sim_disk_set(world->sim, i, &slow);
    uint64_t acked = world->result->acked, busy = 0;
    sim_run_for(world->sim, 4 * SIM_SECOND);
    for (uint32_t i = 0; i < world->n_nodes; i++) {
        struct wal_stats stats;
        wal_stats_get(world->nodes[i].store->wal, &stats);
        busy += stats.refused_busy;
    }
    if (!busy)
        world_violate(world, "the log was never busy: the scene shows nothing");
    if (world->result->acked < acked + 50)
        world_violate(world, "a busy log acknowledged only %llu commands in 4 s",
                      (unsigned long long)(world->result->acked - acked));
}

/* ---- the leader's machine loses its power ---- */

/* Is there a connection that the lost machine made? Whoever reads from it waits for ever. */
static bool is_forgotten(struct sim *sim, void *arg)
{
    const struct world *world = arg;
    for (uint32_t i = 0; i < world->n_nodes; i++) {
        const struct store *store = i == world->injured ? NULL : world->nodes[i].store;
        for (uint32_t c = 0; store && c < store->runtime->core_count; c++)
            list_each(struct rpc_conn, conn, &store->rpc->cores[c]->conns, link)
            {
                if (!conn->dialled && conn->remote == world->injured + 1)
                    return false;
            }
    }
    return true;
}

static void lose_power(struct world *world)
{
    begin_injury(world);
    if (is_forgotten(world->sim, world))
        world_violate(world, "the leader has no connections: the scene shows nothing");
    sim_node_vanish(world->sim, world->injured);
    world->nodes[world->injured].store = NULL;
    if (!sim_run_until(world->sim, is_forgotten, world, GRAY_MS * SIM_MS))
        world_violate(world, "what runs for a machine without power does not end");
    world_boot_after(world, world->injured, 1000);
    sim_run_for(world->sim, 2 * SIM_SECOND);
}

/* ---- all ---- */

static const struct {
    const char *name;
    void (*run)(struct world *world);
    uint64_t log_pending_bytes_max;
    bool resumes; /* It needs one group, and the cluster version at which transfers resume. */
    uint32_t idle_groups; /* If it is not 0, the scene has so many groups, and no clients. */
    void (*plan)(struct world *world); /* If it is set, it changes the world before the start. */
} scenes[] = {
    {"stuck log", stall_log, 0, false},
    {"clock off", skew_clock, 0, false},
    {"busy log", crowd_log, 4096, false},
    {"no power", lose_power, 0, false},
    {"transfer reset", resume_after_reset, 0, true},
    {"receiver restarts", resume_after_restart, 0, true},
    {"kept file corrupt", resume_with_corrupt_file, 0, true},
    {"sender deposed", resume_under_new_leader, 0, true},
    {"transfer abandoned", resume_never, 0, true},
    {"slow catch-up", refill_behind_checkpoints, 0, true, 1},
    {"catch-up under a new leader", refill_under_new_leader, 0, true, 1},
    {"log given up", refill_without_log, 0, true, 1},
    {"sender elected again", refill_after_reelection, 0, true, 1},
    {"snapshot requested twice", refill_with_second_request, 0, true, 1},
    {"sender compacts", refill_after_compaction, 0, true, 1},
    {"outdated files fill the disk", refill_beside_full_disk, 0, true, 1},
    {"receiver compacts", refill_beside_compaction, 0, true, 1},
    {"reuse interrupted", refill_after_broken_reuse, 0, true, 1},
    {"installed file corrupt", refill_with_corrupt_file, 0, true, 1},
    {"groups take turns", refill_in_turns, 0, true, WORLD_GROUPS_MAX},
    {"quorum needs the snapshot", refill_for_quorum, 0, true, WORLD_GROUPS_MAX},
    {"ranges move", range_move_calmly, .plan = range_plan_world},
    {"ranges lose their source", range_move_calmly, .plan = range_plan_loss},
    {"ranges move under faults", range_move_with_faults, .plan = range_plan_world},
};

const char *store_scene_name(uint32_t scene)
{
    return scene < sizeof scenes / sizeof *scenes ? scenes[scene].name : NULL;
}

void store_scene_run(uint32_t scene, uint64_t seed, uint32_t bugs, bool verbose,
                     struct store_sim_result *result)
{
    struct world *world = world_create(seed, verbose, result);
    world->n_nodes = 3;
    world->bootstrap = false;
    world->no_transfers = true;
    world->settings.log_pending_bytes_max = scenes[scene].log_pending_bytes_max;
    world->bugs = bugs;
    if (scenes[scene].resumes) {
        world->is_idle = scenes[scene].idle_groups != 0;
        world->n_groups = world->is_idle ? scenes[scene].idle_groups : 1;
    }
    if (scenes[scene].plan)
        scenes[scene].plan(world);
    world_start(world);
    if (scenes[scene].resumes) { /* With a short log, a follower soon needs a snapshot. */
        world->settings.log_segment_bytes = 256 << 10;
        world->settings.log_bytes_max = 512 << 10;
        world->settings.log_retain_bytes = 8 << 10;
    }
    sim_net_delay(world->sim, 50 * SIM_US, 300 * SIM_US);
    sim_run_for(world->sim, 2 * SIM_SECOND);
    scenes[scene].run(world);
    if (result->ok)
        world_settle(world);
    world_destroy(world);
}
