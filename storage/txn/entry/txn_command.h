/* txn_command.h: what a log entry of a group says, and what its apply answers: codecs. Pure.
 *
 * Every entry starts with (little endian)
 *
 *      0  u8 format (1)     1  u8 kind         2  u16 flags       4  u32 TXN_RESERVED
 *      8  u32 gateway      12  u32 boot epoch 16  u64 number of the transaction
 *     24  u64 session      32  u32 staging epoch                  36  u32 anchor group
 *     40  u64 ts           48  u64 stamp      56  u16 n_groups    58  u16 zero   60  u32 n_items
 *     64  u32 group x n_groups, item x n_items
 *
 * ts: COMMIT commit_ts, PREPARE prepare_ts, CAS commit_ts, GC threshold. stamp: the proposer's
 * clock, for ages.
 *
 *     item   := storage, shard (varints) mode op (u8) key, data (varint length and bytes)
 *               COMMIT, PREPARE, BULK, SPILL (rows of the side tablet, txn_spill.h), SETTLE,
 *               KEEP (locks alone, but for a parked transaction)
 *     finish := u8 what, u8 outcome, u8 at_anchor, txn id, session, epoch, anchor, ts
 *               FINISH: instead of items
 *             | u8 what + 0x80 (+ 0x40 if at_anchor), gateway, boot epoch, the number rotated left
 *               by 8 bits (varints), and for a resolve: epoch, anchor (varints), u64 ts (0: abort)
 *
 * A finish can have the second, compact form, and resolves can precede a command:
 *
 *      0  u8 format (2)     1  u8 kind (FINISH)     2  varint count, finish x count (sized),
 *                                                      then a command of format 1, or nothing
 *
 * A prepared row set is kept in the state store as the very bytes of its PREPARE entry, and behind
 * them the lowest timestamp it was ever prepared at (u64).
 *
 *     answer := u8 verdict, u32 epoch, u64 ts, u32 TXN_RESERVED, u64 first, u16 n_groups,
 *               u32 x n_groups
 *
 * State store: first byte of the key, then the transaction (gateway, boot epoch, number, big
 * endian):
 *     'P' prepared rows     'R' record (anchor)     'M' resolve marker     'F' forbid
 *     'S' + gateway, boot epoch, slot: outcome      'I' next storage id
 *     'B' + storage: bulk rows of a running transaction    'H' rows held in a side tablet
 *     'K' locks kept over a change of leader: the bytes of their KEEP entry
 *     'A', 'D': the holds of backups, and the drops that they defer (txn_hold.h)
 *     'L' + table: read leases may exist (the length of the value is their kind, read_leases.h)
 *     'Y' + storage: since when it is there (u64) and how it came (u8 enum txn_made)
 *     'V' + storage: the table from which resharding copied it (txn_copy.h)
 *     'J' + job: its fence and its garbage collection hold (txn_stage.h)
 *     'U' + storage, job: a hold on one table (txn_table_hold.h)
 *     'Q', 'Q' + storage: the times above the threshold that cannot be read (txn_gaps.h)
 *     'N' + node: the fence of a gateway (txn_fence.h)
 *     'E', 'O', 'T': key ranges and their moves (txn_range.h)
 *     'W', 'X', 'Z': the change journal (txn_journal.h)
 *
 * Table locks (gates) are kept locks with TXN_GATES. All that a transaction has in a group lie in
 * its one 'K' value, each item with the sequence number (u32) it was closed under. An entry
 * replaces the value whose number it names in ts (0: none) and is refused if another stands there;
 * its own number, put into ts when it is kept, is the index of its log entry. COMMIT and PREPARE
 * with TXN_GATES name that number (u64) in their first item. An entry with TXN_ADDS omits the items
 * of the value that it replaces, and has the same effect as the entry that would repeat them.
 */
#ifndef CAIRN_STORAGE_TXN_TXN_COMMAND_H
#define CAIRN_STORAGE_TXN_TXN_COMMAND_H

#include "base/buf.h"
#include "storage/kv.h"
#include "storage/tablet/place.h"

