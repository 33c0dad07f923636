/* store_scrub.c: every table file is read once a week, whether anybody needs its rows or not, so
 * that a bad sector is found while other nodes still have whole copies.
 *
 * A week has WEEK_MINUTES minutes, and each file one of them, drawn from its uid. So nothing has to
 * be remembered over restarts, the work is spread, and copies of the same rows are not read at the
 * same time. What is found damaged is counted by its reader, and mended from there on like any
 * other damage (group_repair.c).
 */
#include <stdlib.h>

#include "base/hash.h"
#include "base/mem.h"
#include "storage/tablet/group_int.h"

enum { WEEK_MINUTES = 7 * 24 * 60, LOOK_NS = 1000000000 };

bool store_scrub_is_due(uint64_t uid, uint64_t after, uint64_t upto)
{
    uint64_t slot = hash_u64(uid, 0) % WEEK_MINUTES;
    /* The last time its minute came, at or before upto. */
    uint64_t last = upto - (upto + WEEK_MINUTES - slot) % WEEK_MINUTES;
    return last > after && last <= upto;
}

struct scrubbing {
    struct group *group;
    struct lsm_snapshot **tablets;
    size_t n_tablets;
};

/* On the group's core; no wait. */
static void pin_tablets(struct task *task, void *arg)
{
    struct scrubbing *s = arg;
    s->tablets = mem_alloc((s->group->n_tablets + 1) * sizeof(struct lsm_snapshot *));
    for (size_t i = 0; i < s->group->n_tablets; i++)
        s->tablets[s->n_tablets++] = lsm_snapshot_take(s->group->tablets[i]->lsm);
}

/* The files of the minutes (after, upto]. */
struct minutes {
    struct store *store;
    uint64_t after, upto;
};

static void read_tablet(struct task *task, struct lsm_snapshot *tablet, void *arg)
{
    const struct minutes *due = arg;
    struct store *store = due->store;
    size_t n;
    const struct manifest_file *files = lsm_snapshot_files(tablet, &n);
    for (size_t i = 0; i < n && !atomic_load(&store->stopping); i++) {
        struct err err; /* whoever mends it tells */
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
        struct scrubbing s = {.group = route->group};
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
    while (!task_sleep(task, LOOK_NS, &err)) {
        uint64_t now = env_wall_us(store->env) / 60000000;
        struct minutes due = {store, now - done > WEEK_MINUTES ? now - WEEK_MINUTES : done, now};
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
