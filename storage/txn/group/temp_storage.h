/* temp_storage.h: the registry of a node's temporary tables and indexes (storage/kv_temp.h), keyed
 * by ID.
 *
 * Each table is owned by its session's core. The map is shared by all cores and protected by a
 * lock. Parallel workers on other cores use it to find the owning core, and the planner uses it to
 * get table sizes.
 */
#ifndef CAIRN_STORAGE_TXN_TEMP_STORAGE_H
#define CAIRN_STORAGE_TXN_TEMP_STORAGE_H

#include "base/hashmap.h"
#include "base/list.h"
#include "base/lock.h"
#include "storage/kv_temp.h"
#include "storage/txn/group/temp_rows.h"

struct temp_map {
    struct lock lock;
    struct intmap by_id;    /* Maps an ID to its struct temp_storage. */
    _Atomic uint64_t count; /* The number of IDs allocated so far. */
};

struct temp_storage {
    storage_id id;
    struct core *core;
    uint64_t session;
    struct list_node link; /* The link in the session's list of temporary tables. */
    struct temp_rows rows;
    /* The size at the last temp_storage_note_size, protected by the map's lock. */
    struct lsm_stats size;
    uint64_t written_rows; /* Counted since the last kv_temp_reset_changes. */
    /* The changes of the open transaction. If `changed` is set, the table is in the transaction's
     * list of changed tables, which is linked through `next`. */
    bool changed;
    struct temp_storage *next;
    /* The sequence numbers at which the open transaction created and dropped the table, or 0 if it
     * has not. */
    uint32_t created_seq, dropped_seq;
};

void temp_map_init(struct temp_map *map);
void temp_map_done(struct temp_map *map);

struct temp_storage *temp_storage_create(struct temp_map *map, struct lsm_node *node,
                                         const struct kv_schema *schema, uint64_t session,
                                         struct mem_account *account);
void temp_storage_destroy(struct temp_map *map, struct temp_storage *t);
/* Returns the table with this ID, or NULL if it does not exist or belongs to another core. */
struct temp_storage *temp_storage_find(struct temp_map *map, storage_id id);
/* Sets the error for an access to another session's temporary table, and returns its code. Callers
 * use it when a lookup has failed. */
int temp_storage_refuse(struct err *err);
/* Updates the table's recorded size. Call it after the rows have changed. */
void temp_storage_note_size(struct temp_map *map, struct temp_storage *t);

/* ---- functions that may be called from any core ---- */

struct lsm_stats temp_storage_size(struct temp_map *map, storage_id id);

struct temp_pin {
    bool exists;
    /* A snapshot that the caller must release, or NULL if the table has no rows. */
    struct lsm_snapshot *snapshot;
    hlc_time ts;
};
/* Pins the rows that a read with the sequence number `read_seq` sees. Pass UINT32_MAX to see all
 * writes. */
struct temp_pin temp_storage_pin(struct task *task, struct temp_map *map, storage_id id,
                                 uint32_t read_seq);

#endif