enum txn_kind {
    TXN_COMMIT = 1, /* one group: rows and locks and outcome in one entry */
    TXN_PREPARE,
    TXN_FINISH, /* a batch: resolves, records and markers that may go */
    TXN_CAS,    /* compare-and-set of the record from STAGING under an epoch */
    TXN_ASK,    /* what became of a transaction? If nobody knows: aborted, from now on */
    TXN_FORBID,
    TXN_BULK,      /* rows of a private storage */
    TXN_BULK_DROP, /* its tablets go again */
    TXN_ALLOC,     /* storage ids */
    TXN_GC,
    TXN_SPILL,      /* provisional rows of a big transaction, ahead of its commit; epoch: which
                       batch */
    TXN_SPILL_DROP, /* they go again: nobody will commit them */
    TXN_SETTLE,     /* after its commit: spilled rows into their tablets */
    TXN_KEEP,       /* locks that stay when the leader changes */
    TXN_LEASE,      /* Writes or removes the 'L' key of a table (read_leases.h). */
    TXN_STAGE,      /* Acts on the staged tablets of a job (txn_stage.h). */
    TXN_HOLD,       /* Writes a hold of a backup (txn_hold.h). */
    TXN_CHUNK,      /* Stores a part of a change set (txn_journal.h). */
    TXN_TRIM,       /* Drops old segments of the change journal. */
    TXN_FENCE,      /* Sets the fences of gateways (txn_fence.h). */
    TXN_RANGE,      /* Splits, merges or moves key ranges (txn_range.h). */
    TXN_ENLIST,     /* Adds a group to the change journal (txn_journal.h). */
    TXN_KIND_LAST = TXN_ENLIST,
};

enum { LOCK_SHARD_CHANGES = 0xffff };

/* What a provisional value does when it is committed. CREATE, ALTER and DROP stand on the row
 * (storage, LOCK_SHARD_CHANGES, "") and carry an encoded schema. */
enum lock_op {
    LOCK_OP_NONE,
    LOCK_OP_PUT,
    LOCK_OP_DELETE,
    LOCK_OP_CREATE,
    LOCK_OP_ALTER,
    LOCK_OP_DROP,
    LOCK_OP_SPILL,  /* in entries only: the rest of the transaction's rows is in its side tablet */
    LOCK_OP_GATES,  /* in entries only: the number of its table locks */
    LOCK_OP_PARKED, /* in entries only, as their first item: txn_prepared_set.h */
    LOCK_OP_ANNEX,  /* in SPILL and SETTLE entries only: txn_ingest.h */
    LOCK_OP_CHANGE_SET, /* in entries only, as their last item: txn_journal.h */
};

enum txn_flag {
    TXN_AT_ANCHOR = 1,     /* PREPARE: the record goes with it */
    TXN_TO_COMMITTED = 2,  /* CAS: otherwise to ABORTED */
    TXN_LAST = 4,          /* SETTLE: nothing is left in the side tablet */
    TXN_FREES = 8,         /* COMMIT, PREPARE: storages go with it; a full disk takes it if small */
    TXN_GATES = 16,        /* KEEP: table locks; COMMIT, PREPARE: they are named */
    TXN_ANNEXES = 32,      /* SPILL: it may fill some; the last SETTLE: some are adopted */
    TXN_VERSIONS = 64,     /* BULK: the rows have commit timestamps (txn_copy.h) */
    TXN_CHANGE_SET = 128,  /* COMMIT, PREPARE: a change set is filed here */
    TXN_ADDS = 256,        /* KEEP: the items follow those of the replaced value */
    TXN_FLAGS_KNOWN = 511, /* an entry with others is a later version's */
};

enum txn_verdict {
    TXN_NONE,      /* nothing known */
    TXN_COMMITTED, /* at ts */
    TXN_ABORTED,
    TXN_PREPARED, /* at ts under epoch */
    TXN_STAGING,  /* the record says: undecided, epoch and groups */
    TXN_FORBIDDEN,
    TXN_STALE, /* the entry was built from a state that has changed since */
    TXN_NEWER, /* a prepare or record of a newer staging epoch stands */
    TXN_GONE,  /* the session has gone on: aborted if it is still prepared anywhere */
    TXN_DONE,  /* FINISH, BULK, GC, ALLOC */
};

enum txn_finish_what {
    TXN_RESOLVE = 1,
    TXN_DROP_RECORD,
    TXN_DROP_MARKER,
    TXN_DROP_FORBID,
    TXN_DROP_KEPT, /* locks of a TXN_KEEP */
};

/* The mode of a CREATE's item. */
enum txn_made {
    TXN_MADE_UNNOTED = KV_LOCK_UPDATE, /* only in logs of store format 1: leaves no 'Y' */
    TXN_MADE,           /* This value and the next ones have the order of enum lock_creation. */
    TXN_MADE_REWRITTEN, /* its rows were in another storage before */
    TXN_MADE_FROZEN,    /* Older snapshots read it as of its creation. */
};

