/* txn_call.h: a request of a gateway to the leader of a group, and the answer: structs and their
 * bytes.
 *
 * A call carries who asks (transaction, age, isolation), what it already has there (lock epoch,
 * incarnation), which try it is (request number: a repeat is answered from the first), the
 * gateway's clock, and a body whose form belongs to the operation. The same struct is handed to the
 * leader directly when it is local; between nodes it travels as
 *
 *      0  u8 format (1)   1  u8 op           2  u8 isolation   3  u8 class
 *      4  u32 group       8  u32 anchor     12  u32 seq       16  txn id (u32 u32 u64)
 *     32  u64 started    40  u64 session    48  u64 lock epoch
 *     56  u64 incarnation                   64  u64 request   72  u64 clock
 *     80  u64 read_ts    88  u64 time left ns (0: none)       96  u64 lock timeout ns
 *    104  u16 n_void    106  u16 flags     108  u32 from, u32 to x n_void, then the body
 *
 * Bodies:
 *     OPEN     table (varint), mode of table lock (u8) x n: what the statement needs. Fails if the
 *              locks are gone that the call names. Answer: transactions prepared there without an
 *              outcome (u32 u32 u64 each); one byte: too many to name
 *     WRITE    storage, version (varints) write op, wait (u8) n_rows (varint);
 *              shard (varint) key data (sized) x n.            Answer: u8 result x n
 *     LOCK     storage, version, mode, wait, n_rows; shard key x n.
 *              Answer: u8 result x n, with row bytes or the new key (sized) behind CHANGED, MOVED
 *     CHANGE   lock op, lock_creation (u8), storage (varint), schema bytes: a storage appears,
 *              changes or goes with the commit
 *     COMMIT, PREPARE   flags TXN_RESERVED epoch (u32) n_groups (u16) groups, with TXN_GATES the
 *              number (u64) of its table locks, with TXN_CHANGE_SET that. Answer: a txn_answer
 *     PROPOSE  a command (txn_command.h), stamped and proposed.             Answer: a txn_answer
 *     BULK     storage, version, n_rows, schema (sized); shard key data x n. Answer: result x n
 *              `session` is a receipt (txn_command.h) or 0. A repeat gets no results if the first
 *              request has found an existing key
 *     COPY     as BULK; they replace those of earlier fillings, no data deletes. No answer
 *     VOID     schema bytes: the rows of this filling (seq) are taken back
 *     LOOK     nothing: record and outcome as a lease read.                 Answer: a txn_answer
 *     ABORT    nothing: unprepared locks of the transaction go. With one byte, the answer is
 *              whether they lasted until now (u8). A second byte says that the gateway has reported
 *              them to every new leader
 *     CANCEL   TXN_CANCEL_DEADLOCK (u32): ends its waits there, 40P01
 *     UNLOCK   savepoint (u32): locks taken since go; the number of its table locks (u64), if it
 *              has one. Answer: as GATE, or nothing
 *     GATE     table (varint) mode wait (u8) number (u64) of those it has, 0: none: a strong table
 *              lock. Answer: the number (u64) of all that the transaction has in the group.
 *              Further tables (varints) may follow. A leader that has locked these too adds
 *              one byte to its answer
 *     DRAIN    table (varint) version (u32). Answered when nobody is left who wrote under an older
 *              version
 *     GATE_WAIT   as OPEN; answered when they let that pass
 *     KEEP     nothing: the transaction's locks go to the log
 *     KEPT     number (u64) x n of transactions of the same gateway.  Answer: u8 held x n
 *     BATCH    txn_operation.h
 *     SCAN     txn_scan.h
 *     FIRST_SCAN   txn_first_scan.h
 *     ENROLL, CERTIFY, DEFER, END   txn_serial.h
 *     PARK, ADOPT, PARKED           txn_prepared.h
 *     COUNTER  txn_counter_call.h
 *     HISTORY  storage (u64) shard (u16) range, column id (u32) x n. Answer: a page (history.h)
 *     HISTORY_WITHOUT   unavailable groups (sized; u32 each), then as HISTORY
 *     HISTORY_PART   the operation (u8), whether CHANGES_ONLY is forbidden (u8), the end key
 *              (sized, or empty), then the body of that operation. Level 15
 *     COPY_READ   as HISTORY, but a range without `known` begins at the garbage collection
 *              threshold. The flags of the page are followed by the oldest snapshot that its
 *              versions serve (u64), and by what the table is to older ones (u8 enum txn_made).
 *              With HISTORY_HAS_GAPS, the gaps in these versions come next (time_ranges.h)
 *
 * A body of hundreds of kilobytes may travel as the payload of its message instead.
 *
 * The answer: u8 format, u8 status, u8 retry, u8 has long texts, u32 hint, u64 clock, u64 lock
 * epoch, u64 incarnation, error (when status is FAILED), its long texts (err_text.h), body.
 */
#ifndef CAIRN_STORAGE_TXN_TXN_CALL_H
#define CAIRN_STORAGE_TXN_TXN_CALL_H

#include "base/buf.h"
#include "base/cluster_version.h"
#include "storage/kv.h"

