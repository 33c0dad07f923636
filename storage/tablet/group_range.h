/* group_range.h: passes the files of key ranges from one group to another (ranges.md, N8 and N9).
 *
 * The state machine says which keys a group keeps, through `kept_spans` and `is_releasing` of
 * struct group_machine_ops. A tree may have further keys until it is trimmed, and nothing may read
 * these.
 */
#ifndef CAIRN_STORAGE_TABLET_GROUP_RANGE_H
#define CAIRN_STORAGE_TABLET_GROUP_RANGE_H

#include "storage/kv.h"
#include "storage/tablet/group.h"

/* The keys that move out of one tree. The spans ascend and are disjoint. There may be none. */
struct group_range_tree {
    const struct kv_schema *schema;
    uint16_t shard;
    const struct kv_span *spans;
    uint32_t span_count;
};

struct group_range_move {
    uint32_t source;
    raft_index release_index; /* The entry of the source that has frozen the keys. */
    const struct group_range_tree *trees;
    uint32_t tree_count;
};

/* Creates the trees that are absent, and gives them all versions of the keys, which the next
 * checkpoint makes durable. It waits, so the command must run in a fiber. It precedes the change of
 * the state that keeps these keys. Returns false if the store stops first. */
bool group_range_adopt(struct group_apply *apply, const struct group_range_move *move) MUST_CHECK;
/* Tells the tree that its kept spans have changed, so that it is trimmed in the background. */
void group_range_note_change(struct group_apply *apply, uint64_t storage, uint16_t shard);

enum group_range_spread { GROUP_RANGE_ON_FEW, GROUP_RANGE_ON_MAJORITY, GROUP_RANGE_ON_ALL };

/* Asks the replicas of a group that this node leads whether their checkpoints include the entry.
 * Those that have applied it write such a checkpoint, so the caller should ask again. */
enum group_range_spread group_range_find_spread(struct task *task, struct group *group,
                                                raft_index index);

#endif