struct txn_item {
    uint64_t storage;
    uint16_t shard;
    uint8_t mode; /* enum kv_lock_mode, txn_made; kv_table_lock in TXN_GATES' */
    uint8_t op;   /* enum lock_op */
    uint32_t key_len, data_len;
    const uint8_t *key, *data;
};

struct txn_finish {
    uint8_t what;    /* enum txn_finish_what */
    uint8_t outcome; /* TXN_COMMITTED or TXN_ABORTED */
    bool at_anchor;  /* RESOLVE: decides the record too, if it is still staging */
    struct kv_txn_id txn;
    uint64_t session;
    uint32_t epoch;
    uint32_t anchor_group;
    hlc_time ts;
};

/* The first fills four bytes of entries, requests and answers, and release 0.15 refuses a commit
 * with any other value. A gateway prepares only once, in the first epoch. */
enum { TXN_RESERVED = 1, TXN_FIRST_EPOCH = 1 };

struct txn_command {
    uint8_t kind;
    uint16_t flags;
    struct kv_txn_id txn;
    uint64_t session;
    uint32_t epoch;
    uint32_t anchor_group;
    hlc_time ts;
    hlc_time stamp;
    uint16_t n_groups;
    uint32_t n_items;
    const uint8_t *groups; /* little endian u32s */
    struct buf_reader items;
    /* Where it is applied, not among its bytes: the index of its log entry; does this node lead? */
    uint64_t index;
    bool led;
};

enum { TXN_COMMAND_HEADER = 64, TXN_GROUPS_MAX = 1 + PLACE_DATA_GROUPS_MAX };

/* This bit marks a group in the list of a PREPARE, a record or an
 * answer. The group had prepared before the record was written (transactions.md, C11). */
enum { TXN_GROUP_EARLY = 0x8000 };
_Static_assert((int)TXN_GROUPS_MAX < (int)TXN_GROUP_EARLY, "the bit is not part of a group ID");

/* Writes header and groups; items follow by txn_item_put / txn_finish_put. */
void txn_command_begin(struct buf *out, const struct txn_command *command, const uint32_t *groups);
/* What is known later than the rest of the header, into bytes already encoded. */
void txn_command_set_ts(struct buf *command, hlc_time ts);
void txn_command_set_stamp(struct buf *command, hlc_time stamp);
void txn_command_set_session(struct buf *command, uint64_t session);
void txn_command_set_items(struct buf *command, uint32_t n_items);
uint16_t txn_command_flags(const struct buf *command);
/* Its apply has annexes adopted. */
bool txn_command_adopts(const uint8_t *bytes, size_t size);
/* On a full disk transactions must still be able to end, what they left to go, and tables to be
 * dropped: there may be no other way to make room. */
bool txn_command_frees(const struct buf *command);
/* False: not a command of this version. */
bool txn_command_decode(const uint8_t *bytes, size_t size, struct txn_command *out);
void txn_item_put(struct buf *out, const struct txn_item *item);
/* Without its data, which follow; then buf_end_sized with what this returns. */
size_t txn_item_begin(struct buf *out, const struct txn_item *item);
bool txn_item_take(struct buf_reader *in, struct txn_item *item);
void txn_finish_put(struct buf *out, const struct txn_finish *finish);
/* It omits the session, which no replica uses. */
void txn_finish_put_compact(struct buf *out, const struct txn_finish *finish);
bool txn_finish_take(struct buf_reader *in, struct txn_finish *finish);
/* Returns whether resolves may precede this command in its log entry. */
bool txn_command_can_carry(const uint8_t *bytes, size_t size);
/* Begins a log entry with `count` encoded resolves. */
void txn_resolves_put(struct buf *out, const struct buf *items, uint32_t count);
/* If the entry begins with resolves, takes them as a FINISH command and returns true. */
bool txn_resolves_take(struct buf_reader *entry, struct txn_command *out);

struct txn_answer {
    uint8_t verdict; /* enum txn_verdict */
    uint32_t epoch;
    hlc_time ts;
    uint64_t first; /* ALLOC, and a repeated BULK */
    hlc_time young; /* when the newest storage appeared that the entry made; not among its bytes */
    uint16_t n_groups;
    uint16_t groups[TXN_GROUPS_MAX];
};

