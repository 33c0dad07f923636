/* group_tablets.c: the tablets a group carries. See group_int.h.
 *
 * The map is a sorted array: tablets come and go with DDL, and are looked up for every row; the
 * last one found is remembered because rows come in runs of one tablet.
 *
 * Dropping. The lsm is told at once and puts nothing more into the manifest; the manifest is told
 * to forget the tablet by a commit that is queued before any other fiber can run a flush, so a
 * tablet of the same name that a later command creates (a transaction that rolls back what it
 * loaded and loads again) starts empty there too. The drop may so be durable ahead of the
 * checkpoint: replay then writes into a tablet that is not there, which does nothing, and repeats
 * the drop. When a later tablet of that name has been flushed, replay meets it too early; its
 * flushed index is above the drop's, which tells it from the one that was dropped.
 */
#include <assert.h>
#include <stdlib.h>

#include "base/mem.h"
#include "base/mem_budget.h"
#include "storage/lsm/lsm_trim.h"
#include "storage/lsm/transfer/lsm_ingest.h"
#include "storage/tablet/group_activity.h"
#include "storage/tablet/group_int.h"
#include "storage/tablet/group_retired.h"

enum { WRITE_UNITS = 12 }; /* of task_tick: about a microsecond */
enum { FULL_WAIT_MS = 500 };

/* Index of the first tablet >= id. */
static size_t place_of(const struct group *group, struct tablet_id id)
{
    size_t lo = 0, hi = group->tablets.count;
    while (lo < hi) {
        size_t mid = (lo + hi) / 2;
        if (tablet_id_compare(group->tablets.items[mid]->id, id) < 0)
            lo = mid + 1;
        else
            hi = mid;
    }
    return lo;
}

struct group_tablet *group_tablet_find(const struct group *group, struct tablet_id id)
{
    struct group_tablet *last = group->tablets.last_found;
    if (last && last->id.storage == id.storage && last->id.shard == id.shard)
        return last;
    size_t at = place_of(group, id);
    if (at == group->tablets.count || tablet_id_compare(group->tablets.items[at]->id, id) != 0)
        return NULL;
    /* A cache: not part of what const promises. */
    ((struct group *)(uintptr_t)group)->tablets.last_found = group->tablets.items[at];
    return group->tablets.items[at];
}

hlc_time group_storage_gc_threshold(const struct group *group, uint64_t storage)
{
    const struct group_machine_ops *machine = group->store->config.machine;
    return machine->gc_threshold ? machine->gc_threshold(group, storage) : group->gc_threshold;
}

static hlc_time find_horizon(const struct lsm_set *set, uint64_t storage)
{
    const struct group *group = container_of(set, struct group, tablets.lsms);
    return group->gc_threshold ? group_storage_gc_threshold(group, storage) : 0;
}

void group_storage_gaps(const struct group *group, uint64_t storage, struct time_ranges *out)
{
    const struct group_machine_ops *machine = group->store->config.machine;
    out->count = 0;
    if (machine->find_gaps)
        machine->find_gaps(group, storage, out);
}

static void find_gaps(const struct lsm_set *set, struct tablet_id id, uint64_t index,
                      struct time_ranges *out)
{
    /* A state store that is behind the files may not know yet that the table is exempt. */
    const struct group *group = container_of(set, struct group, tablets.lsms);
    if (group->stopped || group->snapshot.is_installing || group->applied.complete < index)
        return;

    group_storage_gaps(group, id.storage, out);
    if (out->count && group->store->config.machine->ignores_gaps(group, id.storage))
        out->count = 0;
}

static bool find_kept(const struct lsm_set *set, struct tablet_id id, uint64_t index,
                      struct arena *arena, struct lsm_spans *out)
{
    static const struct kv_span all_keys = {.start = (const uint8_t *)""};
    const struct group *group = container_of(set, struct group, tablets.lsms);
    bool is_behind =
        group->applied.complete < index && !store_has_bug(group->store, STORE_BUG_TRIMS_AHEAD);
    if (group->stopped || group->snapshot.is_installing || is_behind)
        return false;