enum txn_op {
    TXN_OP_OPEN = 1,
    TXN_OP_WRITE,
    TXN_OP_LOCK,
    TXN_OP_CHANGE,
    TXN_OP_COMMIT,
    TXN_OP_PREPARE,
    TXN_OP_PROPOSE,
    TXN_OP_BULK,
    TXN_OP_VOID,
    TXN_OP_LOOK,
    TXN_OP_ABORT,
    TXN_OP_CANCEL,
    TXN_OP_SCAN,
    TXN_OP_UNLOCK,
    TXN_OP_KEEP,
    TXN_OP_KEPT,
    TXN_OP_GATE,
    TXN_OP_GATE_WAIT,
    TXN_OP_DRAIN,
    TXN_OP_HISTORY,
    TXN_OP_ENROLL = TXN_OP_HISTORY + 2,
    TXN_OP_CERTIFY,
    TXN_OP_DEFER,
    TXN_OP_END,
    TXN_OP_PARK,
    TXN_OP_ADOPT,
    TXN_OP_PARKED,
    TXN_OP_COUNTER = 29,
    TXN_OP_FIRST_SCAN = 40,
    TXN_OP_BATCH = 45,
    TXN_OP_BACKFILL = 50,   /* txn_backfill.h */
    TXN_OP_READ_INDEX = 60, /* txn_read_index.h */
    TXN_OP_CLOCK = 70,      /* clock_service.h */
    TXN_OP_HOLDS = 72,      /* It returns the holds of backups (txn_hold.h). */
    TXN_OP_HISTORY_PART = 73,
    TXN_OP_HISTORY_MARKED = 74, /* As HISTORY_HELD, after a mark (sized; u64). */
    TXN_OP_HISTORY_WITHOUT = 75,
    TXN_OP_HISTORY_HELD = 76, /* As HISTORY, with the rules of kv_hold.h. */
    TXN_OP_COPY_READ = 77,
    TXN_OP_COPY_CONFLICTS = 78,   /* txn_copy_conflicts.h */
    TXN_OP_JOURNAL = 80,          /* txn_journal.h */
    TXN_OP_DELEGATE = 85,         /* txn_delegate_call.h */
    TXN_OP_ADVISORY_HOLDERS = 86, /* kv_advisory.h */
    TXN_OP_RANGE = 90,            /* txn_range.h */
    TXN_OP_RANGE_STATS = 95,      /* txn_range_stats.h */
};
/* deadlock_detected as the first version counts errors: the only reason it was ever sent with. */
enum { TXN_CANCEL_DEADLOCK = 63 };
/* This bit marks the result CHANGED of a KEY SHARE lock that has
 * waited. Only a request with TXN_CALL_SAME_ROW gets it. */
enum { TXN_ROW_WAITED = 0x80 };

/* As the hint of a successful LOCK with TXN_CALL_FOR_WRITE, this says that the table's indexes may
 * leave the group, so that their entries must not be buffered. */
enum { TXN_HINT_INDEXES_MOVE = 1 };
/* As a flag of the only WRITE in a combined request, the first asks for an insert permit (W13). The
 * second is the hint that grants it. */
enum { TXN_WRITE_WANTS_PERMIT = 1, TXN_HINT_PERMIT = 2 };

/* With this flag in the body of a COMMIT or PREPARE, a timestamp (u64) precedes the change set. The
 * leader answers TXN_REFUSED instead of choosing a larger one (U8). */
enum { TXN_COMMIT_HAS_DEADLINE = 0x10000 };

/* With the mode of a TXN_OP_LOCK. */
enum { TXN_LOCK_WITHOUT_ROW = 0x80 };
/* This mode of a TXN_OP_LOCK is one step of kv_follow_key. n_rows is 0.
 * The shard, the key, `until` (u64), whether the row has arrived there at read_ts (u8), and the
 * sequence number of that move (u32, 0 if unknown) follow. The answer is a result (u8), the time
 * (u64) and sequence number (u32) of a move, and the new key or the row. */
enum { TXN_LOCK_FOLLOW = 0x40 };
enum { TXN_WRITE_UNCHANGED = 0x80 }; /* in a WRITE's op: kv_write_unchanged */

enum txn_status {
    TXN_OK,
    TXN_ELSEWHERE, /* not the leader here: hint names it, 0 = unknown. Surely nothing was done */
    TXN_BUSY,      /* leader, but not now (lease, log full, an earlier try still on its way) */
    TXN_REFUSED,   /* COMMIT, PREPARE: the locks are not held in this lock epoch: not proposed */
    TXN_UNSURE,    /* proposed, and its fate is not known here */
    TXN_FAILED,    /* the error says why */
    TXN_MOVED,     /* Nothing was done, and the keys must be routed again (ranges.md, N4). */
};

