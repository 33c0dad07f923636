/* standby_wire.h: the requests of a standby cluster's follower and of `cairnctl standby`. They
 * extend backup_wire.h, and need CLUSTER_ROLE_LEVEL. recovery/standby.md has the rules.
 *
 * These requests come from the administrator:
 *
 *     STATE    nothing                                         -> state
 *     FOLLOW   source (sized), u64 delay in seconds            -> state
 *     HURRY    u64 number, u64 until                           -> state
 *     PROMOTE  u64 the latest applied timestamp to accept      -> state
 *
 * A source has the syntax of backup_schedule.h. HURRY asks the follower to ignore its delay, to
 * apply the files up to `until` and no others, and then to answer. It lapses unless it is repeated
 * every few seconds. These requests come from the follower:
 *
 *     CLAIM    nothing                                         -> state
 *     POLL     nothing                                         -> u64 number, u64 until, u64 since
 *     REPORT   u64 number (0: answers no HURRY), progress (sized), error (sized) -> nothing
 *     MARKED   nothing                                         -> nothing
 *
 *     BEGIN    u64 ts, u8 is reload, u32 level, cluster (sized), origin (backup_origin.h)
 *                                                              -> (u64 storage, u16 shards) x n
 *     OBJECTS  versions of BACKUP_OBJECTS                      -> nothing
 *     PLAN     discarded (sized; u64 storage x n), changed (u64 storage x n)       -> work x n
 *     LOAD     u64 storage, u16 shard, versions, u8 is last    -> nothing
 *     APPLY    nothing                                         -> nothing
 *     CHANGE   u64 storage, u16 shard, versions, u8 is last    -> nothing
 *     COMMIT   nothing                                         -> nothing
 *
 *     work := u64 storage, u16 shards, u16 first shard, u8 enum standby_work
 *
 * CLAIM fences all earlier followers. The requests from BEGIN to COMMIT are one step. The response
 * to BEGIN lists the staged tables that earlier steps have filled, and PLAN discards those that the
 * archive cannot continue. LOAD sends the shards of a staged table in order. APPLY begins the
 * step's transaction, and CHANGE writes in it. Every storage ID is the primary's.
 */
#ifndef CAIRN_BASE_ENCODING_STANDBY_WIRE_H
#define CAIRN_BASE_ENCODING_STANDBY_WIRE_H

#include "base/buf.h"
#include "base/runtime/hlc.h"

enum standby_ask {
    STANDBY_ASK_STATE = 64,
    STANDBY_ASK_FOLLOW,
    STANDBY_ASK_HURRY,
    STANDBY_ASK_PROMOTE,
    STANDBY_ASK_CLAIM,
    STANDBY_ASK_POLL,
    STANDBY_ASK_REPORT,
    STANDBY_ASK_MARKED,
    STANDBY_ASK_BEGIN,
    STANDBY_ASK_OBJECTS,
    STANDBY_ASK_PLAN,
    STANDBY_ASK_LOAD,
    STANDBY_ASK_APPLY,
    STANDBY_ASK_CHANGE,
    STANDBY_ASK_COMMIT,
};

enum standby_work {
    STANDBY_LOAD_ROWS = 1, /* LOAD sends all rows. */
    STANDBY_LOAD_CHANGES,  /* LOAD sends the step's changes. */
    STANDBY_APPLY_CHANGES, /* CHANGE sends the step's changes. */
    STANDBY_APPLY_ROWS,    /* CHANGE sends all rows. It needs BACKUP_ORIGINS_LEVEL. */
};

enum { STANDBY_SOURCE_BYTES = 4096, STANDBY_TEXT_BYTES = 1000 };

/* This is the progress from FOLLOW until the new follower's first REPORT or COMMIT. */
#define STANDBY_STARTING "starting"

/* It is encoded in this order, with a u64 for each number and flag, and with sized texts. */
struct standby_state {
    bool is_standby, is_demoted;
    uint64_t generation, delay_s;
    hlc_time applied_ts;
    hlc_time position; /* It is applied_ts, or 0 if the next step must be a reload. */
    hlc_time goal;     /* The end of an interrupted step that has loaded rows, or 0. */
    uint64_t query_wait_ms;
    uint64_t answered; /* The number of the last HURRY that the follower has answered. */
    uint64_t epoch;    /* It changes with each FOLLOW. */
    /* After a promotion, the source stays until its marker has been written. */
    char source[STANDBY_SOURCE_BYTES];
    char progress[STANDBY_TEXT_BYTES], note[STANDBY_TEXT_BYTES], error[STANDBY_TEXT_BYTES];
    char answer[STANDBY_TEXT_BYTES]; /* The error with which that HURRY has ended, or "". */
    /* The names of the primary's prepared transactions at applied_ts, each sized. */
    struct buf_reader prepared;
};

void standby_state_put(struct buf *out, const struct standby_state *state);
/* Returns false if the input is malformed. out->prepared points into it. */
bool standby_state_take(struct buf_reader in, struct standby_state *out);
/* Copies a sized text. Sets in->bad unless it fits and has no NUL. */
void standby_take_text(struct buf_reader *in, char *out, size_t size);
/* Returns a reader of a sized list, which is empty if in->bad is set. */
struct buf_reader standby_take_list(struct buf_reader *in);

#endif