    if (!group->store->config.machine->kept_spans(group, id.storage, id.shard, arena, &out->items,
                                                  &out->count))
        *out = (struct lsm_spans){&all_keys, 1};
    return true;
}

struct tablet_id group_tablet_id(const struct group *group, const struct kv_schema *schema,
                                 uint16_t shard)
{
    uint32_t root = schema->groups && shard < schema->n_shards ? schema->groups[shard] : 0;
    bool is_guest = root && root != group->id;
    return (struct tablet_id){schema->id, shard, is_guest ? (uint16_t)group->id : 0};
}

void group_tablets_request_trims(struct group *group)
{
    for (size_t i = 0; i < group->tablets.count; i++)
        lsm_trim_request(group->tablets.items[i]->lsm, group->applied.complete);
}

void group_tablets_init(struct group *group)
{
    lsm_set_init(&group->tablets.lsms, find_horizon);
    group->tablets.lsms.find_gaps = find_gaps;
    group->tablets.lsms.find_kept = group->store->config.machine->kept_spans ? find_kept : NULL;
    list_init(&group->tablets.held);
    list_init(&group->tablets.requested);
}

struct group_tablet *group_tablet_add(struct group *group, struct lsm *lsm, struct tablet_id id,
                                      uint32_t durable_version)
{
    if (group->tablets.count == group->tablets.capacity) {
        group->tablets.capacity = group->tablets.capacity ? group->tablets.capacity * 2 : 16;
        group->tablets.items = mem_resize(group->tablets.items,
                                          group->tablets.capacity * sizeof *group->tablets.items);
    }
    struct group_tablet *tablet = mem_budget_zalloc(BUDGET_TABLETS, 1, sizeof *tablet);
    tablet->id = id;
    tablet->lsm = lsm;
    tablet->durable_version = durable_version;
    size_t at = place_of(group, id);
    memmove(group->tablets.items + at + 1, group->tablets.items + at,
            (group->tablets.count - at) * sizeof *group->tablets.items);
    group->tablets.items[at] = tablet;
    group->tablets.count++;
    atomic_store(&group->route->has_tablets, true);
    lsm_set_add(&group->tablets.lsms, lsm);
    return tablet;
}

void group_tablet_remove(struct group *group, struct tablet_id id)
{
    size_t at = place_of(group, id);
    assert(at < group->tablets.count);
    struct group_tablet *tablet = group->tablets.items[at];
    memmove(group->tablets.items + at, group->tablets.items + at + 1,
            (group->tablets.count - at - 1) * sizeof *group->tablets.items);
    group->tablets.count--;
    atomic_store(&group->route->has_tablets, group->tablets.count > 0);
    group->tablets.last_found = NULL;
    tablet->dropped = true;
    if (list_node_is_in(&tablet->held_link))
        lsm_hold(tablet->lsm, false);
    list_remove(&tablet->held_link);
    list_remove(&tablet->requested_link);
    lsm_drop(tablet->lsm);
    if (!tablet->users)
        mem_budget_free(BUDGET_TABLETS, tablet);
}

void group_tablet_use(struct group_tablet *tablet)
{
    tablet->users++;
}

void group_tablet_unuse(struct group_tablet *tablet)
{
    if (--tablet->users == 0 && tablet->dropped)
        mem_budget_free(BUDGET_TABLETS, tablet);
}

/* ---- inside apply ---- */

void group_tablet_create(struct group_apply *apply, const struct kv_schema *schema, uint16_t shard)
{
    struct group *group = apply->group;
    struct tablet_id id = group_tablet_id(group, schema, shard);
    const struct group_tablet *there = group_tablet_find(group, id);
    if (there) {
        lsm_alter(there->lsm, schema);
        return;
    }
    struct lsm *lsm = lsm_create(group->store->lsm, group->sc->core, id, group->id, schema);
    group_tablet_add(group, lsm, id, 0);
}

void group_tablet_alter(struct group_apply *apply, const struct kv_schema *schema, uint16_t shard)
{
    struct group_tablet *tablet =
        group_tablet_find(apply->group, (struct tablet_id){schema->id, shard});
    if (!tablet)
        return;
    lsm_alter(tablet->lsm, schema);
    tablet->durable_version = 0; /* The columns can change without the version. */
}

