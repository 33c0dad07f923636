/* txn_fault.h: planted bugs. Bits of kv_node_config.faults; only tests set them, to show that the
 * checkers see. */
#ifndef CAIRN_STORAGE_TXN_TXN_FAULT_H
#define CAIRN_STORAGE_TXN_TXN_FAULT_H

#include <stdint.h>

enum txn_fault {
    TXN_FAULT_LOST_PREPARE = 1 << 0,       /* apply answers "prepared" and keeps nothing */
    TXN_FAULT_LOCK_ONLY_LEFT_OUT = 1 << 1, /* groups with locks but no rows are no participants */
    TXN_FAULT_FORBID_IN_MEMORY = 1 << 2,   /* apply of a forbid writes nothing */
    TXN_FAULT_STALE_LEASE_READ = 1 << 3,   /* reads are served without asking for the lease */
    TXN_FAULT_PUBLISH_LATE = 1 << 4, /* rows are not held against readers while the entry travels */
    TXN_FAULT_NO_MARKER = 1 << 5,    /* a resolve leaves no marker */
    TXN_FAULT_OUTCOME_UNCHECKED =
        1 << 6, /* commit and prepare entries do not look for their own outcome */
    TXN_FAULT_ABORT_EARLY = 1 << 7, /* a refused commit is reported as aborted without asking */
    /* Commit and prepare do not ask whether the locks still stand, and no leader restores them. */
    TXN_FAULT_LOCKS_UNCHECKED = 1 << 8,
    TXN_FAULT_NEWER_UNCHECKED = 1 << 9, /* a lock does not look for newer versions */
    TXN_FAULT_NO_RESTART =
        1 << 10, /* who was prepared below T and came out above it is passed over */
    TXN_FAULT_LOST_SPILL = 1 << 11,         /* a batch of spilled rows is counted and not kept */
    TXN_FAULT_SPILL_UNSEEN = 1 << 12,       /* nobody looks for the locks of spilled rows */
    TXN_FAULT_PREPARED_DROPPED = 1 << 13,   /* a new leader forgets prepared locks */
    TXN_FAULT_VOID_KEPT = 1 << 14,          /* rolled back rows are committed */
    TXN_FAULT_KEPT_DROPPED = 1 << 15,       /* a new leader forgets kept locks */
    TXN_FAULT_GATES_IN_MEMORY = 1 << 16,    /* apply of table locks keeps nothing */
    TXN_FAULT_WRITERS_PASSED = 1 << 17,     /* a table lock does not wait for who has written */
    TXN_FAULT_COPY_KEEPS_DELETED = 1 << 18, /* rows deleted beside a copy stay in it */
    TXN_FAULT_HISTORY_UNWAITED = 1 << 19,   /* a backup reads past commits that are under way */
    TXN_FAULT_MARKS_FORGIVEN = 1 << 20,     /* who has lost his marks with a leader goes on */
    TXN_FAULT_STAMPS_UNAWAITED = 1 << 21,   /* a larger stamp is judged beside a smaller one */
    TXN_FAULT_CLAIM_UNSEEN = 1 << 22,     /* nobody meets the rows on their way to a side tablet */
    TXN_FAULT_HEIR_RELEASES = 1 << 23,    /* an heir that fails lets the parked locks go */
    TXN_FAULT_ADOPTS_VOID = 1 << 24,      /* an annex is adopted with rows that were rolled back */
    TXN_FAULT_ADOPTS_OUTDATED = 1 << 25,  /* ... with rows that were written again */
    TXN_FAULT_TRAIL_UNREAD = 1 << 26,     /* a reading does not wait for its own rows that trail */
    TXN_FAULT_GATEWAY_UNFENCED = 1 << 27, /* Locks that a leader has dropped are restored (G4). */
    TXN_FAULT_STALE_GRANT_ACCEPTED = 1 << 28, /* A deposed leader's response counts (G3). */
};

/* An enumerator has only 31 bits, so the further bugs are macros. */
#define TXN_FAULT_BIT(n) (UINT64_C(1) << (n))
/* A first scan reads at the gateway's provisional timestamp instead of the leader's clock. */
#define TXN_FAULT_PROVISIONAL_SNAPSHOT_KEPT TXN_FAULT_BIT(32)
/* A read at a provisional or deferred snapshot never restarts in a group that was not asked. */
#define TXN_FAULT_UNASKED_GROUPS_CERTAIN TXN_FAULT_BIT(33)
/* A row that changed between a scan and the lock in the same request counts as unchanged. */
#define TXN_FAULT_LOCKED_AHEAD_UNCHANGED TXN_FAULT_BIT(34)
/* A commit is acknowledged before the clock service has passed its timestamp (R14). */
#define TXN_FAULT_COMMIT_UNCOVERED TXN_FAULT_BIT(35)
/* A read returns a commit before the clock service has passed its timestamp (R14). */
#define TXN_FAULT_READ_UNCOVERED TXN_FAULT_BIT(36)

