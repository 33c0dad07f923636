/* lock_table.h: the rows that transactions hold at one group's leader: locks, waiters, provisional
 * values. Pure.
 *
 * A row is named (storage, shard, key). It has holders (a transaction and a mode), waiters in order
 * of arrival, and at most one writer with its provisional values, newest first, each under the
 * sequence number of its statement. Rows of one (storage, shard) lie in a skip list, so a scan can
 * ask what is provisional or prepared in a span.
 *
 * A lock_txn is what this leader knows of a transaction: ACTIVE (unreplicated locks), PUBLISHED
 * (its prepare_ts or commit_ts is chosen and the entry is on its way), PREPARED (the entry is
 * applied, the outcome open). Readers at or above prep_ts of a published or prepared writer wait
 * for its end (lock_watch).
 *
 * Modes conflict as PostgreSQL's row locks do: the numbers of kv_lock_mode sum above 4.
 *
 * The row (storage, LOCK_SHARD_CHANGES, "") stands for the storage as a whole. Its modes are those
 * of table locks (enum kv_table_lock, and LOCK_CHANGE for who changes the schema), with a holder
 * for each. Who reads or writes rows only notes that in his lock_txn (lock_use) as long as nobody
 * has or wants a strong lock: then the row does not exist. Who asks for one makes holders of the
 * users first (lock_uses_show), so that it queues behind them. PostgreSQL's fast path.
 *
 * Invariants
 * 1. Only holders of one family conflict. Only a holder of NO KEY UPDATE or UPDATE is its writer.
 * 2. A request waits if it conflicts with a holder; that a waiter is in the way matters to table
 * locks alone, as in PostgreSQL.
 * 3. Who waits is granted the lock when no holder conflicts any more, nor a waiter that came
 * earlier; those do not matter to who holds the row already: an upgrade goes first.
 * 4. A row exists as long as it has a holder or a waiter. A lock_txn's rows go with it
 * (lock_txn_end).
 * 5. Order of grants is order of arrival; nothing depends on addresses.
 * 6. Rows of a transaction that spilled are here or in its side tablet, or in both. Whoever could
 * meet one looks there first and has it put back (lock_restore); `moves` tells whether any left
 * the table meanwhile.
 *
 * The table belongs to the group's core. It calls `woken` for each waiter or watcher that need not
 * wait any more; the callback may not change the table. After PostgreSQL's lmgr README and
 * CockroachDB's lock table.
 */
#ifndef CAIRN_STORAGE_TXN_LOCK_TABLE_H
#define CAIRN_STORAGE_TXN_LOCK_TABLE_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/hashmap.h"
#include "base/list.h"
#include "base/prng.h"
#include "storage/txn/entry/txn_command.h"
#include "storage/txn/group/lock_summary.h"
#include "storage/txn/group/replaced_rows.h"

enum { LOCK_LEVELS = 12 };

/* A mode of storages' rows beside those of table locks: conflicts with itself alone. */
enum { LOCK_CHANGE = KV_ACCESS_EXCLUSIVE + 1 };

#define LOCK_ANY_TABLE UINT64_MAX

enum lock_phase { LOCK_ACTIVE, LOCK_PUBLISHED, LOCK_PREPARED };

/* What a new physical table is to older snapshots (S18). The numbers are sent. */
enum lock_creation { LOCK_CREATES_EMPTY, LOCK_CREATES_REWRITTEN, LOCK_CREATES_FROZEN };

struct lock_value {
    struct lock_value *older;
    uint32_t seq;
    uint8_t op;       /* enum lock_op */
    uint8_t creation; /* enum lock_creation */
    uint32_t len;
    const uint8_t *data; /* PUT: row; DELETE: the key it moved to (len 0: none); else a schema. The
                            transaction's arena */
};

struct lock_row {
    struct lock_space *space;
    struct list holders; /* of struct lock_holder */
    struct list waiters; /* of struct lock_waiter */
    struct lock_txn *writer;
    struct lock_value *value; /* newest; NULL when the writer rolled all back */
    uint32_t key_len;
    uint8_t level;
    uint16_t summary_slot;
    const uint8_t *key;
    struct lock_row *next[];
};

/* What a row lock was before it became stronger: a rollback goes back to it. */
struct lock_weaker {
    uint8_t mode;
    uint32_t until; /* sequence number of the statement that asked for more */
    struct lock_weaker *weaker;
};