static void run_drops(struct task *task, void *arg)
{
    struct group_drops *drops = arg;
    struct group *group = drops->group;
    struct err err;
    if (group->tablets.drops == drops)
        group->tablets.drops = NULL;
    group->tablets.pending_drop_count++;
    if (manifest_commit(task, lsm_node_manifest(group->store->lsm), drops->edit, &err))
        store_fail(group->store, &err);
    group->tablets.pending_drop_count--;
    free(drops);
    wait_queue_wake_all(&group->settled);
    group_spawned_end(group);
}

void group_tablet_drop(struct group_apply *apply, uint64_t storage, uint16_t shard)
{
    struct group *group = apply->group;
    struct group_tablet *tablet = group_tablet_find(group, (struct tablet_id){storage, shard});
    if (!tablet || lsm_flushed(tablet->lsm) >= apply->index)
        return; /* the latter: replay, and this one was created after the drop */
    struct tablet_id id = tablet->id;
    group_tablet_remove(group, id);
    if (!group->tablets.drops) {
        group->tablets.drops = mem_alloc(sizeof *group->tablets.drops);
        *group->tablets.drops = (struct group_drops){group, manifest_edit_create()};
        group->busy++;
        task_spawn(group->sc->core, TASK_CONSENSUS, "tablet_drop", run_drops, group->tablets.drops);
    }
    manifest_edit_tablet_drop(group->tablets.drops->edit, id);
}

void group_tablet_pace(struct group_apply *apply, struct group_tablet *tablet)
{
    if (!list_node_is_in(&tablet->held_link)) {
        lsm_hold(tablet->lsm, true);
        list_push_back(&apply->group->tablets.held, &tablet->held_link);
    }
    task_tick(apply->task, WRITE_UNITS);
}

void group_tablets_release(struct group *group)
{
    for (struct list_node *link; (link = list_pop_front(&group->tablets.held));)
        lsm_hold(container_of(link, struct group_tablet, held_link)->lsm, false);
}

static bool write_row(struct group_apply *apply, uint64_t storage, uint16_t shard,
                      const struct lsm_write *write)
{
    struct group_tablet *tablet =
        group_tablet_find(apply->group, (struct tablet_id){storage, shard});
    if (!tablet)
        return false;
    if (apply->task)
        group_tablet_pace(apply, tablet);
    lsm_write(apply->task, tablet->lsm, apply->index, write);
    return true;
}

bool group_tablet_put(struct group_apply *apply, uint64_t storage, uint16_t shard, const void *key,
                      size_t key_len, hlc_time ts, const void *row, size_t row_len)
{
    struct lsm_write write = {.op = LSM_PUT,
                              .key = key,
                              .key_len = (uint32_t)key_len,
                              .ts = ts,
                              .row = row,
                              .row_len = (uint32_t)row_len};
    return write_row(apply, storage, shard, &write);
}

bool group_tablet_delete(struct group_apply *apply, uint64_t storage, uint16_t shard,
                         const void *key, size_t key_len, hlc_time ts, const void *moved_to,
                         size_t moved_to_len)
{
    struct lsm_write write = {.op = LSM_DELETE,
                              .key = key,
                              .key_len = (uint32_t)key_len,
                              .ts = ts,
                              .row = moved_to,
                              .row_len = (uint32_t)moved_to_len};
    return write_row(apply, storage, shard, &write);
}

static int flush_and_adopt(struct group_apply *apply, struct lsm *lsm, struct lsm *source,
                           hlc_time ts, bool *is_full, struct err *err)
{
    bool skips = store_has_bug(apply->group->store, STORE_BUG_ADOPTS_UNFLUSHED);
    int rc = skips ? 0 : lsm_flush(apply->task, source, err);
    if (!rc)
        rc = lsm_flush(apply->task, lsm, err);
    *is_full = rc == ERR_DISK_FULL;
    return rc ? rc : lsm_ingest_files(apply->task, lsm, source, ts, apply->index, err);
}

