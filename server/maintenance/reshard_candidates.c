/* reshard_candidates.c: lists the large tables, the busy ones, and some others. */
#include "server/maintenance/reshard_candidates.h"

#include <stdlib.h>

#include "base/config/optimization.h"
#include "planner/catalog/catalog_trait.h"
#include "server/schema/rows/ddl_reshard.h"
#include "storage/kv_reshard.h"
#include "storage/placement/balancer.h"
#include "storage/placement/controller.h"

enum { LARGE_PER_SIZE_MAX = 8 };

static void add_urgent(struct task *task, struct sql_node *node, struct catalog *catalog,
                       struct buf *oids)
{
    struct buf storages = {0};
    uint64_t size_max = ddl_tablet_bytes_max(node);
    if (size_max)
        kv_list_large_tablets(node->kv, size_max / LARGE_PER_SIZE_MAX, &storages);
    balancer_list_hot_tables(controller_balancer(node->placement_controller), &storages);
    for (struct buf_reader in = buf_reader_of(storages.data, storages.len); buf_reader_left(&in);) {
        uint64_t storage = buf_take_le64(&in), at = storage;
        const struct cat_object *table = catalog_next_by_trait(catalog, TRAIT_STORAGE, &at);
        if (table && at == storage + 1)
            buf_put(oids, &table->oid, sizeof table->oid);
        task_tick(task, 2);
    }
    buf_done(&storages);
}

/* Adds up to `count` tables from *turn on, and continues with the first one after the last. */
static void add_in_turn(struct task *task, struct catalog *catalog, uint64_t count, uint64_t *turn,
                        struct buf *oids)
{
    uint64_t first = *turn;
    for (bool has_wrapped = false; count; task_tick(task, 2)) {
        const struct cat_object *table = catalog_next_by_trait(catalog, TRAIT_STORAGE, turn);
        if (has_wrapped && (!table || *turn > first))
            return;
        if (table) {
            buf_put(oids, &table->oid, sizeof table->oid);
            count--;
        } else {
            has_wrapped = true;
            *turn = 0;
        }
    }
}

static int compare_oids(const void *a, const void *b)
{
    uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;
    return (x > y) - (x < y);
}

static void sort_distinct(struct buf *oids)
{
    uint32_t *all = (uint32_t *)oids->data;
    size_t count = oids->len / sizeof *all, distinct_count = 0;
    if (count)
        qsort(all, count, sizeof *all, compare_oids);
    for (size_t i = 0; i < count; i++)
        if (!i || all[i] != all[distinct_count - 1])
            all[distinct_count++] = all[i];
    oids->len = distinct_count * sizeof *all;
}

void reshard_candidates_list(struct task *task, struct sql_node *node, struct catalog *catalog,
                             bool wants_all, uint64_t *turn, struct buf *oids)
{
    add_urgent(task, node, catalog, oids);
    add_in_turn(task, catalog,
                wants_all ? UINT64_MAX : (uint64_t)OPTIMIZATION(reshard_check_tables), turn, oids);
    sort_distinct(oids);
}

void reshard_candidates_list_urgent(struct task *task, struct sql_node *node,
                                    struct catalog *catalog, struct buf *oids)
{
    add_urgent(task, node, catalog, oids);
    sort_distinct(oids);
}
