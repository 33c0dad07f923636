/* store_resume.c: scenes in which a Raft snapshot transfer is interrupted (see store_sim.h).
 *
 * A follower of an idle group loses its disk, and is sent a snapshot slowly. Once it has kept some
 * of the files, the scene interrupts the transfer and checks what is sent afterwards.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "storage/lsm/lsm_kept.h"
#include "storage/tablet/group_int.h"
#include "storage/tablet/snapshot_inbox.h"
#include "tests/sim/store_sim_int.h"

enum { RATE = 2000, FILES_KEPT = 3, PATH_BYTES = 200, WAIT_SECONDS = 30, EXPIRY_SECONDS = 700 };

struct transfer {
    struct world *world;
    uint32_t leader, receiver, other;
    uint64_t snapshots; /* The number of installed snapshots before the transfer. */
    char kept_path[PATH_BYTES];
};

/* Returns the number of the receiver's kept files, and stores the path of one in t->kept_path. */
static uint32_t count_kept(struct transfer *t)
{
    size_t count;
    uint32_t n = 0;
    char **paths = sim_disk_paths(t->world->sim, t->receiver, &count);
    for (size_t i = 0; i < count; i++) {
        if (strstr(paths[i], LSM_KEPT_SUFFIX) && !n++)
            snprintf(t->kept_path, sizeof t->kept_path, "%s", paths[i]);
        free(paths[i]);
    }
    free(paths);
    return n;
}

static uint64_t counted(const struct transfer *t, uint32_t node, enum snapshot_counter counter)
{
    return snapshot_counted(t->world->nodes[node].store, counter);
}

static void set_rate(const struct transfer *t, uint64_t rate)
{
    store_set_copy_rate(t->world->nodes[t->leader].store, rate);
}

static bool begin_transfer(struct world *world, struct transfer *t)
{
    *t = (struct transfer){.world = world};
    while (t->leader < 2 && !group_is_leader(store_group(world->nodes[t->leader].store, 1)))
        t->leader++;
    t->receiver = (t->leader + 1) % 3;
    t->other = (t->leader + 2) % 3;
    sim_node_crash(world->sim, t->receiver);
    world->nodes[t->receiver].store = NULL;
    /* The leader shortens its log beyond what the receiver has. */
    const struct group *group = store_group(world->nodes[t->leader].store, 1);
    raft_index needed = group->applied.index + 1;
    for (int i = 0; i < WAIT_SECONDS && group->checkpoint.log_cut <= needed; i++)
        sim_run_for(world->sim, SIM_SECOND);
    world->is_idle = true;
    sim_run_for(world->sim, 2 * SIM_SECOND);
    set_rate(t, RATE);
    t->snapshots = world->result->snapshots;
    world_boot(world, t->receiver);
    for (int i = 0; i < 100 * WAIT_SECONDS && count_kept(t) < FILES_KEPT; i++)
        sim_run_for(world->sim, 20 * SIM_MS);
    if (count_kept(t) < FILES_KEPT || world->result->snapshots != t->snapshots)
        world_violate(world, "no transfer was caught halfway: the scene shows nothing");
    return world->result->ok;
}

static bool is_installed(struct sim *sim, void *arg)
{
    const struct transfer *t = arg;
    return t->world->result->snapshots > t->snapshots;
}

static bool end_transfer(struct transfer *t)
{
    set_rate(t, 0);
    if (!sim_run_until(t->world->sim, is_installed, t, WAIT_SECONDS * SIM_SECOND))
        world_violate(t->world, "the snapshot was not installed");
    sim_run_for(t->world->sim, SIM_SECOND);
    if (count_kept(t))
        world_violate(t->world, "%s was left behind", t->kept_path);
    return t->world->result->ok;
}

static void expect_reuse(struct transfer *t)
{
    if (end_transfer(t) && !counted(t, t->receiver, SNAPSHOT_REUSED))
        world_violate(t->world, "the transfer started from zero");
}

void resume_after_reset(struct world *world)
{
    struct transfer t;
    if (!begin_transfer(world, &t))
        return;
    sim_net_reset(world->sim, t.leader, t.receiver);
    expect_reuse(&t);
}

static void crash_receiver(const struct transfer *t)
{
    sim_node_crash(t->world->sim, t->receiver);
    t->world->nodes[t->receiver].store = NULL;
}

void resume_after_restart(struct world *world)
{
    struct transfer t;
    if (!begin_transfer(world, &t))
        return;
    crash_receiver(&t);
    world_boot(world, t.receiver);
    expect_reuse(&t);
}

void resume_with_corrupt_file(struct world *world)
{
    struct transfer t;
    if (!begin_transfer(world, &t))
        return;
    crash_receiver(&t);
    if (!count_kept(&t) || !sim_disk_flip(world->sim, t.receiver, t.kept_path, 80, 1))
        world_violate(world, "no kept file was corrupted: the scene shows nothing");
    world_boot(world, t.receiver);
    expect_reuse(&t);
}

struct handover {
    struct core_msg msg;
    struct group *group;
    uint32_t to_node;
};

static void run_handover(struct task *task, void *arg)
{
    struct handover *h = arg;
    (void)group_hand_over(task, h->group, h->to_node, 0, true);
    free(h);
}

static void start_handover(struct core *core, struct core_msg *msg)
{
    task_spawn(core, TASK_TXN, "handover", run_handover, container_of(msg, struct handover, msg));
}

void resume_under_new_leader(struct world *world)
{
    struct transfer t;
    if (!begin_transfer(world, &t))
        return;
    struct store *store = world->nodes[t.leader].store;
    struct handover *h = mem_alloc(sizeof *h);
    uint64_t sent = counted(&t, t.other, SNAPSHOT_SENT);
    *h = (struct handover){.group = store_group(store, 1), .to_node = t.other + 1};
    core_post(store_group_core(store, 1), &h->msg, start_handover);
    sim_run_for(world->sim, 300 * SIM_MS);
    if (!group_is_leader(store_group(world->nodes[t.other].store, 1)) ||
        is_installed(world->sim, &t))
        world_violate(world, "the leader did not change in time: the scene shows nothing");
    if (end_transfer(&t) && counted(&t, t.other, SNAPSHOT_SENT) != sent)
        world_violate(world, "the new leader sent files although its predecessor went on");
}

void resume_never(struct world *world)
{
    struct transfer t;
    if (!begin_transfer(world, &t))
        return;
    sim_net_partition(world->sim, UINT64_C(1) << t.receiver);
    set_rate(&t, 0);
    sim_run_for(world->sim, 5 * SIM_SECOND);
    if (!count_kept(&t))
        world_violate(world, "the kept files were deleted at once");
    sim_clock_jump(world->sim, t.receiver, EXPIRY_SECONDS * SIM_SECOND);
    sim_run_for(world->sim, 3 * SIM_SECOND);
    if (count_kept(&t))
        world_violate(world, "%s did not expire", t.kept_path);
    crash_receiver(&t);
    world_boot(world, t.receiver);
}
