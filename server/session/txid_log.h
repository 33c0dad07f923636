/* txid_log.h: a compressed list of the transactions that have ended last.
 *
 * An entry takes about seven bytes, or four without a time. The log grows up to its limit, and then
 * forgets its oldest entries. The caller serializes all calls.
 */
#ifndef CAIRN_SERVER_SESSION_TXID_LOG_H
#define CAIRN_SERVER_SESSION_TXID_LOG_H

#include "server/session/txid_status.h"

struct txid_entry {
    uint64_t txid;
    hlc_time ended_at;
    enum txid_outcome outcome;
};

/* An empty log has only size_bytes_max set. */
struct txid_log {
    size_t size_bytes_max, size_bytes;
    struct txid_block *oldest, *newest;
    struct txid_entry forgotten; /* The highest ID and time among the forgotten entries. */
};

void txid_log_done(struct txid_log *log);
void txid_log_add(struct txid_log *log, struct txid_entry entry);
/* Returns the last outcome of an ID, or TXID_NOT_ASSIGNED if the log has none. */
enum txid_outcome txid_log_find(const struct txid_log *log, uint64_t txid);
/* Appends, as le64 words, the IDs below `xmax` that ended after `snapshot`. Returns the highest ID
 * that had ended by then. The snapshot must not be older than forgotten.ended_at. */
uint64_t txid_log_report(const struct txid_log *log, hlc_time snapshot, uint64_t xmax,
                         struct buf *out);

#endif
