/* store_refill.c: scenes that count the bytes with which a node is refilled (see store_sim.h).
 *
 * The clients are idle, and the scene writes itself. Each new tablet adds one file to a group.
 * Ballast makes the log longer and changes no file.
 */
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/config/optimization.h"
#include "storage/lsm/manifest_int.h"
#include "storage/lsm/manifest_pin.h"
#include "storage/tablet/group_int.h"
#include "storage/tablet/snapshot_inbox.h"
#include "tests/sim/store_sim_int.h"
#include "tests/support/group_propose.h"

enum { SENDER, OTHER, RECEIVER, NODES };
enum { TABLETS = 20, FILE_SECONDS = 2, WAIT_SECONDS = 200, PATH_BYTES = 200 };
enum { BALLAST_BYTES = 50000, BALLAST_MS = 200, LONG_LOG = 100, SPARE_BYTES = 2 << 20 };

/* ---- Actions on a group's core ---- */

struct action;
typedef int action_fn(struct task *task, struct action *action, struct err *err);

struct action {
    struct core_msg msg;
    struct world *world;
    struct group *group;
    action_fn *run;
    uint32_t argument;
    bool is_done;
};

static struct group *group_at(const struct world *world, uint32_t node, uint32_t id)
{
    return store_group(world->nodes[node].store, id);
}

static void run_action(struct task *task, void *arg)
{
    struct action *action = arg;
    struct err err;
    if (action->run(task, action, &err))
        world_violate(action->world, "%s", err.message);
    action->is_done = true;
}

static void start_action(struct core *core, struct core_msg *msg)
{
    task_spawn(core, TASK_TXN, "action", run_action, container_of(msg, struct action, msg));
}

static bool is_done(struct sim *sim, void *arg)
{
    return ((const struct action *)arg)->is_done;
}

static void act(struct world *world, struct group *group, action_fn *run, uint32_t argument)
{
    struct action action = {.world = world, .group = group, .run = run, .argument = argument};
    core_post(group->sc->core, &action.msg, start_action);
    bool has_ended = sim_run_until(world->sim, is_done, &action, WAIT_SECONDS * SIM_SECOND);
    assert(has_ended);
}

static int propose(struct task *task, struct action *action, struct buf *take_command,
                   struct err *err)
{
    enum group_propose_result result;
    enum group_outcome outcome = GROUP_LOST;
    int rc = group_propose(task, action->group, take_command->data, take_command->len, 0, &result,
                           &outcome, NULL, err);
    buf_done(take_command);
    if (!rc && outcome != GROUP_APPLIED)
        return err_set(err, ERR_INTERNAL_ERROR, "a write failed with result %d", (int)result);
    return rc;
}

static int checkpoint(struct task *task, struct action *action, struct err *err)
{
    return group_checkpoint(task, action->group, NULL, err);
}

static int add_tablets(struct task *task, struct action *action, struct err *err)
{
    for (uint32_t i = 0; i < action->argument; i++) {
        struct buf command = {0};
        uint64_t number = world_issue(action->world, action->group->id);
        machine_put_create(&command, number, 2 * MACHINE_STORAGE + number);
        if (propose(task, action, &command, err))
            return err->code;
    }
    return checkpoint(task, action, err);
}

static int add_ballast(struct task *task, struct action *action, struct err *err)
{
    for (uint32_t i = 0; i < action->argument; i++) {
        struct buf command = {0};
        machine_put_ballast(&command, world_issue(action->world, action->group->id), BALLAST_BYTES);
        if (propose(task, action, &command, err) || task_sleep(task, BALLAST_MS * SIM_MS, err))
            return err->code;
    }
    return checkpoint(task, action, err);
}

static int compact(struct task *task, struct action *action, struct err *err)
{
    for (size_t i = 0; i < action->group->tablets.count; i++)
        if (lsm_compact(task, action->group->tablets.items[i]->lsm, err))
            return err->code;
    return 0;
}

static int verify_files(struct task *task, struct action *action, struct err *err)
{
    int rc = 0;
    for (size_t i = 0; i < action->group->tablets.count && !rc; i++) {
        struct lsm_snapshot *snapshot = lsm_snapshot_take(action->group->tablets.items[i]->lsm);
        size_t count;
        const struct manifest_file *files = lsm_snapshot_files(snapshot, &count);
        for (size_t k = 0; k < count && !rc; k++)
            rc = lsm_file_verify(task, snapshot, files[k].number, err);
        lsm_snapshot_release(snapshot);
    }
    return rc;
}

static int hand_over(struct task *task, struct action *action, struct err *err)
{
    (void)group_hand_over(task, action->group, action->argument + 1, 0, true);
    return task_sleep(task, 100 * SIM_MS, err);
}