enum txn_call_flags {
    TXN_CALL_SAME_ROW = 1, /* LOCK: kv_lock_request.same_row */
    /* UNLOCK: the answer ends with one more byte, which is 1 if no write from the savepoint on is
     * left at the leader. */
    TXN_CALL_ASKS_REMOVED = 2,
    /* The gateway no longer logs the transaction's locks in this group (failover.md, G6). */
    TXN_CALL_UNLOGGED = 4,
    /* SCAN, READ_INDEX: any replica may answer (nearest_replica.h). */
    TXN_CALL_AT_REPLICA = 8,
    /* LOCK: the keys are followed by the columns (u64) whose long values the sender ignores. */
    TXN_CALL_UNREAD_COLUMNS = 0x10,
    /* LOCK: the body ends with the statement's sequence number (u32), for
     * kv_lock_request.skips_rewritten. */
    TXN_CALL_SKIPS_REWRITTEN = 0x20,
    /* LOCK: n_rows is 0, and pairs of shard and key follow it. The answer has a byte for each pair,
     * which is 1 if another transaction has written the row. */
    TXN_CALL_FINDS_WRITERS = 0x40,
    /* The body starts with buffered writes (txn_operation.h). */
    TXN_CALL_WITH_WRITES = 0x100,
    /* LOCK: the statement will write the rows, and may buffer that. WRITE: it was buffered. */
    TXN_CALL_FOR_WRITE = 0x200,
    /* The next two flags change the format of a LOCK. With the first,
     * the body is a sequence of sized LOCK bodies, and the answer is OK, GONE or SKIPPED for each
     * key (kv_lock_keys). With both, CHANGED and the row take the place of OK. */
    TXN_CALL_KEY_LISTS = 0x400,
    TXN_CALL_WITH_ROWS = 0x800,
    /* COMMIT, PREPARE, PARK: the leader answers BUSY after txn_call_expiry (R20). */
    TXN_CALL_EXPIRES = 0x1000,
    /* LOCK: TXN_CALL_FOR_WRITE does not apply to CHANGED and MOVED rows. */
    TXN_CALL_UNLESS_CHANGED = 0x2000,
    /* SCAN: the body is a list of scans (txn_scan_list.h). */
    TXN_CALL_SCAN_LIST = 0x80,
    /* No other request of the session waits for a lock while this one does (L5). */
    TXN_CALL_ONLY_WAIT = 0x4000,
    /* OPEN, FIRST_SCAN: the snapshot may be below the clocks of the leader and the sender (R22). */
    TXN_CALL_BELOW_COMMITS = 0x8000,
};

struct txn_call {
    uint8_t op;
    uint8_t isolation;
    uint8_t class_;
    uint32_t group;
    uint32_t anchor_group;
    uint32_t seq; /* writes carry it; reads inside the request see everything before */
    struct kv_txn_id txn;
    uint64_t started;
    uint64_t session;
    uint64_t lock_epoch; /* 0 = no lock there yet */
    uint64_t incarnation;
    uint64_t request;
    hlc_time clock;
    hlc_time read_ts;
    uint64_t deadline_ns; /* local monotonic; 0 = none */
    uint64_t lock_timeout_ns;
    uint16_t n_void;
    uint16_t flags; /* enum txn_call_flags */
    const struct kv_seq_range *voided;
    const uint8_t *body;
    size_t body_len;
    /* The bytes with which the response to a LOCK begins, or NULL. The leader sets this for a step
     * of FIRST_SCAN, and it is never sent. */
    const struct buf *answer_prefix;
    uint64_t lease_since_us; /* From kv_txn_require_lease, or 0. It is never sent. */
    bool is_replay; /* A new leader repeats an operation that has succeeded. It is never sent. */
    const struct kv_client *lock_holder; /* The session whose locks fence the commit, or NULL. */
};

struct txn_result {
    uint8_t status; /* enum txn_status */
    uint8_t retry;  /* enum kv_retry, with FAILED */
    uint32_t hint;
    hlc_time clock;
    uint64_t lock_epoch;
    uint64_t incarnation;
    struct buf body;
};

/* Returns whether the effects of the operation exist only in the leader's lock table. */
static inline bool txn_op_changes_locks(uint8_t op)
{
    return op == TXN_OP_WRITE || op == TXN_OP_LOCK || op == TXN_OP_CHANGE || op == TXN_OP_BATCH ||
           op == TXN_OP_FIRST_SCAN || op == TXN_OP_UNLOCK;
}

/* Returns the highest timestamp at which the call may take effect. */
hlc_time txn_call_expiry(const struct txn_call *call);
void txn_call_encode(const struct txn_call *call, uint64_t now_ns, struct buf *out);
/* Memory from the arena; the body borrows from `bytes`. */
int txn_call_decode(const uint8_t *bytes, size_t len, uint64_t now_ns, struct arena *arena,
                    struct txn_call *out, struct err *err) MUST_CHECK;
/* err: with FAILED. */
void txn_result_encode(const struct txn_result *result, const struct err *err, struct buf *out);
/* Returns the code of the error carried (also put into err), 0 if none. The body is copied. */
int txn_result_decode(const uint8_t *bytes, size_t len, struct txn_result *out,
                      struct err *err) MUST_CHECK;

void txn_err_put(struct buf *out, const struct err *err);
/* Returns its code. */
int txn_err_take(struct buf_reader *in, struct err *err);

#endif
