/* serial_table.h: what a group's leader knows of SERIALIZABLE transactions. Pure.
 *
 * transactions.md, V1 to V9. A transaction is enrolled with its snapshot, leaves marks on what
 * it reads and writes, is judged under a stamp before it commits, and is remembered afterwards for
 * as long as one runs that did not see it.
 *
 *     ENROLLED ── stamp ──> STAMPED ── committed ──> ENDED ── all snapshots are later ──> the floor
 *         └───────────────────┴── aborted ──> gone
 *
 * T precedes U when T read what U wrote and did not see it. Every anomaly has one transaction that
 * precedes another with a smaller stamp, and itself comes after a third whose place is not before
 * that stamp. A group reports both sides (struct serial_edges); they may lie in different groups.
 *
 * Invariants
 * 1. What is forgotten errs towards 40001: it raises the floor, or goes into a vague record.
 * 2. Who was enrolled has a snapshot at or above his ticket; `open` ascends by tickets.
 * 3. `ended` ascends by ends, and takes at most SERIAL_ENDED_BYTES.
 *
 * After Cahill, Röhm and Fekete, and Ports and Grittner (serializable snapshot isolation).
 */
#ifndef CAIRN_STORAGE_TXN_SERIAL_TABLE_H
#define CAIRN_STORAGE_TXN_SERIAL_TABLE_H

#include "base/hashmap.h"
#include "base/list.h"
#include "storage/txn/group/span_set.h"

enum { SERIAL_ENDED_BYTES = 8 << 20 };
#define SERIAL_NEVER HLC_MAX /* of a stamp: there is no such transaction */

enum serial_phase { SERIAL_ENROLLED, SERIAL_STAMPED, SERIAL_ENDED };

struct serial_txn {
    struct kv_txn_id id;
    uint8_t phase;  /* enum serial_phase */
    bool read_only; /* as declared; once stamped, as it turned out */
    bool judged;    /* under this stamp: it does not look here again */
    bool vague;     /* several in one, or of unknown fate: it may have ended before `end` */
    hlc_time ticket;
    hlc_time snapshot; /* SERIAL_NEVER until it is heard */
    hlc_time stamp, first_stamp;
    hlc_time place;    /* once ended: its stamp; its snapshot if it only read */
    hlc_time end;      /* its commit timestamp; 0: not known yet */
    hlc_time out;      /* once ended: the smallest stamp of those it precedes, in any group */
    uint64_t asked_ns; /* the driver's: when its gateway was last known to know it */
    struct span_set reads, writes;
    struct list_node link;
};

struct serial_table {
    struct hashmap txns; /* kv_txn_id -> those of `open` */
    struct list open, ended;
    uint32_t n_applied; /* of `open`: those with an `end` */
    uint32_t n_ended;
    size_t ended_bytes;
    hlc_time floor; /* nobody who is not known here any more has a later stamp */
};

/* What one group, or several together, know of a transaction's neighbours. */
struct serial_edges {
    hlc_time in;    /* the latest place of those that come before it */
    hlc_time out;   /* the smallest stamp of those it precedes */
    hlc_time ahead; /* the smallest `out` of these */
};
#define SERIAL_NO_EDGES ((struct serial_edges){0, SERIAL_NEVER, SERIAL_NEVER})

enum serial_verdict {
    SERIAL_DONE,
    SERIAL_WAIT,  /* for others to end */
    SERIAL_AGAIN, /* with a later stamp, or a later snapshot */
    SERIAL_LOST,  /* it is not enrolled here */
};

void serial_table_init(struct serial_table *table);
/* Forgets everything; the table may be used again. */
void serial_table_clear(struct serial_table *table);
void serial_table_raise(struct serial_table *table, hlc_time floor);

/* NULL: not enrolled, or ended. */
struct serial_txn *serial_find(const struct serial_table *table, const struct kv_txn_id *id);
/* now: above every `end` so far. Who is enrolled already keeps ticket and marks. */
struct serial_txn *serial_enroll(struct serial_table *table, const struct kv_txn_id *id,
                                 bool read_only, hlc_time now);
/* Would it fail if it asked now, by what this group knows? May miss that it would. */
bool serial_is_doomed(const struct serial_table *table, const struct serial_txn *txn);
/* Does it precede somebody who has committed a version of this key since its snapshot? */
bool serial_precedes_writer(const struct serial_table *table, const struct serial_txn *txn,
                            storage_id storage, const struct kv_span *key);
/* The log tells of a commit before its gateway does: the two above go by that. */
void serial_note_applied(struct serial_table *table, const struct kv_txn_id *id, hlc_time end);
void serial_stamp(struct serial_txn *txn, hlc_time snapshot, hlc_time stamp, bool read_only);
/* Of one that is stamped. *edges counts with SERIAL_DONE. */
enum serial_verdict serial_judge(const struct serial_table *table, struct serial_txn *txn,
                                 struct serial_edges *edges);
void serial_edges_add(struct serial_edges *to, const struct serial_edges *edges);
/* V5, over the edges of all its groups. */
bool serial_edges_are_dangerous(const struct serial_edges *edges, hlc_time snapshot,
                                bool read_only);
/* These take txn. */
void serial_commit(struct serial_table *table, struct serial_txn *txn, hlc_time end, hlc_time out);
void serial_abort(struct serial_table *table, struct serial_txn *txn);
/* Nobody can tell what became of it; if it has committed, then by now. */
void serial_abandon(struct serial_table *table, struct serial_txn *txn, hlc_time now);

/* V9: can a reader at this snapshot take part in an anomaly? DONE: not by what is known here.
 * WAIT: *others is one at least of those it depends on, at most max. */
enum serial_verdict serial_check_snapshot(const struct serial_table *table, hlc_time snapshot,
                                          struct kv_txn_id *others, uint32_t max, uint32_t *n);
/* The smallest stamp of an ended writer that the snapshot does not see; SERIAL_NEVER: none. */
hlc_time serial_first_unseen(const struct serial_table *table, hlc_time snapshot);

#endif
