/* tablet_stream.h: sends whole tablets from one node to another over an RPC stream. Raft snapshots
 * (group_snapshot.c) and tablet repair (group_repair.c) both use this format.
 *
 *     Each stream element starts with a u8 kind, followed by:
 *       STATE  -                     payload: a piece of the checkpoint (Raft snapshots only)
 *       TABLET u64 storage | u16 shard | u64 flushed | u32 files | sized schema (kv_schema_encode)
 *              [| u16 guest group, from cluster version 15 on]
 *       FILE   u64 run [| u64 stamp] starts a file of the last TABLET
 *       KEPT   u64 run [| u64 stamp] stands for a whole file that the receiver already has
 *       DATA   -                     payload: the next bytes of the file
 *       CLOSE  -                     ends the file
 *       END    -                     ends the stream
 *
 * `stamp` is the commit timestamp of an ingested file (lsm_ingest.h).
 * KEPT follows this exchange before the stream's first element:
 *
 *     file list    for each file of the stream, in order: u64 uid | u64 size
 *     its answer   for each file: u8, which is 1 if the receiver has kept or installed the file
 *
 * The sender reads each file completely and verifies its checksums before sending it, so corruption
 * does not propagate. The receiver verifies the file again after writing it to disk.
 */
#ifndef CAIRN_STORAGE_TABLET_TABLET_STREAM_H
#define CAIRN_STORAGE_TABLET_TABLET_STREAM_H

#include <stdatomic.h>

#include "base/arena.h"
#include "base/rpc/rpc.h"
#include "storage/lsm/lsm.h"
#include "storage/lsm/manifest_pin.h"

struct snapshot_claim;
struct store;

struct sent_tablet {
    struct tablet_id id;
    uint64_t flushed;
    struct buf schema;
    struct lsm_snapshot *files;
    const uint8_t *is_kept; /* The receiver's answer for these files, or NULL. */
    /* If this is set, it is called before a file is sent, and its error ends the stream. */
    int (*before_file)(struct task *task, void *arg, struct err *err);
    void *arg;
    bool is_urgent; /* Statements wait for the files, so the rate limit does not apply. */
};

/* Pins the tablet's current files for sending. All log entries up to the index `flushed` must
 * already be in these files. Does not yield. Release the files with tablet_unpin. */
void tablet_pin(struct lsm *lsm, uint64_t flushed, struct sent_tablet *out);
void tablet_unpin(struct sent_tablet *tablet);
/* Appends the tablet's files to a file list, and returns their number. */
size_t tablet_list_files(const struct sent_tablet *tablet, struct buf *list);
/* Sends the encoded checkpoint of a Raft snapshot as STATE elements. */
int tablet_send_state(struct task *task, struct rpc_stream *stream, const struct buf *state,
                      struct err *err) MUST_CHECK;
/* Sends a pinned tablet and its files, throttled to the store's rate limit for replica copies.
 * An urgent tablet is not throttled. Fails if the store shuts down. */
int tablet_send(struct task *task, struct rpc_stream *stream, const struct sent_tablet *tablet,
                struct store *store, struct err *err) MUST_CHECK;
/* Sends the END element, which tells the receiver that the stream is complete. */
int tablet_send_end(struct task *task, struct rpc_stream *stream, struct err *err) MUST_CHECK;

struct received_tablet {
    struct tablet_id id;
    uint64_t flushed;
    const struct kv_schema *schema;
    struct manifest_file *files;
    uint32_t n_files, cap_files;
};

/* An item of the file list. */
struct listed_file {
    uint64_t uid, size_bytes;
    bool is_repeated;           /* An earlier item is the same file, so this one is never kept. */
    bool was_kept;              /* An earlier transfer has delivered it. */
    struct manifest_file *file; /* Its place among the received files, once it has arrived. */
    struct manifest_pin pin;    /* The replica's own copy. Its number is 0 if there is none. */
    struct manifest_file *installed; /* The description of that copy, once it is verified. */
};

struct tablets_in {
    struct store *store;
    /* These are set if the transfer is resumable. `claim` may be NULL even then. */
    struct snapshot_claim *claim;
    uint32_t group;
    struct listed_file *listed;
    size_t n_listed, n_arrived;
    struct arena arena;
    struct buf state;
    struct received_tablet *tablets;
    uint32_t n_tablets, cap_tablets;
    struct lsm_incoming *incoming;
    uint64_t run; /* The sorted run that the file being received belongs to. */
    /* The commit timestamp that overrides the row timestamps of the file being received
     * (lsm_ingest.h), or 0 if there is none. */
    hlc_time stamp;
    bool ended;
    uint64_t kept_bytes, pinned_bytes; /* The sizes of the listed files that the node has. */
    bool is_urgent;                    /* See struct sent_tablet. */
};

void tablets_in_init(struct tablets_in *in, struct store *store);
/* Sets the number of tablets that the stream must contain. */
void tablets_in_expect(struct tablets_in *in, uint32_t n_tablets);
/* Makes the transfer resumable, after in->claim and in->group have been set. Deletes the group's
 * kept files that are not in the file list, and pins its installed files that are. */
int tablets_in_resume(struct task *task, struct tablets_in *in, struct buf_reader list,
                      struct err *err) MUST_CHECK;
/* Verifies the pinned files, and appends the answer to the file list. */
int tablets_in_answer(struct task *task, struct tablets_in *in, struct buf *answer,
                      struct err *err) MUST_CHECK;
/* Receives stream elements up to END. On success, all received files are durable and verified. */
int tablets_in_receive(struct task *task, struct tablets_in *in, struct rpc_stream *stream,
                       struct err *err) MUST_CHECK;
/* Frees the receiver. Pass taken = true if tablets now own the received files. Otherwise the files
 * are deleted, except for those that are still kept files or were installed before. */
void tablets_in_done(struct task *task, struct tablets_in *in, bool taken);

#endif
