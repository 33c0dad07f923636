/* group_range_prepare.h: does the disk writes of a move before it begins (ranges.md, N18).
 *
 * A node trims its trees of both groups, so that they can share files, and flushes those of the
 * source, so that few rows are left to copy. The leader of the target asks its other replicas to do
 * the same with STORE_METHOD_RANGE_PREPARE, from MOVE_RESERVE_LEVEL on:
 *
 *     request  u8 version = 1 | u32 source | u64 its index | u32 target | u64 its index | u32 trees
 *              for each tree: u64 storage | u16 shard | spans (range_files.h)
 *     answer   empty
 *
 * Each index is the last entry of that group that has changed the kept keys of one of the trees.
 */
#ifndef CAIRN_STORAGE_TABLET_GROUP_RANGE_PREPARE_H
#define CAIRN_STORAGE_TABLET_GROUP_RANGE_PREPARE_H

#include "base/rpc/rpc.h"
#include "storage/lsm/lsm_spans.h"
#include "storage/tablet/group_range.h"

struct range_prepare_tree {
    struct tablet_id id;
    struct lsm_spans spans;
};

/* A replica of the group must have applied the entry. */
struct range_prepare_position {
    uint32_t group;
    raft_index index;
};

struct range_prepare_request {
    struct range_prepare_position source, target;
    struct range_prepare_tree *trees;
    uint32_t tree_count;
};

void group_range_prepare_encode(const struct range_prepare_request *request, struct buf *out);
/* Decodes a request that borrows the input. Returns false if it is malformed. */
bool group_range_prepare_decode(struct buf_reader in, struct arena *arena,
                                struct range_prepare_request *request) MUST_CHECK;

/* Prepares this node's replica of the source, and sets *index for group_range_prepare_target. */
int group_range_prepare_source(struct task *task, struct group *group,
                               const struct group_range_move *move, raft_index *index,
                               struct err *err) MUST_CHECK;
/* Prepares the nodes of the target, which this node leads, and sets *is_ready if a majority has
 * succeeded. Fails if this node does, for example with disk_full (53100). */
int group_range_prepare_target(struct task *task, struct group *group,
                               const struct group_range_move *move, raft_index source_index,
                               bool *is_ready, struct err *err) MUST_CHECK;
int group_on_range_prepare(struct task *task, void *ctx, const struct rpc_in *in,
                           struct rpc_out *out, struct err *err);

#endif
