/* kv_size.h: how big the tablets of this node are, for the planner's estimates on any core.
 *
 * A tablet's statistics belong to its core. A core that is asked about its own looks; for the
 * others each core writes down, in the rhythm of upkeep, what its groups hold (one more thing that
 * cores share under a lock). Such an estimate is up to a second old: good enough for a plan.
 * Large writes and samples update it at once, so the plans that follow a load or an ANALYZE do not
 * depend on the session's core.
 *
 * A group publishes only its own share of a table that has moved. A fiber weighs that share,
 * because it may have to read block indexes.
 *
 * Nodes without a replica get their notes from the group's leader:
 *
 *     varint group | for each tablet, in order: varint storage, shard, rows, bytes
 *
 * A tablet that is not listed is empty. A group with many tablets also
 * sends updates, whose group has bit 20 set. An update lists some tablets in any order, and the
 * others keep their sizes. It has the changed tablets, and a few others in turn, which makes up for
 * lost messages. The work therefore follows the tablets that change.
 */
#ifndef CAIRN_STORAGE_TXN_KV_SIZE_H
#define CAIRN_STORAGE_TXN_KV_SIZE_H

#include "storage/kv_range_stats.h"
#include "storage/txn/group/kv_core.h"

/* Publishes the sizes of the tablets that have changed. It runs on the group's core. */
void kv_sizes_note(struct txn_group *g);
/* Publishes the sizes if the entry that is being applied has written enough rows. */
void kv_sizes_note_write(struct txn_group *g, uint64_t row_count);
/* Appends a struct tablet_id for each of the group's trees that has at least `bytes_min`. */
void kv_sizes_list_large(struct txn_group *g, uint64_t bytes_min, struct buf *trees);
/* Returns the size of the group's trees that have no tablet in the report. */
uint64_t kv_sizes_sum_others(struct txn_group *g, const struct kv_range_report *report);
/* At its leader, now and then. */
void kv_sizes_tell(struct txn_group *g, struct core *core);
void kv_sizes_register(struct kv *kv);
void kv_sizes_done(struct kv *kv);

#endif
