/* tag_table.h: a small, lossy map from 64-bit hashes to 32-bit values.
 *
 * A hash selects a set of four slots, and its upper half is kept as the slot's tag. A new hash
 * replaces a pseudo-random slot of a full set, so keys that recur in a fixed order do not always
 * displace each other. The table may forget a key or confuse two, so it holds only hints.
 */
#ifndef CAIRN_SERVER_QUERY_PLAN_TAG_TABLE_H
#define CAIRN_SERVER_QUERY_PLAN_TAG_TABLE_H

#include <stdint.h>

struct tag_table {
    struct tag_slot *slots; /* They are allocated by the first tag_table_put. */
    uint32_t set_count;
    uint64_t replacement_count;
};

/* The table has about `slot_count` slots, but at most a million. */
void tag_table_init(struct tag_table *table, uint64_t slot_count);
void tag_table_done(struct tag_table *table);
/* Removes `hash` and stores its value in *out. Returns false if the table does not have it. */
bool tag_table_take(struct tag_table *table, uint64_t hash, uint32_t *out);
/* Sets the value of `hash`, which may displace another hash. */
void tag_table_put(struct tag_table *table, uint64_t hash, uint32_t value);

#endif
