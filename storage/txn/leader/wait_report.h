/* wait_report.h: decides when a leader reports a lock wait to the waiter's gateway, which needs the
 * edges for deadlock detection (transactions.md, L5).
 *
 * The waiter's fiber calls wait_report_update ten times a second. A report is sent
 * - at the first call;
 * - when a new blocker has been in the way at two consecutive calls, so that a queue that moves
 *   costs nothing;
 * - when a reported blocker has made way without ending, because it could close a false cycle;
 * - at growing intervals, because a report can be lost.
 *
 */
#ifndef CAIRN_STORAGE_TXN_LEADER_WAIT_REPORT_H
#define CAIRN_STORAGE_TXN_LEADER_WAIT_REPORT_H

#include "storage/txn/group/txn_group.h"

/* The caller sets the first three members and zeroes the others. */
struct wait_report {
    struct txn_group *g;
    struct kv_txn_id waiter;
    hlc_time since;
    /* The blockers of the last report and of the last call, as arrays of struct kv_txn_id. */
    struct buf sent, seen;
    mono_ns repeat_at;
    uint64_t repeat_pause_ns;
};

/* Reports the `count` current blockers if that is due. */
void wait_report_update(struct wait_report *report, struct lock_txn *const *blockers,
                        uint32_t count);
/* Tells the gateway that the reported transactions no longer block, unless they have all ended. */
void wait_report_withdraw(struct wait_report *report);
void wait_report_done(struct wait_report *report);

#endif