static int request_snapshot(struct task *task, struct action *action, struct err *err)
{
    struct raft_snapshot_request request = {
        .to = store_replica_id(action->group->store, RECEIVER + 1), .to_node = RECEIVER + 1};
    group_snapshot_send(action->group, &request);
    return 0;
}

/* ---- The steps of a scene ---- */

struct refill {
    struct world *world;
    struct group *group; /* The sender's replica of the first group. */
    uint64_t file_bytes; /* All files have about this size. */
    uint64_t due_bytes;  /* The size of the files that the receiver lacks. */
    uint64_t sent_before, installed_before;
};

static void expect(const struct refill *r, bool is_true, const char *otherwise)
{
    if (!is_true)
        world_violate(r->world, "%s", otherwise);
}

static void move_leadership(struct world *world, uint32_t id, uint32_t to)
{
    for (uint32_t node = 0; node < NODES; node++)
        if (node != to && group_is_leader(group_at(world, node, id)))
            act(world, group_at(world, node, id), hand_over, to);
    if (!group_is_leader(group_at(world, to, id)))
        world_violate(world, "the leadership did not move");
}

static void crash(struct world *world, uint32_t node)
{
    sim_node_crash(world->sim, node);
    world->nodes[node].store = NULL;
    sim_run_for(world->sim, 2 * SIM_SECOND);
}

static uint64_t count_sent(const struct refill *r)
{
    return snapshot_counted(r->world->nodes[SENDER].store, SNAPSHOT_SENT) +
           snapshot_counted(r->world->nodes[OTHER].store, SNAPSHOT_SENT) - r->sent_before;
}

static uint64_t count_installed(const struct refill *r)
{
    return r->world->result->snapshots - r->installed_before;
}

/* Stops the receiver, and adds tablets to every group that it can only get from a snapshot. */
static struct refill fall_behind(struct world *world)
{
    struct err err;
    if (optimization_configure("large_snapshot_bytes=eager,incoming_snapshots=eager", &err))
        world_violate(world, "%s", err.message);
    for (uint32_t id = 1; id <= world->n_groups; id++) {
        move_leadership(world, id, SENDER);
        act(world, group_at(world, SENDER, id), add_ballast, 1);
    }
    crash(world, RECEIVER);

    struct refill r = {.world = world, .group = group_at(world, SENDER, 1)};
    for (uint32_t id = 1; id <= world->n_groups; id++) {
        struct group *group = group_at(world, SENDER, id);
        uint64_t bytes_before = group->tablets.lsms.file_bytes;
        act(world, group, add_tablets, TABLETS);
        act(world, group, add_ballast, 2 * GROUP_RETAIN_MARKS);
        r.due_bytes += group->tablets.lsms.file_bytes - bytes_before;
    }

    r.file_bytes = r.due_bytes / TABLETS / world->n_groups;
    r.sent_before = count_sent(&r);
    r.installed_before = count_installed(&r);
    return r;
}

static bool has_sent_some(struct sim *sim, void *arg)
{
    const struct refill *r = arg;
    return count_sent(r) >= 4 * r->file_bytes;
}

/* Starts the receiver, and returns while its slow transfer runs. */
static void come_back(struct refill *r)
{
    store_set_copy_rate(r->group->store, r->file_bytes / FILE_SECONDS);
    world_boot(r->world, RECEIVER);
    expect(r, sim_run_until(r->world->sim, has_sent_some, r, WAIT_SECONDS * SIM_SECOND),
           "no snapshot was sent");
}

static struct refill begin_refill(struct world *world)
{
    struct refill r = fall_behind(world);
    come_back(&r);
    return r;
}

static uint32_t count_table_files(const struct refill *r)
{
    size_t count;
    uint32_t found = 0;
    char **paths = sim_disk_paths(r->world->sim, RECEIVER, &count);
    for (size_t i = 0; i < count; i++) {
        found += strstr(paths[i], "/sst/") != NULL;
        free(paths[i]);
    }
    free((void *)paths);
    return found;
}

static bool has_caught_up(struct sim *sim, void *arg)
{
    const struct world *world = arg;
    if (!world->nodes[RECEIVER].store)
        return false;
    for (uint32_t id = 1; id <= world->n_groups; id++)
        if (group_applied(group_at(world, RECEIVER, id)) <
            group_applied(group_at(world, SENDER, id)))
            return false;
    return true;
}