struct lock_holder {
    struct lock_txn *txn;
    struct lock_row *row;
    uint8_t mode;
    bool spilled; /* the row and its values are in the side tablet too */
    bool again;   /* something of the row was spilled before, if only what was rolled back */
    uint8_t write_mark; /* See txn_announce_write. */
    uint32_t seq; /* of the statement that took it */
    struct lock_weaker *weaker;
    struct list_node row_link, txn_link;
};

struct lock_space {
    struct lock_table *table;
    uint64_t storage;
    uint16_t shard;
    uint32_t count;
    struct lock_row *head[LOCK_LEVELS];
    /* Where the last search ended, the rows before it on each level (NULL: the head): a row is
     * looked for several times, and then the one behind it. */
    struct lock_row *before[LOCK_LEVELS];
};

/* Rows of a storage were read for locking or written: a weak table lock. */
struct lock_use {
    uint64_t storage;
    uint32_t version; /* of the table, as the gateway knew it; 0: wrote to an index so far */
    uint32_t seq;
    uint8_t mode;
};

struct lock_txn {
    struct kv_txn_id id;
    uint64_t
        incarnation;  /* unique in the table: a transaction whose locks were dropped gets another */
    /* The lock epoch and incarnation by which the gateway knows restored locks, or zeros. */
    uint64_t first_epoch, first_incarnation;
    bool is_unlogged;           /* Its gateway cannot restore it (failover.md, G6). */
    uint32_t unlogged_requests; /* The requests in progress that a handover must not interrupt. */
    uint64_t started; /* age: smaller is older */
    uint64_t session;
    uint8_t isolation;
    uint8_t phase; /* enum lock_phase */
    bool recovering;
    bool has_change_set; /* Whether its commit files a change set in this group. */
    uint32_t lost_group; /* The group without a quorum at which recovery last failed, or 0. */
    bool one_group; /* published by a one-group commit: its outcome has that very timestamp */
    bool is_undecided; /* It is counted in the summary's undecided_count. */
    bool is_resolve_queued; /* The leader has had its commit notice. */
    bool is_released;       /* It has committed at outcome_ts, and holds no rows any more. */
    uint32_t epoch; /* staging epoch once published */
    uint32_t seq;   /* of the request served last: locks taken meanwhile are its */
    uint32_t anchor_group;
    hlc_time prep_ts;
    hlc_time outcome_ts;   /* set before its end: commit_ts, 0 = aborted or not known here */
    uint64_t published_ns; /* the driver's: when its outcome became open */
    uint64_t lock_count;
    struct lock_use *uses; /* the transaction's arena */
    uint32_t n_uses, cap_uses;
    bool uses_unknown;    /* prepared before this leadership, its rows in a side tablet */
    struct list waits;    /* of struct lock_waiter: this transaction's */
    struct list holders;  /* of struct lock_holder, oldest first */
    struct list watchers; /* of struct lock_watch */
    struct arena arena;
    size_t bytes;
    uint64_t request; /* last request served, and its answer: a repeat is answered from it */
    uint64_t running; /* request being served now; 0 = none, or one of this node's own */
    struct buf reply;
    uint64_t buffered_applied; /* The number of the last buffered write that was applied. */
    uint32_t rollback_count;   /* The number of rollbacks to a savepoint that it has requested. */
    void *proposal; /* the driver's, while an entry of it is on its way */
    uint64_t spill; /* storage of its side tablet; 0 = it has none */
    uint32_t spill_batches;
    struct buf released; /* u32 from, u32 to: statements whose locks there were given back */
    uint64_t spill_mask; /* which (storage, shard) it may hold: lock_spill_bit */
    struct spill_filter *spill_filter; /* See spill_filter.h. It may be NULL. */
    bool has_spilled_early; /* It first spilled because the node was short of memory. */
    bool spilling;       /* rows are on their way there */
    const struct txn_claim *claim; /* the driver's: rows it holds on their way there (B7) */
    struct arena *heir;  /* takes the memory of the values when the transaction ends, if set */
    bool settling;       /* committed at outcome_ts; rows are on their way out of the side tablet */
    bool kept;           /* its locks are in the log, or on their way there: they end by an entry */
    bool gated;          /* these are table locks */
    bool is_leased;      /* It has a transaction-level advisory lock (transactions.md, L9). */
    bool dropping;       /* the entry that ends them was asked for */
    bool in_the_way;     /* the driver's: somebody has waited for it for long */
    /* Set by the caller once a report may name the transaction as a blocker. If it then makes way
     * without ending, the row's remaining waiters are woken although they are not granted. */
    bool is_reported;
    uint64_t heard_ns;   /* the driver's: when its gateway was last known to live */
    bool parked;          /* kept with its values, and no gateway knows it: txn_prepared_set.h */
    bool discards;        /* an heir that rolls back */
    uint32_t parked_anchor;
    hlc_time park_expiry; /* The expiry of the request that prepared it at this leader, or 0. */
    size_t parked_bytes; /* its part of table->parked_bytes */
    struct kv_txn_id adopted; /* of an heir: whose locks these are; else zeros */
    /* Lets a rollback visit only the holders that changed since its savepoint. The journal starts
     * with the first rollback, and covers the savepoints from journal_from on (0: none). */
    struct buf journal;
    uint32_t journal_from;
    /* The last sequence number with a write that a rollback cannot remove from the leader. */
    uint32_t lasting_seq;
    uint32_t table_lock_seq; /* No table lock was taken with a higher sequence number. */
    struct replaced_rows *replaced; /* keys that it deleted and inserted again; may be NULL */
    bool moved_rows;                /* it has changed a key; move_history_record resets it */
    struct list_node spill_link; /* of table->spilled, when it has one */
    uint64_t family; /* The number of the transaction whose family it has joined (L12), or 0. */
    /* The table whose index entries its gateway may buffer (W3), 0 or LOCK_ANY_TABLE. */
    storage_id pinned_table;
};

