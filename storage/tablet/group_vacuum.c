/* group_vacuum.c: counts the rows of a tablet, and waits for its purge. */
#include "storage/tablet/group_vacuum.h"

#include "storage/lsm/lsm_count.h"
#include "storage/lsm/lsm_purge.h"
#include "storage/tablet/group_int.h"

/* The limits count from the start of the command, so they cover all tablets of a table together. */
enum { CATCH_UP_MS = 1000, COUNT_MS = 3000, HORIZON_MS = 15000, POLL_MS = 2 };
#define MS_NS UINT64_C(1000000)

/* Returns the monotonic time that is `ms` milliseconds after the timestamp `began`. */
static mono_ns deadline_after(struct group *group, hlc_time began, uint64_t ms)
{
    uint64_t now_us = hlc_micros(hlc_now(&group->store->hlc));
    uint64_t end_us = hlc_micros(began) + ms * 1000;
    return env_mono_ns(group->store->env) + (end_us > now_us ? (end_us - now_us) * 1000 : 0);
}

/* The result is valid until the fiber waits. */
static struct lsm *find_lsm(struct group *group, struct tablet_id id)
{
    return group->stopped || group->snapshot.is_installing
               ? NULL
               : group_tablet(group, id.storage, id.shard);
}

/* Returns whether only old snapshots and holds still keep the rows that were dead at `ts`. */
static bool has_collected(const struct group *group, uint64_t storage, hlc_time ts)
{
    /* The hold of a job hides the group's gaps from a table, and waiting does not change that. */
    struct time_ranges gaps, group_gaps;
    group_storage_gaps(group, 0, &group_gaps);
    group_storage_gaps(group, storage, &gaps);
    return group->gc_threshold >= ts || time_ranges_end(&group_gaps) > ts ||
           time_ranges_end(&gaps) > ts;
}

/* Waits until the group has applied `index` and has collected up to `horizon`, or gives up. */
static int wait_for_group(struct task *task, struct group *group, uint64_t storage, uint64_t index,
                          hlc_time horizon, mono_ns until, struct err *err)
{
    while ((group->applied.complete < index || !has_collected(group, storage, horizon)) &&
           !group->stopped && env_mono_ns(task->env) < until)
        if (task_sleep(task, POLL_MS * MS_NS, err))
            return err->code;
    return 0;
}

static int purge(struct task *task, struct group *group, struct tablet_id id,
                 bool rewrites_all_files, struct err *err)
{
    struct lsm *lsm = find_lsm(group, id);
    if (lsm)
        lsm_purge_start(lsm, rewrites_all_files);
    for (; lsm && lsm_purge_state(lsm) == LSM_PURGE_RUNNING; lsm = find_lsm(group, id))
        if (task_sleep(task, POLL_MS * MS_NS, err))
            return err->code;
    if (lsm && lsm_purge_state(lsm) == LSM_PURGE_NO_SPACE)
        return err_set(err, ERR_DISK_FULL, "node %u has too little disk space to rewrite a tablet",
                       group->store->node);
    return 0;
}

int group_vacuum_tablet(struct task *task, struct group *group, struct tablet_id id, uint64_t index,
                        hlc_time began, enum kv_maintenance work, struct err *err)
{
    if (wait_for_group(task, group, id.storage, index, 0, deadline_after(group, began, CATCH_UP_MS),
                       err))
        return err->code;
    struct lsm *lsm = find_lsm(group, id);
    uint64_t live_rows, dead_rows;
    if (lsm)
        lsm_count_rows(task, lsm, deadline_after(group, began, COUNT_MS), &live_rows, &dead_rows);
    if (work == KV_MAINTAIN_COUNT || !(lsm = find_lsm(group, id)))
        return 0;
    hlc_time horizon = lsm_purge_horizon(lsm);
    if (!horizon && work == KV_MAINTAIN_PURGE) {
        lsm_purge_start_flush(lsm);
        return 0;
    }
    /* Recent versions are kept for a few seconds even without a reader. */
    if (horizon <= began && wait_for_group(task, group, id.storage, 0, horizon,
                                           deadline_after(group, began, HORIZON_MS), err))
        return err->code;
    return purge(task, group, id, work == KV_MAINTAIN_REWRITE, err);
}
