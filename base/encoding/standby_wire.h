/* standby_wire.h: the requests of a standby cluster's follower and of `cairnctl standby`. They
 * extend backup_wire.h. recovery/standby.md has the rules.
 *
 * These requests come from the administrator:
 *
 *     STATE    nothing                                         -> state
 *     FOLLOW   source (sized), u64 delay in seconds            -> state
 *     HURRY    u64 number, u64 until                           -> state
 *     PROMOTE  u64 the latest applied timestamp to accept      -> state
 *
 * The last three can end with a u8. For FOLLOW, it says whether another
 * history may replace the data. For HURRY and the response to POLL, it is an enum standby_aim. For
 * PROMOTE, it says whether to detach, and a second u8 says whether to start the staged streams.
 *
 * A source has the syntax of backup_schedule.h. HURRY asks the follower to ignore its delay, to
 * apply the files up to `until` and no others, and then to answer. It lapses unless it is repeated
 * every few seconds. These requests come from the follower:
 *
 *     CLAIM    nothing                                         -> state
 *     POLL     nothing                                         -> u64 number, u64 until, u64 since
 *     REPORT   u64 number (0: answers no HURRY), progress (sized), error (sized) -> nothing
 *     SUCCESSOR  the ID in the next marker (sized)             -> nothing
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
    STANDBY_ASK_SUCCESSOR,
};

/* What the follower does before it answers a HURRY. Each aim includes the earlier ones. */
enum standby_aim : uint8_t {
    STANDBY_AIM_FILES,      /* It applies the files. */
    STANDBY_AIM_MARKER,     /* It writes the marker, unless another cluster has done so. */
    STANDBY_AIM_EXPIRY,     /* It waits until the old primary acknowledges no more writes. */
    STANDBY_AIM_FINAL_FILE, /* It waits for the final file, if the old primary is running. */
};

enum standby_work : uint8_t {
    STANDBY_LOAD_ROWS = 1, /* LOAD sends all rows. */
    STANDBY_LOAD_CHANGES,  /* LOAD sends the step's changes. */
    STANDBY_APPLY_CHANGES, /* CHANGE sends the step's changes. */
    STANDBY_APPLY_ROWS,    /* CHANGE sends all rows. */
};

enum { STANDBY_SOURCE_BYTES = 4096, STANDBY_TEXT_BYTES = 1000 };

/* This is the progress from FOLLOW until the new follower's first REPORT or COMMIT. */
#define STANDBY_STARTING "starting"
/* The error begins with one of these texts if FOLLOW lacks the confirmation to replace the data. */
#define STANDBY_OTHER_HISTORY "the archive belongs to the unrelated cluster"
#define STANDBY_AHEAD "the source has older data than this standby"
/* This error ends by itself if the source catches up. */
#define STANDBY_AHEAD_SO_FAR STANDBY_AHEAD ", and is a standby too"

/* If a session has this setting, a schedule ends although its standbys cannot be told. */
#define STANDBY_ACCEPT_LOSS_SETTING "cairn.accept_loss"

/* It is encoded in this order, with a u64 for each number and flag, and with sized texts. */
struct standby_state {
    bool is_standby, is_demoted;
    uint64_t generation, delay_s;
    hlc_time applied_ts;
    hlc_time position; /* It is applied_ts, or 0 if the next step must be a reload. */
    hlc_time goal;     /* The end of an interrupted step that has loaded rows, or 0. */
    /* How long a step waits for the queries that block it, or 0 if a HURRY wants more files. */
    uint64_t query_wait_ms;
    uint64_t answered; /* The number of the last HURRY that the follower has answered. */
    uint64_t epoch;    /* It changes with each FOLLOW. */
    /* After a promotion, the source stays until its marker has been written. */
    char source[STANDBY_SOURCE_BYTES];
    char progress[STANDBY_TEXT_BYTES], note[STANDBY_TEXT_BYTES], error[STANDBY_TEXT_BYTES];
    char answer[STANDBY_TEXT_BYTES]; /* The error with which that HURRY has ended, or "". */
    /* The names of the primary's prepared transactions at applied_ts, each sized. */
    struct buf_reader prepared;
    /* cluster_role.h explains the remaining fields. */
    bool is_detached, is_source_standby, is_source_final;
    hlc_time primary_ts;
    uint64_t lease_ms; /* The duration of a primary's write lease. */
    char successor[33];
};

void standby_state_put(struct buf *out, const struct standby_state *state);
/* Returns false if the input is malformed. out->prepared points into it. */
bool standby_state_take(struct buf_reader in, struct standby_state *out);
/* Returns the u8 with which a message may end, or 0. */
uint8_t standby_take_option(struct buf_reader *in);
bool standby_error_is_other_history(const char *error);
/* Returns whether the standby has data of its source that are not newer than `until`. */
bool standby_state_is_promotable(const struct standby_state *state, hlc_time until);
/* Copies a sized text. Sets in->bad unless it fits and has no NUL. */
void standby_take_text(struct buf_reader *in, char *out, size_t size);
/* Returns a reader of a sized list, which is empty if in->bad is set. */
struct buf_reader standby_take_list(struct buf_reader *in);

#endif
