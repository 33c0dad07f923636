/* table_load.h: classifies tables by their request rate. A hot table gets so many requests that
 * more nodes should serve it. A cold table gets so few that one tablet is enough. The module does
 * no I/O. Its input is the request counts from the node statistics and the current time.
 *
 *     requests per second   0 ........ limit / 8 ................ limit ..........
 *                           cold, after cold_ns                   hot, after hot_ns
 *
 * Leaders count the requests from other nodes. Those from the leader's own node are estimated from
 * sampled transactions, and count only if the transaction uses one key. Resharding would turn the
 * others into distributed transactions, whereas remote clients already pay for round trips.
 *
 * A table that costs more than a twentieth of a core is not cold, however few requests it gets.
 * Otherwise a table that was sharded for its CPU time would be merged again.
 *
 * Invariant: no table is cold until measurements have run for cold_ns.
 */
#ifndef CAIRN_STORAGE_PLACEMENT_TABLE_LOAD_H
#define CAIRN_STORAGE_PLACEMENT_TABLE_LOAD_H

#include "base/hashmap.h"
#include "base/runtime/env.h"

enum heat { TABLE_LOAD_NORMAL, TABLE_LOAD_COLD, TABLE_LOAD_HOT };

#define TABLE_LOAD_NEVER UINT64_MAX

struct table_load_limits {
    /* The request rate above which a table is hot. If it is 0, requests are ignored. */
    uint64_t per_second;
    uint64_t hot_ns, cold_ns;
};

/* The load measurements of all tables. A zeroed struct is the initial state. */
struct table_load_map {
    struct intmap tables;
    /* The limits that were passed to the last table_load_end_round. */
    struct table_load_limits limits;
    mono_ns began_at, round_at;
};

/* Discards all measurements and returns the map to its initial state. */
void table_load_reset(struct table_load_map *map);
/* Adds requests for a table to the current measurement round. May be called several times for the
 * same table. */
void table_load_count(struct table_load_map *map, uint64_t table, uint64_t requests);
/* Adds CPU time to the table's cost in the current round, as a fraction of what a core can get. */
void table_load_count_cpu(struct table_load_map *map, uint64_t table, double share);
/* Ends the current measurement round and updates the request rate of each table. */
void table_load_end_round(struct table_load_map *map, const struct table_load_limits *limits,
                          mono_ns now);
/* Returns whether the table was hot, cold or neither as of the last completed measurement round. */
enum heat table_load_of(const struct table_load_map *map, uint64_t table);
/* Returns whether the table exceeds the limit now, or has been cold for the last `seconds`. It
 * counts as hot until measurements have run for that long. */
enum heat table_load_recent(const struct table_load_map *map, uint64_t table, uint64_t seconds);
/* Returns how many times the limit fits into the request rate of a hot table, or else 0. */
uint32_t table_load_overload(const struct table_load_map *map, uint64_t table);

#endif