/* A combined request goes on after a write has found an existing key. */
#define TXN_FAULT_BATCH_IGNORES_CONFLICT TXN_FAULT_BIT(37)
/* Tentative writes stay in place although they are made again. */
#define TXN_FAULT_TENTATIVE_WRITES_KEPT TXN_FAULT_BIT(38)
/* A scan does not carry the buffered writes. */
#define TXN_FAULT_SCAN_PASSES_BUFFER TXN_FAULT_BIT(39)
/* A rollback also discards the writes that were buffered before its savepoint. */
#define TXN_FAULT_ROLLBACK_DROPS_BUFFER TXN_FAULT_BIT(40)
/* A COMMIT that was sent with its writes is reported as aborted if the response is lost. */
#define TXN_FAULT_LOST_RESPONSE_ABORTS TXN_FAULT_BIT(41)
/* A key that the transaction has deleted itself is reported as existing (U1). */
#define TXN_FAULT_OWN_DELETE_UNSEEN TXN_FAULT_BIT(42)
/* The gateway still counts a row as held after the transaction has deleted it (U3). */
#define TXN_FAULT_HELD_AFTER_DELETE TXN_FAULT_BIT(43)
/* The gateway still counts a row as held after ROLLBACK TO has released its lock (U3). */
#define TXN_FAULT_HELD_AFTER_ROLLBACK TXN_FAULT_BIT(44)
/* A row that is newer than a REPEATABLE READ snapshot is reported as existing (U2). */
#define TXN_FAULT_KEY_ABOVE_SNAPSHOT TXN_FAULT_BIT(45)
/* A forwarded statement whose answer was lost counts as aborted without a lookup. */
#define TXN_FAULT_TICKET_UNASKED TXN_FAULT_BIT(46)
/* A forwarded statement commits although its origin has no ticket for that commit. */
#define TXN_FAULT_TICKET_UNCONFIRMED TXN_FAULT_BIT(47)
/* A SERIALIZABLE read ignores the writers that the leader does not track (V11). */
#define TXN_FAULT_UNTRACKED_WRITERS_IGNORED TXN_FAULT_BIT(48)
/* A snapshot uses only the clocks of its own node and of its first statement's groups (R12). */
#define TXN_FAULT_SNAPSHOT_UNBOUNDED TXN_FAULT_BIT(49)

/* Resharding copies only the newest version of a row, but serves older snapshots. */
#define TXN_FAULT_COPY_NEWEST_ONLY TXN_FAULT_BIT(50)
/* Resharding places rows by the hash method of the old tablets. */
#define TXN_FAULT_COPY_KEEPS_HASH TXN_FAULT_BIT(51)
/* Resharding does not pass the gaps of its source on to its target. */
#define TXN_FAULT_COPY_FORGETS_GAPS TXN_FAULT_BIT(52)
#define TXN_FAULT_GAPS_UNCHECKED TXN_FAULT_BIT(53) /* A leader serves a snapshot in a gap. */

/* A follower reads at a closed timestamp before it has applied the log index. */
#define TXN_FAULT_READ_INDEX_UNAPPLIED TXN_FAULT_BIT(54)
/* A leader closes a timestamp although a commit below it is in progress. */
#define TXN_FAULT_CLOSES_ABOVE_COMMITS TXN_FAULT_BIT(55)
#define TXN_FAULT_READ_LEASE_UNREVOKED TXN_FAULT_BIT(56) /* A commit ignores read leases. */
/* A new leader ignores the read leases of its predecessor. */
#define TXN_FAULT_READ_LEASE_FORGOTTEN TXN_FAULT_BIT(57)
/* A node accepts a read lease whose revocation has overtaken it. */
#define TXN_FAULT_READ_LEASE_LATE_GRANT TXN_FAULT_BIT(58)
#define TXN_FAULT_STALENESS_UNBOUNDED TXN_FAULT_BIT(59) /* A stale read ignores its bound. */
/* A follower serves a table that the reading transaction has written. */
#define TXN_FAULT_FOLLOWER_SKIPS_OWN_WRITES TXN_FAULT_BIT(60)

/* The row of a sequence does not cover the values that its counter has reserved. */
#define TXN_FAULT_CEILING_UNLOGGED TXN_FAULT_BIT(61)
/* A counter survives a write to its row by another transaction. */
#define TXN_FAULT_COUNTER_OUTDATED TXN_FAULT_BIT(62)
/* A counter returns values while its row is locked. */
#define TXN_FAULT_COUNTER_UNPAUSED TXN_FAULT_BIT(63)

#endif
