/* core_report.h: encodes a core's counters and the current state of its sessions and tablets. */
#ifndef CAIRN_SERVER_MONITOR_CORE_REPORT_H
#define CAIRN_SERVER_MONITOR_CORE_REPORT_H

#include "base/runtime/task.h"
#include "server/monitor/record.h"

/* The parts of a report. These bits are sent between nodes. */
#define GATHER(kind) (UINT32_C(1) << (kind))
enum {
    GATHER_LOCKS = GATHER(RECORD_TXN) | GATHER(RECORD_WAIT),
    GATHER_TEXTS = 1 << 16,
    GATHER_PLANS = 1 << 17,
    GATHER_ROW_COUNTS = 1 << 18, /* Count the live rows of tablets, and the rows that are locked. */
    GATHER_BY_NODE = 1 << 19,    /* Keep the records of different nodes apart. */
};

/* Appends the running core's records to `out` (record_codec.h). */
void core_report_put(struct task *task, uint32_t parts, struct buf *out);

#endif