struct lock_waiter {
    struct lock_txn *txn;
    struct lock_row *row;
    uint8_t mode;
    bool granted;
    int failed; /* error code that ended the wait */
    hlc_time since; /* when the wait began; set by the caller, for reports */
    bool is_only_wait; /* Set by the caller if the transaction waits nowhere else meanwhile. */
    /* The cache of lock_queue.c. `obstacle` is the nearest earlier waiter that it cannot skip. */
    bool knows_obstacle, is_obstacle;
    struct lock_waiter *obstacle;
    struct list_node link, txn_link;
    void *owner; /* the driver's */
};

struct lock_watch {
    struct lock_txn *txn;
    bool is_brief; /* The watcher gives up soon, so it may watch a running transaction. */
    bool ended;
    hlc_time outcome_ts;
    struct list_node link;
    void *owner;
};

struct lock_table {
    struct hashmap txns;  /* kv_txn_id -> lock_txn */
    struct intmap spaces; /* storage << 16 | shard -> lock_space */
    struct prng prng;
    uint64_t incarnation_next;
    size_t bytes;
    size_t parked_bytes; /* of `bytes`, those of prepared transactions (PREPARE TRANSACTION) */
    uint64_t row_count;
    uint32_t prepared_count; /* published or prepared transactions */
    uint32_t weakest_waits;  /* The number of waiters whose mode is KV_LOCK_KEY_SHARE. */
    struct list spilled;     /* of struct lock_txn: those with a side tablet */
    uint64_t moves;          /* raised whenever rows leave for a side tablet */
    struct lock_summary *summary; /* It is NULL if no other core reads the group. */
    void (*waiter_woken)(struct lock_waiter *waiter);
    void (*watch_woken)(struct lock_watch *watch);
};

static inline bool lock_modes_conflict(uint8_t a, uint8_t b)
{
    return a + b > KV_LOCK_UPDATE;
}
static inline bool lock_tables_conflict(uint8_t a, uint8_t b)
{
    return a == LOCK_CHANGE || b == LOCK_CHANGE ? a == b : kv_table_locks_conflict(a, b);
}
/* Does a table lock keep out all that another would? */
bool lock_tables_include(uint8_t held, uint8_t mode);
/* Of two modes on the same row. */
static inline bool lock_row_conflict(const struct lock_row *row, uint8_t a, uint8_t b)
{
    return row->space->shard == LOCK_SHARD_CHANGES ? lock_tables_conflict(a, b)
                                                   : lock_modes_conflict(a, b);
}

