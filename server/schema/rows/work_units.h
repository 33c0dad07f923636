/* work_units.h: divides physical tables into key ranges on which a job works in parallel.
 *
 * Tablets split and merge while a job runs, but its checkpoints refer to the numbers of its units.
 * The job therefore chooses the *bounds* between its units once, and stores them with its plan:
 *
 *     bounds := (u64 physical table, u16 shard, key (sized)) ...
 *
  * The format is little-endian. A job from before store format 11 has no bounds, and each shard is
 * then one unit.
 */
#ifndef CAIRN_SERVER_SCHEMA_ROWS_WORK_UNITS_H
#define CAIRN_SERVER_SCHEMA_ROWS_WORK_UNITS_H

#include "storage/kv_stage.h"

struct sql_node;

struct work_unit {
    uint32_t table; /* Its position in the list of tables. */
    uint16_t shard;
    struct kv_span span; /* The start is never NULL. */
};

struct work_units {
    const struct work_unit *items; /* Ordered by table, shard and key. */
    uint32_t count;
};

/* Appends bounds between the present tablets of the large tables. The tables must be distinct. */
void work_units_choose_bounds(const struct sql_node *node, struct kv_tables tables,
                              struct buf *out);
/* Lists units that cover each of the tables, and allocates them and their keys in `arena`. Fails
 * with data_corrupted (XX001) if the bounds are malformed. */
MUST_CHECK int work_units_list(struct kv_tables tables, struct buf_reader bounds,
                               struct arena *arena, struct work_units *out, struct err *err);

#endif
