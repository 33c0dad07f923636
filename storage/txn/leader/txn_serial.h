/* txn_serial.h: the leader's part of SERIALIZABLE (transactions.md, V1 to V9).
 *
 * Bodies of its requests; timestamps are u64:
 *
 *     ENROLL   read only (u8), then as OPEN. Answer: as OPEN; its incarnation is the ticket
 *     CERTIFY  ticket snapshot stamp, read only (u8). Answer: serial_verdict (u8), in out ahead
 *     DEFER    ticket snapshot. Answered within TXN_EDGE_NS: enum serial_verdict (u8), with DONE
 *              the floor and serial_first_unseen (not from nodes of level 8), with WAIT
 *              the transactions waited for (u32 u32 u64 each)
 *     END      end (0: aborted) out. No answer
 *
 * All may be repeated, and none is logged.
 */
#ifndef CAIRN_STORAGE_TXN_TXN_SERIAL_H
#define CAIRN_STORAGE_TXN_TXN_SERIAL_H

#include "storage/txn/group/txn_group.h"

/* Before the OPEN that an ENROLL contains, and, without a yield, after it. */
int txn_serial_admit(struct task *task, struct txn_group *g, const struct txn_call *call,
                     struct txn_result *result, struct err *err) MUST_CHECK;
void txn_serial_enroll(struct txn_group *g, const struct txn_call *call, struct txn_result *result);
int txn_eval_certify(struct task *task, struct txn_group *g, const struct txn_call *call,
                     struct txn_result *result, struct err *err) MUST_CHECK;
int txn_eval_defer(struct task *task, struct txn_group *g, const struct txn_call *call,
                   struct txn_result *result, struct err *err) MUST_CHECK;
int txn_eval_end(struct txn_group *g, const struct txn_call *call, struct err *err) MUST_CHECK;

/* What a SERIALIZABLE transaction does to a storage; the catalog's leave no marks. */
struct txn_touch {
    const struct kv_txn_id *txn;
    hlc_time read_ts;
    storage_id storage;
    const struct kv_span *spans;
    uint32_t n_spans;
    bool writes;
};
/* 40001 when it is not enrolled here any more, or can be seen to have no future. */
int txn_serial_mark(struct txn_group *g, const struct txn_touch *touch, struct txn_result *result,
                    struct err *err) MUST_CHECK;
/* An insert has met a row, committed at `version`. That is a read. 40001 if it had looked, and
 * missed the row's writer: no order of transactions gives that. */
int txn_serial_meet_row(struct txn_group *g, const struct txn_touch *touch, hlc_time version,
                        struct txn_result *result, struct err *err) MUST_CHECK;

/* The 40001 of V5. Returns the code. */
int txn_fail_dependencies(struct err *err);
/* The 40001 of V7. Returns the code. */
int txn_fail_marks_lost(struct err *err);

#endif
