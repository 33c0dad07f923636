/* range_directory.h: the range maps of physical tables, for use on any core (ranges.md, N3).
 *
 * Each change raises the directory's version, so that another node can be sent only what it lacks:
 *
 *     changes := (storage (varint), map (range_map.h)) x n
 */
#ifndef CAIRN_STORAGE_TXN_GROUP_RANGE_DIRECTORY_H
#define CAIRN_STORAGE_TXN_GROUP_RANGE_DIRECTORY_H

#include <stdatomic.h>

#include "base/hashmap.h"
#include "base/lock.h"
#include "storage/txn/entry/range_map.h"

enum { RANGE_FILTER_SLOTS = 512 };

struct range_directory {
    struct lock lock;
    struct intmap tables;
    _Atomic uint32_t version;
    _Atomic uint64_t move_count; /* The changes of tables that have members. */
    /* The number of tables with members, by their ID. Most lookups of others need no lock. */
    _Atomic uint32_t filter[RANGE_FILTER_SLOTS];
};

void range_directory_init(struct range_directory *directory);
void range_directory_done(struct range_directory *directory);

void range_directory_merge(struct range_directory *directory, storage_id storage,
                           const struct range_map *news);
/* Forgets a table, which a later merge can bring back. */
void range_directory_remove(struct range_directory *directory, storage_id storage);

/* Returns false only if the table has no members. */
static inline bool range_directory_may_have(struct range_directory *directory, storage_id storage)
{
    return atomic_load(&directory->filter[storage % RANGE_FILTER_SLOTS]) != 0;
}
bool range_directory_has_members(struct range_directory *directory, storage_id storage);
/* Acts as range_map_find_owner. */
uint32_t range_directory_find_owner(struct range_directory *directory,
                                    const struct kv_range *range);
/* Returns the table's map, which is never NULL. The caller must not wait before it unlocks. */
const struct range_map *range_directory_lock(struct range_directory *directory, storage_id storage);
void range_directory_unlock(struct range_directory *directory);

/* Appends the changes after version `since`, and returns the version that they lead to. */
uint32_t range_directory_put_changes(struct range_directory *directory, uint32_t since,
                                     struct buf *out);
/* Returns false if the changes are malformed. */
bool range_directory_take_changes(struct range_directory *directory, struct buf_reader in);

#endif