void group_wait_for_room(struct group_apply *apply)
{
    atomic_store(&apply->group->store->upkeep.wants_room, true);
    group_resign_full(apply->group); /* elected meanwhile, it would never begin to serve */
    group_drop_ahead(apply);
    group_pause(apply->task, apply->group, FULL_WAIT_MS);
}

/* No other command runs meanwhile, and no snapshot is put in place: only group_wait_for_room
 * drops tablets. */
bool group_tablet_adopt(struct group_apply *apply, struct group_tablet_name to,
                        struct group_tablet_name from, hlc_time ts)
{
    struct group *group = apply->group;
    struct store *store = group->store;
    struct err err; /* who fails ends the store, unless that is ending anyway */
    assert(apply->task && group->large.is_running);
    for (bool told = false;; told = true) {
        struct lsm *lsm = group_tablet_or_retired(group, to.storage, to.shard);
        struct lsm *source = group_tablet(group, from.storage, from.shard);
        bool is_full;
        if (!lsm || !source || lsm_flushed(lsm) >= apply->index)
            return true; /* the latter: replay, and it has them */
        if (!flush_and_adopt(apply, lsm, source, ts, &is_full, &err))
            return true;
        if (!is_full || group->stopped || atomic_load(&store->stopping)) {
            group->applied.has_refused = true;
            return false;
        }
        if (!told && store->log)
            log_event(store->log, LOG_WARN, "adoption_waits_for_room", LOG_U64("group", group->id),
                      LOG_U64("storage", to.storage));
        group_wait_for_room(apply);
    }
}

/* ---- looking ---- */

static bool is_visible(const struct group_tablet *tablet)
{
    return tablet && lsm_schema(tablet->lsm)->version != GROUP_RETIRED_VERSION;
}

struct lsm *group_tablet(const struct group *group, uint64_t storage, uint16_t shard)
{
    struct group_tablet *tablet = group_tablet_find(group, (struct tablet_id){storage, shard});
    return is_visible(tablet) ? tablet->lsm : NULL;
}

struct lsm *group_tablet_or_retired(const struct group *group, uint64_t storage, uint16_t shard)
{
    struct group_tablet *tablet = group_tablet_find(group, (struct tablet_id){storage, shard});
    return tablet ? tablet->lsm : NULL;
}

void group_tablet_count_request(struct group *group, uint64_t storage, uint16_t shard)
{
    struct group_tablet *tablet = group_tablet_find(group, (struct tablet_id){storage, shard});
    if (tablet && !tablet->requests++)
        list_push_back(&group->tablets.requested, &tablet->requested_link);
}

const struct kv_schema *group_tablet_schema(const struct group *group, uint64_t storage,
                                            uint16_t shard)
{
    struct group_tablet *tablet = group_tablet_find(group, (struct tablet_id){storage, shard});
    return is_visible(tablet) ? lsm_schema(tablet->lsm) : NULL;
}

void group_tablet_each(struct group *group, uint64_t storage,
                       void (*visit)(void *arg, uint64_t storage, uint16_t shard, struct lsm *lsm),
                       void *arg)
{
    for (size_t i = place_of(group, (struct tablet_id){storage, 0}); i < group->tablets.count;
         i++) {
        struct group_tablet *tablet = group->tablets.items[i];
        if (storage && tablet->id.storage != storage)
            return;
        if (is_visible(tablet))
            visit(arg, tablet->id.storage, tablet->id.shard, tablet->lsm);
    }
}

struct lsm_set *group_lsm_set(struct group *group)
{
    return &group->tablets.lsms;
}

size_t group_tablet_count(const struct group *group)
{
    return group->tablets.count;
}

bool group_awaits_horizon(const struct group *group)
{
    for (const struct lsm *lsm = NULL; (lsm = lsm_set_next_active(&group->tablets.lsms, lsm));) {
        struct lsm_stats stats;
        lsm_stats_get(lsm, &stats);
        if (stats.awaits_horizon && lsm_schema(lsm)->version != GROUP_RETIRED_VERSION)
            return true;
    }
    return false;
}