/* Returns whether the transaction's commit has begun, and certainly has no outcome yet. An earlier
 * attempt to prepare it could have been completed by recovery (C7). */
static inline bool lock_txn_is_replicating(const struct lock_txn *txn)
{
    return txn->phase == LOCK_PUBLISHED && (txn->one_group || txn->epoch == 1);
}

/* Returns whether the transaction has committed at outcome_ts, and readers can find its rows. */
static inline bool lock_txn_is_visible(const struct lock_txn *txn)
{
    return txn->settling || txn->is_released;
}

/* One of 64, so that most rows of other tables need no look into a side tablet. */
static inline uint64_t lock_spill_bit(uint64_t storage, uint16_t shard)
{
    return UINT64_C(1) << (storage + shard) % 64;
}

void lock_table_init(struct lock_table *table);
/* Ends every transaction; waiters and watchers are woken (waiters as failed with `code`). */
void lock_table_clear(struct lock_table *table, int code);
void lock_table_done(struct lock_table *table);

struct lock_txn *lock_table_txn(const struct lock_table *table, const struct kv_txn_id *id);
struct lock_txn *lock_table_txn_add(struct lock_table *table, const struct kv_txn_id *id);
/* Gives the transaction a new incarnation, so that requests with the old one fail (L3). */
void lock_txn_renumber(struct lock_table *table, struct lock_txn *txn);
struct lock_row *lock_table_find(const struct lock_table *table, uint64_t storage, uint16_t shard,
                                 const void *key, uint32_t key_len);
/* First row with key >= key of the space, NULL when none; then lock_row_next. */
struct lock_row *lock_table_seek(const struct lock_table *table, uint64_t storage, uint16_t shard,
                                 const void *key, uint32_t key_len);
/* The last row with a key below `key` (NULL: the last of all), or NULL if there is none. */
struct lock_row *lock_table_seek_before(const struct lock_table *table, uint64_t storage,
                                        uint16_t shard, const void *key, uint32_t key_len);
static inline struct lock_row *lock_row_next(const struct lock_row *row)
{
    return row->next[0];
}

/* True: held in at least that mode now. False: *row is to be waited for. */
bool lock_acquire(struct lock_table *table, struct lock_txn *txn, uint64_t storage, uint16_t shard,
                  const void *key, uint32_t key_len, uint8_t mode, struct lock_row **row);
/* Notes that the transaction uses rows of the storage. False: a table lock of others is in the way,
 * held or asked for earlier. row: the storage's, NULL when there is none. */
bool lock_use(struct lock_table *table, struct lock_txn *txn, struct lock_row *row,
              uint64_t storage, uint32_t version, uint8_t mode);
/* Before a strong table lock is asked for: who uses the storage becomes a holder. */
void lock_uses_show(struct lock_table *table, uint64_t storage);
/* Who wrote to the table under an older version becomes a holder of the row (table,
 * LOCK_SHARD_CHANGES, key): whoever asks for that waits until they have ended. */
void lock_uses_gather(struct lock_table *table, uint64_t storage, uint32_t version, const void *key,
                      uint32_t key_len);
/* Would lock_acquire succeed at once? Creates nothing. */
bool lock_is_free(const struct lock_table *table, const struct lock_txn *txn, uint64_t storage,
                  uint16_t shard, const void *key, uint32_t key_len, uint8_t mode);
/* Is all that stands in the way of a lock that could not be had transactions at their end: about to
 * hear their outcome, bringing their rows home, or giving kept locks back? */
bool lock_only_settles(const struct lock_txn *txn, const struct lock_row *row, uint8_t mode);
/* Takes its place in the row's queue; granted later through waiter_woken. The waiter is the
 * caller's memory until granted, failed or lock_wait_cancel. */
void lock_wait(struct lock_table *table, struct lock_waiter *waiter, struct lock_txn *txn,
               struct lock_row *row, uint8_t mode);
void lock_wait_cancel(struct lock_table *table, struct lock_waiter *waiter);
/* Fails every wait of the transaction (deadlock victim, forbidden). */
void lock_waits_fail(struct lock_table *table, struct lock_txn *txn, int code);

/* Gives one lock back that carries no value (a row that turned out not to be there). */
void lock_release(struct lock_table *table, struct lock_txn *txn, struct lock_row *row);
/* The locks, with their values, that statements with a seq in from..to took; `to` is the last one.
 * Those in the side tablet too. Afterwards no write from `from` on is left, unless lasting_seq is
 * at least `from`. */