/* Lets the receiver catch up. At most `repeated_files` may have been sent a second time. */
static void end_refill(const struct refill *r, uint64_t snapshots, uint32_t repeated_files)
{
    struct world *world = r->world;
    store_set_copy_rate(r->group->store, 0);
    expect(r, sim_run_until(world->sim, has_caught_up, world, WAIT_SECONDS * SIM_SECOND),
           "the receiver did not catch up");
    sim_run_for(world->sim, SIM_SECOND);

    uint64_t bytes_max = r->due_bytes + repeated_files * r->file_bytes + r->file_bytes / 2;
    if (count_sent(r) > bytes_max || count_installed(r) != snapshots)
        world_violate(world, "%llu bytes were sent for %llu, and %llu snapshots were installed",
                      (unsigned long long)count_sent(r), (unsigned long long)r->due_bytes,
                      (unsigned long long)count_installed(r));

    /* The files must outlast the process, and none may be left over. */
    size_t tablet_count = 0;
    for (uint32_t id = 1; id <= world->n_groups; id++)
        tablet_count += group_at(world, SENDER, id)->tablets.count;
    expect(r, count_table_files(r) == tablet_count, "the receiver has lost or leaked a file");
    crash(world, RECEIVER);
    world_boot(world, RECEIVER);
    sim_run_for(world->sim, 2 * SIM_SECOND);
    act(world, group_at(world, RECEIVER, 1), verify_files, 0);
}

/* ---- The log after the snapshot ---- */

static bool is_catching_up(struct sim *sim, void *arg)
{
    const struct refill *r = arg;
    const struct group *group = group_at(r->world, RECEIVER, 1);
    return count_installed(r) && group->applied.complete > group->checkpoint.index;
}

/* The node `leader` takes checkpoints while the receiver slowly works through a long log. */
static void catch_up_slowly(struct world *world, uint32_t leader)
{
    struct refill r = begin_refill(world);
    store_set_copy_rate(r.group->store, r.file_bytes / FILE_SECONDS / 3);
    act(world, r.group, add_ballast, 3 * LONG_LOG);
    store_set_copy_rate(r.group->store, 0);
    expect(&r, sim_run_until(world->sim, is_catching_up, &r, WAIT_SECONDS * SIM_SECOND),
           "the snapshot was not installed");

    sim_disk_stall(world->sim, RECEIVER, SIM_SECOND);
    move_leadership(world, 1, leader);
    for (int i = 0; i < 3; i++)
        act(world, group_at(world, leader, 1), add_ballast, 1);
    end_refill(&r, 1, 0);

    struct group *group = group_at(world, leader, 1);
    act(world, group, add_ballast, 1);
    expect(&r, group->checkpoint.log_cut == group->checkpoint.index, "the log is still kept");
}

void refill_behind_checkpoints(struct world *world)
{
    catch_up_slowly(world, SENDER);
}

void refill_under_new_leader(struct world *world)
{
    catch_up_slowly(world, OTHER);
}

static int limit_free_space(struct task *task, struct action *action, struct err *err)
{
    uint64_t free_bytes;
    uint64_t total_bytes;
    if (fs_free_space(task, action->group->store->dir->path, &free_bytes, &total_bytes, err))
        return err->code;
    struct sim_disk_faults small = {.capacity_bytes = total_bytes - free_bytes + action->argument};
    sim_disk_set(action->world->sim, SENDER, &small);
    return 0;
}

static int expect_free_space(struct task *task, struct action *action, struct err *err)
{
    uint64_t free_bytes;
    uint64_t total_bytes;
    if (fs_free_space(task, action->group->store->dir->path, &free_bytes, &total_bytes, err))
        return err->code;
    if (free_bytes < action->argument)
        return err_set(err, ERR_INTERNAL_ERROR, "the sender's disk is nearly full");
    return 0;
}

/* Writes more than the sender's disk can hold. No write may fail. */
static void overflow_log(const struct refill *r)
{
    raft_index snapshot = r->group->checkpoint.index;
    act(r->world, r->group, limit_free_space, SPARE_BYTES);
    for (int i = 0; i < LONG_LOG / 10; i++) {
        act(r->world, r->group, add_ballast, 10);
        act(r->world, r->group, expect_free_space, SPARE_BYTES / 8);
    }
    expect(r, r->group->checkpoint.log_cut > snapshot && !count_installed(r),
           "the log was not given up during the transfer");
}

void refill_without_log(struct world *world)
{
    struct refill r = begin_refill(world);
    overflow_log(&r);
    end_refill(&r, 2, 0);
}

/* ---- Transfers that go on ---- */

static void expect_no_resumption(const struct refill *r, uint64_t reused_bytes)
{
    store_set_copy_rate(r->group->store, 0);
    sim_run_for(r->world->sim, 2 * SIM_SECOND);
    expect(r, snapshot_counted(r->world->nodes[RECEIVER].store, SNAPSHOT_REUSED) == reused_bytes,
           "the transfer was broken off");
}

void refill_after_reelection(struct world *world)
{
    struct refill r = begin_refill(world);
    overflow_log(&r);
    move_leadership(world, 1, OTHER);
    sim_run_for(world->sim, 2 * SIM_SECOND);
    move_leadership(world, 1, SENDER);
    sim_run_for(world->sim, 2 * SIM_SECOND);
    expect_no_resumption(&r, r.due_bytes);
    end_refill(&r, 2, 0);
}

