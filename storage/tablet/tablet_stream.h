/* tablet_stream.h: whole tablets from one node to another, as elements of a stream. Snapshots of
 * groups (group_snapshot.c) and copies of single tablets (group_repair.c) are made of them.
 *
 *     elements  u8 kind, then:
 *       STATE  -                     payload: checkpoint bytes, in pieces (snapshots alone)
 *       TABLET u64 storage | u16 shard | u64 flushed | u32 files | sized schema (kv_schema_encode)
 *       FILE   u64 run [| u64 stamp] a file of the last tablet begins; stamp: lsm_ingest.h, level 9
 *       DATA   -                     payload: its next bytes
 *       CLOSE  -                     it is complete
 *       END    -
 *
 * Who sends reads every file whole and checks its sums first: nobody gets what its owner could not
 * read himself. Who receives checks again what has reached his disk.
 */
#ifndef CAIRN_STORAGE_TABLET_TABLET_STREAM_H
#define CAIRN_STORAGE_TABLET_TABLET_STREAM_H

#include <stdatomic.h>

#include "base/arena.h"
#include "base/rpc/rpc.h"
#include "storage/lsm/lsm.h"

struct store;

struct sent_tablet {
    struct tablet_id id;
    uint64_t flushed;
    struct buf schema;
    struct lsm_snapshot *files;
};

/* Everything up to `flushed` must be in its files. Does not wait. */
void tablet_pin(struct lsm *lsm, uint64_t flushed, struct sent_tablet *out);
void tablet_unpin(struct sent_tablet *tablet);
int tablet_send_state(struct task *task, struct rpc_stream *stream, const struct buf *state,
                      struct err *err) MUST_CHECK;
/* At the store's rate for copies; ends when it closes. */
int tablet_send(struct task *task, struct rpc_stream *stream, const struct sent_tablet *tablet,
                struct store *store, struct err *err) MUST_CHECK;
/* This was all. */
int tablet_send_end(struct task *task, struct rpc_stream *stream, struct err *err) MUST_CHECK;

struct got_tablet {
    struct tablet_id id;
    uint64_t flushed;
    const struct kv_schema *schema;
    struct manifest_file *files;
    uint32_t n_files, cap_files;
};

struct tablets_in {
    struct lsm_node *node;
    const _Atomic bool *stopping;
    struct arena arena;
    struct buf state;
    struct got_tablet *tablets;
    uint32_t n_tablets, cap_tablets;
    struct lsm_incoming *incoming;
    uint64_t run;   /* of the file that is coming in */
    hlc_time stamp; /* likewise; 0: none */
    bool ended;
};

void tablets_in_init(struct tablets_in *in, struct lsm_node *node, const _Atomic bool *stopping);
/* How many will come. */
void tablets_in_expect(struct tablets_in *in, uint32_t n_tablets);
/* Until END; files are durable and verified then. */
int tablets_in_receive(struct task *task, struct tablets_in *in, struct rpc_stream *stream,
                       struct err *err) MUST_CHECK;
/* taken: the files belong to tablets now; else they are removed. */
void tablets_in_done(struct task *task, struct tablets_in *in, bool taken);

#endif