void lock_release_since(struct lock_table *table, struct lock_txn *txn, uint32_t from, uint32_t to);
bool lock_was_released(const struct lock_txn *txn, uint32_t seq);
/* The mode the transaction holds the row in, KV_LOCK_NONE if it does not. */
uint8_t lock_held(const struct lock_row *row, const struct lock_txn *txn);
/* A provisional value; the transaction holds the row for writing. `data` is copied. */
void lock_value_put(struct lock_table *table, struct lock_txn *txn, struct lock_row *row,
                    uint32_t seq, enum lock_op op, const void *data, uint32_t len);
/* The same for bytes in an arena_block, which are not copied again. */
void lock_value_take(struct lock_table *table, struct lock_txn *txn, struct lock_row *row,
                     uint32_t seq, enum lock_op op, void *take_block, uint32_t len);
/* Acts as lock_value_put without copying `data`, which must stay valid until lock_txn_copy_values.
 * No value of the transaction may be read before that call. */
void lock_value_borrow(struct lock_table *table, struct lock_txn *txn, struct lock_row *row,
                       enum lock_op op, const void *data, uint32_t len);
void lock_txn_copy_values(struct lock_txn *txn);
/* Takes the newest value back, and the lock if the transaction took it with that. False: there is
 * no value of this statement. */
bool lock_value_undo(struct lock_table *table, struct lock_txn *txn, struct lock_row *row,
                     uint32_t seq);
/* The newest own value a reading with read_seq sees, NULL when none. */
const struct lock_value *lock_value_seen(const struct lock_row *row, uint32_t read_seq,
                                         const struct kv_seq_range *voided, uint32_t n_void);
/* ACTIVE -> PUBLISHED at ts, and back when the entry is surely lost or refused. */
void lock_txn_publish(struct lock_table *table, struct lock_txn *txn, hlc_time ts, uint32_t epoch);
void lock_txn_unpublish(struct lock_table *table, struct lock_txn *txn);
void lock_txn_prepared(struct lock_table *table, struct lock_txn *txn);
/* Locks and values go on as those of another transaction, ACTIVE and of a new incarnation. */
void lock_txn_rename(struct lock_table *table, struct lock_txn *txn, const struct kv_txn_id *id);
/* Returns the part of table->bytes that belongs to this transaction alone. */
size_t lock_txn_measure(const struct lock_txn *txn);
/* Sets how much of table->bytes counts as the memory of this prepared transaction. */
void lock_txn_count_parked(struct lock_table *table, struct lock_txn *txn, size_t bytes);
/* The transaction has a side tablet from now on. */
void lock_txn_spill(struct lock_table *table, struct lock_txn *txn, uint64_t storage);
/* The row is in the side tablet now: it goes from here; one that others wait for keeps its lock,
 * without values. */
void lock_forget(struct lock_table *table, struct lock_holder *holder);
/* The transaction holds the row, and has spilled something of it before. */
void lock_note_again(struct lock_txn *txn, struct lock_row *row);
/* Gives the memory of what was forgotten back. */
void lock_txn_shrink(struct lock_table *table, struct lock_txn *txn);
/* A lock that the transaction has all the time, found in its side tablet. */
struct lock_row *lock_restore(struct lock_table *table, struct lock_txn *txn, uint64_t storage,
                              uint16_t shard, const void *key, uint32_t key_len, uint8_t mode,
                              uint32_t seq);
/* Committed at ts, its rows on their way: nobody has to wait for the outcome any more; the locks
 * stay until lock_txn_end. */
void lock_txn_settle(struct lock_table *table, struct lock_txn *txn, hlc_time ts);
/* Releases the row locks and values of a prepared transaction that has committed at `ts`, and wakes
 * its watchers. Its table locks stay until lock_txn_end. */
void lock_txn_release_rows(struct lock_table *table, struct lock_txn *txn, hlc_time ts);
/* Everything of the transaction goes; waiters behind it are granted, watchers woken, its own waits
 * fail with `code`. */
void lock_txn_end(struct lock_table *table, struct lock_txn *txn, int code);
void lock_watch_add(struct lock_watch *watch, struct lock_txn *txn);
void lock_watch_remove(struct lock_watch *watch);

#endif
