/* range_files.h: gets the files for a move of key ranges from a replica (ranges.md, N8).
 *
 * A replica of the source supplies the files that overlap the released spans. A replica of the
 * target that has applied ADOPT supplies its whole tree. Other nodes are asked on a stream of the
 * method STORE_METHOD_RANGE_FILES, from cluster version 15 on:
 *
 *     request  u8 version = 1 | u32 group | u64 storage | u16 shard | u64 index | u32 spans
 *              for each span: sized start | sized end, which is empty if it is unbounded
 *     answer   u8, which is 0 if the tree has been dropped, and otherwise 1
 *              then the tree, if there is one, and END (tablet_stream.h)
 */
#ifndef CAIRN_STORAGE_TABLET_RANGE_FILES_H
#define CAIRN_STORAGE_TABLET_RANGE_FILES_H

#include "raft/raft_entry.h"
#include "storage/lsm/lsm_spans.h"
#include "storage/tablet/tablet_stream.h"

struct range_files_request {
    uint32_t group;
    struct tablet_id id;
    raft_index index;       /* The entry that the replica must have applied. */
    struct lsm_spans spans; /* The keys that this entry has released, or none for the whole tree. */
};

/* Pins the files of this node's replica, from any core. out->files is NULL if the tree has been
 * dropped. It waits for a replica that is behind until `until_ns`, and then while that advances.
 * Fails with object_not_in_prerequisite_state (55000) if the replica cannot supply the files, and
 * with snapshot_too_old (72000) if its group no longer keeps the released keys. */
int range_files_pin(struct task *task, struct store *store,
                    const struct range_files_request *request, mono_ns until_ns,
                    struct sent_tablet *out, struct err *err) MUST_CHECK;
/* Receives the files of another node's replica into the initialized `in`, which gets no tablet if
 * the tree has been dropped. */
int range_files_fetch(struct task *task, uint32_t node, const struct range_files_request *request,
                      struct tablets_in *in, struct err *err) MUST_CHECK;

#endif
