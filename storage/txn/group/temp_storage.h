/* temp_storage.h: the temporary storages of a node (storage/kv_temp.h), found by their ids.
 *
 * A storage belongs to its session's core. The map is everybody's, under its lock: lanes on other
 * cores learn there where to ask for rows, and planners how many there are.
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
    struct intmap by_id;    /* struct temp_storage */
    _Atomic uint64_t count; /* of ids given out */
};

struct temp_storage {
    storage_id id;
    struct core *core;
    uint64_t session;
    struct list_node link; /* of its session's */
    struct temp_rows rows;
    struct lsm_stats size; /* as last noted; under the map's lock */
    /* What the open transaction has done to it, if `next` and `changed` list it there. */
    bool changed;
    struct temp_storage *next;
    uint32_t created_seq, dropped_seq; /* 0: it has not */
};

void temp_map_init(struct temp_map *map);
void temp_map_done(struct temp_map *map);

struct temp_storage *temp_storage_create(struct temp_map *map, struct lsm_node *node,
                                         const struct kv_schema *schema, uint64_t session,
                                         struct mem_account *account);
void temp_storage_destroy(struct temp_map *map, struct temp_storage *t);
/* NULL: this core has none such. */
struct temp_storage *temp_storage_find(struct temp_map *map, storage_id id);
/* What to tell who has not found one. Returns the code. */
int temp_storage_refuse(struct err *err);
/* After its rows have changed. */
void temp_storage_note_size(struct temp_map *map, struct temp_storage *t);

/* ---- from any core ---- */

struct lsm_stats temp_storage_size(struct temp_map *map, storage_id id);

struct temp_pin {
    bool exists;
    struct lsm_snapshot *snapshot; /* the caller's; NULL: no rows */
    hlc_time ts;
};
/* Its rows for a reading with this sequence number; UINT32_MAX: all. */
struct temp_pin temp_storage_pin(struct task *task, struct temp_map *map, storage_id id,
                                 uint32_t read_seq);

#endif
