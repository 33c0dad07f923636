/* table_sets.h: partitions the tables into sets of related ones, which should share a Raft group so
 * that their transactions commit with one log entry. The functions do no I/O.
 *
 * A table that is rarely written and is related to three or more other schemas is a shared lookup
 * table. It does not tie these schemas together.
 */
#ifndef CAIRN_STORAGE_PLACEMENT_TABLE_SETS_H
#define CAIRN_STORAGE_PLACEMENT_TABLE_SETS_H

#include "storage/placement/load_model.h"

/* What relates two tables. Each kind includes those before it, and co-location always counts. */
enum table_tie {
    TIE_WRITES, /* At least half of the transactions on one of them write both. */
    TIE_USE,    /* A foreign key, or a twentieth of the transactions on one of them use both. */
    TIE_SCHEMA, /* They are in the same schema. */
    TIE_COUNT
};

struct table_set {
    uint32_t *tables; /* They are in ascending order. */
    uint32_t table_count;
    uint32_t sample_count; /* That of its most used table. */
};

struct table_sets {
    struct table_set *sets;
    uint32_t count;
    uint32_t *set_of_table;
};

/* Computes the sets for each kind of tie, in the model's arena. */
void table_sets_find(const struct load_model *m, struct table_sets by_tie[TIE_COUNT]);

#endif
