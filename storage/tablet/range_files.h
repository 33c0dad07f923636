/* range_files.h: gets the files for a move of key ranges from a replica (ranges.md, N8).
 *
 * A replica of the source supplies the files that overlap the released spans. A replica of the
 * target that has applied ADOPT supplies its whole tree. Other nodes are asked on a stream of the
 * method STORE_METHOD_RANGE_FILES, from cluster version 15 on:
 *
 *     request  u8 version = 1 | u32 group | u64 storage | u16 shard | u64 index | spans
 *     spans    u32 count, then for each: sized start | sized end, which is empty if it is unbounded
 *     answer   u8, which is 0 if the tree has been dropped, and otherwise 1
 *              then the tree, if there is one, and END (tablet_stream.h)
 *
 * From MOVE_RESERVE_LEVEL on, the same request with version 2 asks for rows instead of files:
 *
 *     answer   u8 as above | u32 length of the rows
 *              then elements whose payloads are the output of lsm_history_read_spans
 */
#ifndef CAIRN_STORAGE_TABLET_RANGE_FILES_H
#define CAIRN_STORAGE_TABLET_RANGE_FILES_H

#include "raft/raft_entry.h"
#include "storage/lsm/lsm_spans.h"
#include "storage/tablet/tablet_stream.h"

enum range_supply {
    RANGE_SUPPLY_FILES,  /* The replica flushes, so that the files have all versions. */
    RANGE_SUPPLY_SHARED, /* The files, and the versions in memtables as rows. It is only local. */
    RANGE_SUPPLY_ROWS,   /* All versions as rows, unless they are too large. */
};

struct range_files_request {
    uint32_t group;
    struct tablet_id id;
    raft_index index;       /* The entry that the replica must have applied. */
    struct lsm_spans spans; /* The keys that this entry has released, or none for the whole tree. */
    enum range_supply supply;
};

void range_files_put_spans(struct buf *out, struct lsm_spans spans);
/* Decodes spans that borrow the input. Sets in->bad if they are malformed or out of order. */
struct lsm_spans range_files_take_spans(struct buf_reader *in, struct arena *arena);
void range_files_encode_request(const struct range_files_request *request, struct buf *out);
/* Decodes a request that borrows the input. Returns false if it is malformed. */
bool range_files_decode_request(struct buf_reader in, struct arena *arena,
                                struct range_files_request *request) MUST_CHECK;

/* Pins the files of this node's replica, from any core. out->files is NULL if the tree has been
 * dropped. It waits for a replica that is behind until `until_ns`, and then while that advances.
 * Fails with object_not_in_prerequisite_state (55000) if the replica cannot supply the files, and
 * with snapshot_too_old (72000) if its group no longer keeps the released keys. It appends to
 * `rows`, which may be NULL for RANGE_SUPPLY_FILES. */
int range_files_pin(struct task *task, struct store *store,
                    const struct range_files_request *request, mono_ns until_ns,
                    struct sent_tablet *out, struct buf *rows, struct err *err) MUST_CHECK;
/* Receives the files of another node's replica into the initialized `in`, which gets no tablet if
 * the tree has been dropped. */
int range_files_fetch(struct task *task, uint32_t node, const struct range_files_request *request,
                      struct tablets_in *in, struct err *err) MUST_CHECK;
/* Receives the rows of another node's replica. *has_tree is false if the tree has been dropped. */
int range_files_fetch_rows(struct task *task, struct store *store, uint32_t node,
                           const struct range_files_request *request, struct buf *rows,
                           bool *has_tree, struct err *err) MUST_CHECK;

#endif
