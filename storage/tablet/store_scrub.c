/* store_scrub.c: the scrubber reads every table file once a week, even if no query needs it, so
 * that a bad sector is found while other nodes still have healthy replicas.
 *
 * Each file is assigned to one minute of the week by a hash of its uid. No state has to survive a
 * restart, the work is distributed evenly, and replicas of the same rows are not read at the same
 * time. The file's reader records any corruption, which is then repaired like corruption found by a
 * query (group_repair.c).
 */
#include <stdlib.h>

#include "base/hash.h"
#include "base/mem.h"
#include "base/runtime/periodic.h"
#include "storage/tablet/group_int.h"

enum { WEEK_MINUTES = 7 * 24 * 60, POLL_INTERVAL_NS = 1000000000 };

bool store_scrub_is_due(uint64_t uid, uint64_t after, uint64_t upto)
{
    uint64_t slot = hash_u64(uid, 0) % WEEK_MINUTES;
    /* The most recent minute, at or before `upto`, at which the file was due. */
    uint64_t last = upto - (upto + WEEK_MINUTES - slot) % WEEK_MINUTES;
    return last > after && last <= upto;
}

struct pinned_tablets {
    struct group *group;
    struct lsm_snapshot **tablets;
    size_t n_tablets;
};

/* Takes an LSM snapshot of every tablet of the group that has files. Runs on the group's core and
 * does not yield. */
static void pin_tablets(struct task *task, void *arg)
{
    struct pinned_tablets *s = arg;
    s->tablets = mem_alloc((s->group->tablets.count + 1) * sizeof(struct lsm_snapshot *));
    for (size_t i = 0; i < s->group->tablets.count; i++)
        if (lsm_file_bytes(s->group->tablets.items[i]->lsm))
            s->tablets[s->n_tablets++] = lsm_snapshot_take(s->group->tablets.items[i]->lsm);
}

/* A scrub pass over the files that are due in the minutes (after, upto]. */
struct scrub_pass {
    struct store *store;
    uint64_t after, upto;
};

static void read_tablet(struct task *task, struct lsm_snapshot *tablet, void *arg)
{
    const struct scrub_pass *due = arg;
    struct store *store = due->store;
    size_t n;
    const struct manifest_file *files = lsm_snapshot_files(tablet, &n);
    for (size_t i = 0; i < n && !atomic_load(&store->stopping); i++) {
        /* A verification error is only counted here. The repair of the corrupt file reports it. */
        struct err err;
        if (!store_scrub_is_due(files[i].uid, due->after, due->upto))
            continue;
        if (lsm_file_verify(task, tablet, files[i].number, &err))
            atomic_fetch_add(&store->scrub.damaged, 1);
        atomic_fetch_add(&store->scrub.files, 1);
        atomic_fetch_add(&store->scrub.bytes, files[i].size_bytes);
    }
}

void store_visit_tablets(struct task *task, struct store *store,
                         void (*visit)(struct task *task, struct lsm_snapshot *tablet, void *arg),
                         void *arg)
{
    for (uint32_t i = 0; i < store->n_routes && !atomic_load(&store->stopping); i++) {
        const struct store_route_entry *route = &store->routes[i];
        struct pinned_tablets s = {.group = route->group};
        if (!route->group)
            continue;
        core_call(task, store->runtime->cores[route->core], TASK_BACKGROUND, pin_tablets, &s);
        for (size_t k = 0; k < s.n_tablets; k++) {
            visit(task, s.tablets[k], arg);
            lsm_snapshot_release(s.tablets[k]);
        }
        free(s.tablets);
    }
}

void store_scrub_run(struct task *task, void *arg)
{
    struct store *store = arg;
    struct err err;
    uint64_t done = env_wall_us(store->env) / 60000000;
    while (!periodic_sleep(task, POLL_INTERVAL_NS, &err)) {
        uint64_t now = env_wall_us(store->env) / 60000000;
        struct scrub_pass due = {store, now - done > WEEK_MINUTES ? now - WEEK_MINUTES : done, now};
        if (now > done)
            store_visit_tablets(task, store, read_tablet, &due);
        done = now;
    }
}

void store_scrub_get(const struct store *store, struct store_scrub *out)
{
    *out = (struct store_scrub){.files = atomic_load(&store->scrub.files),
                                .bytes = atomic_load(&store->scrub.bytes),
                                .damaged = atomic_load(&store->scrub.damaged)};
}
