/* txid_status.h: the outcomes of the transactions whose IDs this node has assigned.
 *
 * The table exists only in memory. It holds the open transactions and about the last million
 * that have ended. It also keeps that many outcomes of IDs that clients asked for. Nothing is known
 * about older transactions, or about those from before the node started. The module does no I/O,
 * and a short lock lets any core call it.
 */
#ifndef CAIRN_SERVER_SESSION_TXID_STATUS_H
#define CAIRN_SERVER_SESSION_TXID_STATUS_H

#include "base/buf.h"
#include "base/runtime/hlc.h"

/* The state of a transaction. These values are sent between nodes. */
enum txid_outcome { TXID_UNKNOWN, TXID_OPEN, TXID_COMMITTED, TXID_ABORTED, TXID_NOT_ASSIGNED };

/* The low 32 bits of an ID are above this value, which relfrozenxid and the like show. */
enum { TXID_AGELESS = 3 };

struct txid_table;

/* Creates an empty table. IDs below `known_from` may have been assigned before the node started, so
 * they are reported as unknown. */
struct txid_table *txid_table_create(uint64_t known_from);
void txid_table_destroy(struct txid_table *book);
/* Makes IDs below `known_from` that are not in the table count as unknown. They may have ended at
 * any time up to `ended_by`. The table gives no reports before this call. */
void txid_table_forget(struct txid_table *book, uint64_t known_from, hlc_time ended_by);
/* Opens and returns the first of the IDs `first`, `first + step` and so on that is above all
 * earlier IDs of the table, and at or above the `xmax` of every report. */
uint64_t txid_table_assign(struct txid_table *book, uint64_t first, uint64_t step);
/* Opens an ID from the counter. Returns false if it is below *floor, which it sets to the highest
 * `xmax` of all reports, or if its low 32 bits have a special meaning. */
bool txid_table_open(struct txid_table *book, uint64_t txid, uint64_t *floor);
/* Notes that a client has asked for an open ID, and may later ask for its outcome. */
void txid_table_mark_requested(struct txid_table *book, uint64_t txid);
/* Opens the ID of a prepared transaction. Several sessions can do so at the same time. */
void txid_table_resume(struct txid_table *book, uint64_t txid);
/* Records that a transaction has ended for the snapshots at or above `ended_at`. `fate` is
 * TXID_COMMITTED, TXID_ABORTED or TXID_UNKNOWN. */
void txid_table_end(struct txid_table *book, uint64_t txid, enum txid_outcome fate,
                    hlc_time ended_at);
/* Appends, as le64 words, the IDs below `xmax` that had not ended at `snapshot`, and then the
 * highest ID that had. Returns false if the table does not reach back that far. */
bool txid_table_report(struct txid_table *book, hlc_time snapshot, uint64_t xmax, struct buf *out);
enum txid_outcome txid_table_find(struct txid_table *book, uint64_t txid);

#endif
