/* lsm_share.c: keeps the map of shared snapshots for each core. */
#include "storage/lsm/lsm_share.h"

#include <assert.h>
#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "storage/lsm/lsm_int.h"

/* The tablet's core must hear of this many reads, or of this many skipped deleted keys. */
enum { COUNTED_READS_MAX = 32, SKIPPED_KEYS_MAX = 1024 };

struct shared_snapshot {
    struct lsm *lsm; /* It outlives this entry, because it withdraws the entry when it closes. */
    struct lsm_snapshot *snapshot;
    uint32_t read_count;
};

/* Two trees can have one key, and then displace each other. */
static uint64_t key_of(struct tablet_id id)
{
    return (id.storage << 16 | id.shard) ^ (uint64_t)id.guest_group << 52;
}

static bool is_of(const struct shared_snapshot *entry, struct tablet_id id)
{
    return entry && tablet_id_compare(entry->lsm->id, id) == 0 &&
           entry->lsm->id.guest_group == id.guest_group;
}

static void free_entry(struct shared_snapshot *entry)
{
    if (entry)
        lsm_snapshot_release(entry->snapshot);
    free(entry);
}

static void withdraw(struct lsm *lsm)
{
    for (uint32_t i = 0; i < lsm->node->config.core_count; i++) {
        struct lsm_share_map *map = &lsm->node->share_maps[i];
        lock_take(&map->lock);
        struct shared_snapshot *entry = intmap_remove(&map->entries, key_of(lsm->id));
        lock_give(&map->lock);
        free_entry(entry);
    }
    lsm->withdraw_shared = NULL;
}

uint32_t lsm_share(struct lsm *lsm, uint32_t core_index)
{
    assert(core_index < lsm->node->config.core_count);
    if (lsm->closing)
        return 0;
    struct lsm_share_map *map = &lsm->node->share_maps[core_index];
    struct shared_snapshot *entry = mem_alloc(sizeof *entry);
    struct intmap evicted;
    *entry = (struct shared_snapshot){lsm, lsm_snapshot_take(lsm)};
    lsm->withdraw_shared = withdraw;
    intmap_init(&evicted);
    lock_take(&map->lock);
    if (map->entries.count >= (size_t)OPTIMIZATION(shared_tablets)) {
        evicted = map->entries;
        intmap_init(&map->entries);
    }
    struct shared_snapshot *replaced = intmap_put(&map->entries, key_of(lsm->id), entry);
    lock_give(&map->lock);
    uint32_t read_count = replaced ? replaced->read_count : 0;
    free_entry(replaced);
    for (size_t i = 0; i < evicted.entry_count; i++)
        free_entry(evicted.entries[i].value);
    intmap_done(&evicted);
    return read_count;
}

/* The tablet decides on a purge when it takes a snapshot, by the deleted keys below its horizon
 * that scans have skipped. Sharing must not keep it from that. */
static bool is_current(const struct shared_snapshot *entry)
{
    const struct lsm_snapshot *snapshot = entry->snapshot;
    uint64_t work = atomic_load(&snapshot->version->skipped_keys) +
                    atomic_load(&snapshot->version->memtable_work);
    return entry->read_count < COUNTED_READS_MAX &&
           snapshot->horizon == atomic_load(&entry->lsm->horizon) && work < SKIPPED_KEYS_MAX;
}

struct lsm_snapshot *lsm_take_shared(struct lsm_node *node, uint32_t core_index,
                                     struct tablet_id id, bool is_counted)
{
    assert(core_index < node->config.core_count);
    struct lsm_share_map *map = &node->share_maps[core_index];
    lock_take(&map->lock);
    struct shared_snapshot *entry = intmap_get(&map->entries, key_of(id));
    struct lsm_snapshot *snapshot =
        is_of(entry, id) && is_current(entry) ? lsm_snapshot_ref(entry->snapshot) : NULL;
    if (snapshot)
        entry->read_count += is_counted;
    lock_give(&map->lock);
    return snapshot;
}

bool lsm_snapshot_serves(const struct lsm_snapshot *snapshot, const struct kv_schema *schema,
                         hlc_time read_ts)
{
    return read_ts >= snapshot->horizon &&
           kv_version_form(snapshot->schema->schema->version) == kv_version_form(schema->version);
}
