/* table_load.h: which tables are asked for so often that more nodes should serve them, and which so
 * seldom that one tablet will do. Pure: surveys' counts and times go in.
 *
 *     requests a second   0 ........ limit / 8 ................ limit ..........
 *                         cold, after cold_ns                   hot, after hot_ns
 *
 * Only requests from other nodes than the leader's count. Clients that all sit at the leader would
 * pay a round trip for each row if the table were spread; the others pay it already. And the count
 * is about the same before and after, so that spreading does not make a table cold.
 *
 * Invariant: no table is cold before all were watched for cold_ns.
 */
#ifndef CAIRN_STORAGE_PLACEMENT_TABLE_LOAD_H
#define CAIRN_STORAGE_PLACEMENT_TABLE_LOAD_H

#include "base/hashmap.h"
#include "base/runtime/env.h"

enum heat { HEAT_MILD, HEAT_COLD, HEAT_HOT };

#define HEAT_NEVER UINT64_MAX

struct heat_limits {
    uint64_t per_second; /* 0: requests do not matter */
    uint64_t hot_ns, cold_ns;
};

/* Zeroed, it has watched nothing. */
struct heat_map {
    struct intmap tables;
    struct heat_limits limits; /* of the last round */
    mono_ns began_at, round_at;
};

/* It is as if zeroed. */
void heat_forget(struct heat_map *map);
/* So many requests since the round before; any number of times a table. */
void heat_count(struct heat_map *map, uint64_t table, uint64_t requests);
void heat_end_round(struct heat_map *map, const struct heat_limits *limits, mono_ns now);
/* As of the last round. */
enum heat heat_of(const struct heat_map *map, uint64_t table);

#endif