void refill_with_second_request(struct world *world)
{
    struct refill r = begin_refill(world);
    act(world, r.group, request_snapshot, 0);
    sim_run_for(world->sim, 10 * SIM_SECOND);
    expect_no_resumption(&r, 0);
    end_refill(&r, 1, 0);
}

void refill_after_compaction(struct world *world)
{
    struct refill r = begin_refill(world);
    sim_run_for(world->sim, 10 * SIM_SECOND);
    crash(world, RECEIVER);
    act(world, r.group, compact, 0);
    act(world, r.group, add_ballast, LONG_LOG);
    world_boot(world, RECEIVER);
    end_refill(&r, 1, 2); /* One file was in transit, and the name of another was not durable. */
}

void refill_beside_full_disk(struct world *world)
{
    struct refill r = begin_refill(world);
    r.group->store->config.log_bytes_max = r.file_bytes; /* Smaller amounts are ignored. */
    act(world, r.group, compact, 0);
    act(world, r.group, limit_free_space, (uint32_t)r.due_bytes / 2);
    sim_run_for(world->sim, 5 * SIM_SECOND);
    act(world, r.group, expect_free_space, (uint32_t)r.due_bytes);
    sim_disk_set(world->sim, SENDER, &(struct sim_disk_faults){0});
    end_refill(&r, 1, 6);
}

/* ---- Installed files ---- */

static void fill_once(struct world *world)
{
    struct refill r = begin_refill(world);
    end_refill(&r, 1, 0);
}

void refill_beside_compaction(struct world *world)
{
    fill_once(world);
    struct refill r = begin_refill(world);
    act(world, group_at(world, RECEIVER, 1), compact, 0);
    end_refill(&r, 1, 0);
}

void refill_after_broken_reuse(struct world *world)
{
    fill_once(world);
    struct refill r = begin_refill(world);
    sim_net_reset(world->sim, SENDER, RECEIVER);
    end_refill(&r, 1, 1);
}

void refill_with_corrupt_file(struct world *world)
{
    enum { CORRUPT_FILES = TABLETS - 2 };
    fill_once(world);
    char paths[CORRUPT_FILES][PATH_BYTES];
    struct manifest *manifest = lsm_node_manifest(world->nodes[RECEIVER].store->lsm);
    struct manifest_pin *pins; /* The crash releases them. */
    size_t count = manifest_pin_group(manifest, 1, &pins);
    assert(count > CORRUPT_FILES);
    uint64_t corrupt_bytes = 0;
    for (size_t i = 0; i < CORRUPT_FILES; i++) {
        manifest_file_path(manifest, pins[i].number, paths[i], sizeof paths[i]);
        corrupt_bytes += pins[i].size_bytes;
    }
    free(pins);

    struct refill r = fall_behind(world);
    for (size_t i = 0; i < CORRUPT_FILES; i++)
        expect(&r, sim_disk_flip(world->sim, RECEIVER, paths[i], 80, 1), "no file was corrupted");
    r.due_bytes += corrupt_bytes;
    come_back(&r);
    expect(&r, atomic_load(&world->nodes[RECEIVER].store->copies.incoming_bytes) >= r.due_bytes,
           "no room was made for the copies of the corrupt files");
    end_refill(&r, 1, 0);
}

/* ---- Turns ---- */

/* Returns the number of groups for which the sender keeps its log because of a transfer. */
static uint32_t count_transfers(const struct world *world)
{
    uint32_t count = 0;
    for (uint32_t id = 1; id <= world->n_groups; id++)
        for (uint32_t i = 0; i < RAFT_MEMBERS_MAX; i++)
            count += group_at(world, SENDER, id)->retention.refills[i].is_sending;
    return count;
}

void refill_in_turns(struct world *world)
{
    /* The system group does not wait, so it has the only turn. */
    struct refill r = begin_refill(world);
    struct group *waiting = group_at(world, SENDER, 2);
    act(world, waiting, add_ballast, 1);
    expect(&r, waiting->checkpoint.log_cut == waiting->checkpoint.index,
           "the log is kept for a snapshot that waits");

    for (int i = 0; i < WAIT_SECONDS && count_installed(&r) < world->n_groups - 1; i++) {
        expect(&r, count_transfers(world) <= 1, "two groups were sent at once");
        sim_run_for(world->sim, SIM_SECOND);
    }
    end_refill(&r, world->n_groups, 0);
}

void refill_for_quorum(struct world *world)
{
    struct refill r = begin_refill(world);
    crash(world, OTHER);
    expect(&r, count_transfers(world) == world->n_groups, "a group without a quorum waits");
    world_boot(world, OTHER);
    end_refill(&r, world->n_groups, 0);
}
