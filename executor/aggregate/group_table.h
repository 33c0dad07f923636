/* group_table.h: the groups of an aggregation in memory, with their keys and states.
 *
 * A key_table numbers the groups in the order of their first rows. The states of a group are
 * adjacent, in one array for all groups. A batch is processed in two steps: its keys become group
 * numbers, and then each function updates the states of all rows. If there are few groups, the rows
 * are sorted by group instead, so that a function keeps its state in registers.
 *
 * A table without functions that have ORDER BY uses nothing but its memory account, so it can work
 * on any core.
 */
#ifndef CAIRN_EXECUTOR_AGGREGATE_GROUP_TABLE_H
#define CAIRN_EXECUTOR_AGGREGATE_GROUP_TABLE_H

#include "executor/aggregate/agg_spec.h"
#include "executor/rows/row_store.h"

struct op;

struct group_table {
    const struct agg_spec *spec;
    struct op *op;
    uint32_t count, capacity;
    struct key_table keys;
    struct row_store originals;
    uint8_t *states;
    struct arena arena;          /* Holds the values to which states point. */
    struct agg_sorter **sorters; /* One entry per function, or NULL before the first is needed. */
};

void group_table_init(struct group_table *table, const struct agg_spec *spec, struct op *op,
                      struct mem_account *account);
/* Frees all memory and leaves the table empty and usable. */
void group_table_clear(struct group_table *table);
/* Returns the memory of the table without that of its sorters, which spill by themselves. */
uint64_t group_table_bytes(const struct group_table *table);
/* Returns how much the arrays of the table may grow with the next batch. */
uint64_t group_table_growth(const struct group_table *table);
/* Returns how many groups a batch should have, judging by the average size of their values. */
uint32_t group_table_batch_groups(const struct group_table *table);
/* Makes room for a total of `count` groups. */
void group_table_reserve(struct group_table *table, uint32_t count);
/* Creates the only group of an aggregation without keys, unless it exists. */
void group_table_add_total(struct group_table *table);

/* Adds the live rows of a batch to their groups, and creates the groups that are missing. `hashes`
 * has the hashes of the keys if the caller knows them, and is otherwise NULL. */
MUST_CHECK int group_table_add(struct group_table *table, uint32_t input, struct batch *batch,
                               uint64_t *hashes, struct err *err);
/* Adds live row i to the existing group groups[i]. */
MUST_CHECK int group_table_update(struct group_table *table, uint32_t input, struct batch *batch,
                                  const uint32_t *groups, struct err *err);
/* Merges up to BATCH_ROWS groups of `source`, which is only read, into the table. */
MUST_CHECK int group_table_merge(struct group_table *table, const struct group_table *source,
                                 const uint32_t *groups, uint32_t count, struct err *err);

/* Returns a batch with the keys and the results of at least one and at most `count_max` groups,
 * starting at group `first`. Groups must be read once and in ascending order. Only the end of the
 * table or a function with ORDER BY makes the batch smaller. */
MUST_CHECK int group_table_results(struct group_table *table, uint32_t first, uint32_t count_max,
                                   struct batch **out, struct err *err);
/* Takes up to BATCH_ROWS groups of `source`, starting at `first`. Those that the table has too are
 * merged into it. The others are complete, and *out is set to their results if there are any. */
MUST_CHECK int group_table_drain(struct group_table *table, const struct group_table *source,
                                 uint32_t first, uint32_t count, struct batch **out,
                                 struct err *err);
/* Returns a batch for AGG_INPUT_SERIALIZED. Its keys point into the table. */
struct batch *group_table_serialize(struct group_table *table, uint32_t first, uint32_t count);

#endif