/* Makes an empty answer, without the cost of zeroing `groups`. */
void txn_answer_init(struct txn_answer *answer);
void txn_answer_put(struct buf *out, const struct txn_answer *answer);
bool txn_answer_decode(const uint8_t *bytes, size_t size, struct txn_answer *out);

/* ---- what lies in the state store ---- */

enum { TXN_KEY_MAX = 17 };

/* The `session` of a BULK entry is a receipt that makes it idempotent: an
 * increasing number, the sender's lane, and a bit that says that no key existed. A lane has one
 * request in flight. The answer to a repeated entry has the lane's last receipt in `first`. */
enum { TXN_BULK_LANES = 16, TXN_RECEIPT_ALL_NEW = 1 };
#define TXN_RECEIPT(number, lane) (((uint64_t)(number) * TXN_BULK_LANES + (lane)) << 1)
#define TXN_RECEIPT_LANE(receipt) (((receipt) >> 1) % TXN_BULK_LANES)

/* Value of a 'B' key: whose bulk rows a storage holds. Rows of filling f have the timestamp 2 f,
 * below every reading; what rolls them back has 2 f + 1. */
struct txn_bulk {
    struct kv_txn_id txn;
    uint32_t filling; /* TXN_BULK_DROPPED: the tablets are gone and may not come again */
    hlc_time stamp;
    bool has_versions; /* The rows have commit timestamps instead. It may be omitted if false. */
    uint64_t receipts[TXN_BULK_LANES]; /* Those of the last entries. Trailing zeros are omitted. */
};
#define TXN_BULK_DROPPED UINT32_MAX
void txn_bulk_put(struct buf *out, const struct txn_bulk *bulk);
bool txn_bulk_decode(const uint8_t *bytes, size_t size, struct txn_bulk *out);

/* Value of an 'H' key: the side tablet of a big transaction, and how far it is. */
struct txn_held {
    uint64_t storage;
    uint32_t batches;      /* SPILL entries applied */
    hlc_time ts;           /* 0: not committed here (yet); else its rows are on their way home */
    uint16_t n_void;       /* once committed: sequence ranges that were rolled back */
    const uint8_t *voided; /* little endian u32 from, to */
    uint16_t n_annexes;    /* stored only where there are some */
    const uint8_t *annexes; /* txn_ingest.h */
};
enum { TXN_ANNEX_BYTES = 18, TXN_ANNEXES_MAX = 64 };
void txn_held_put(struct buf *out, const struct txn_held *held);
bool txn_held_decode(const uint8_t *bytes, size_t size, struct txn_held *out);

struct txn_record {
    uint8_t status; /* TXN_STAGING, TXN_COMMITTED, TXN_ABORTED */
    uint32_t epoch;
    hlc_time ts;
    hlc_time stamp;
    uint64_t session;
    uint16_t n_groups;
    const uint8_t *groups; /* little endian u32s */
};
struct txn_slot {
    uint64_t number;
    uint8_t outcome;
    hlc_time ts;
    uint64_t session; /* with the order of the commit in its lower bits */
};
struct txn_marker {
    uint8_t outcome;
    uint32_t epoch;
    uint32_t anchor_group;
    hlc_time ts;
    hlc_time stamp;
};
struct txn_forbid {
    uint32_t epoch;
    hlc_time stamp;
};

/* Return the key's length. */
uint32_t txn_key_make(uint8_t *key, char letter, const struct kv_txn_id *txn);
uint32_t txn_key_slot(uint8_t *key, const struct kv_txn_id *txn, uint64_t session);
uint32_t txn_key_storage(uint8_t *key, char letter, uint64_t storage);
/* The transaction a P, R, M, F, H or K key names. */
bool txn_key_read(const uint8_t *key, size_t len, struct kv_txn_id *txn);

void txn_record_put(struct buf *out, const struct txn_record *record);
bool txn_record_decode(const uint8_t *bytes, size_t size, struct txn_record *out);
void txn_slot_put(struct buf *out, const struct txn_slot *slot);
bool txn_slot_decode(const uint8_t *bytes, size_t size, struct txn_slot *out);
void txn_marker_put(struct buf *out, const struct txn_marker *marker);
bool txn_marker_decode(const uint8_t *bytes, size_t size, struct txn_marker *out);
void txn_forbid_put(struct buf *out, const struct txn_forbid *forbid);
bool txn_forbid_decode(const uint8_t *bytes, size_t size, struct txn_forbid *out);

#endif
