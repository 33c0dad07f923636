/* recent_reports.h: lets the reports that are newer than the file STATISTICS outlive the process.
 *
 * The reports of one kind are in the file STATISTICS.KIND.SLOT, which is a sealed_file.h. A write
 * creates the file of one slot and then removes the other, so a crash leaves one of them intact.
 * Nothing is synced, and most files are removed before they reach the disk. A fiber does the
 * writing, so that a disk that hangs does not hold up a reader. Everything runs on core 0.
 */
#ifndef CAIRN_SERVER_MONITOR_RECENT_REPORTS_H
#define CAIRN_SERVER_MONITOR_RECENT_REPORTS_H

#include "base/runtime/sync.h"
#include "server/monitor/report_table.h"

struct recent_reports {
    const struct sql_node *node;
    struct report_table *table;
    struct task *writer;
    struct cond changed;
    struct mutex mutex;    /* It is held while a file is written or removed. */
    uint32_t wanted_kinds; /* The GATHER bits of the kinds that wait for the writer. */
    uint64_t request_count, served_count;
    struct {
        uint64_t request; /* The request_count when it was written, or 0 if there is no file. */
        bool slot;
    } files[REPORT_KIND_COUNT];
};

/* Adds the reports in the files to `table`, and starts the writer. */
void recent_reports_open(struct task *task, struct recent_reports *r, const struct sql_node *node,
                         struct report_table *table);
/* Stops the writer. Later writes have no effect. */
void recent_reports_close(struct task *task, struct recent_reports *r);
/* Writes the table's reports of the kinds in these GATHER bits. It gives up waiting for a slow disk
 * well before another node would take this one for absent. */
void recent_reports_write(struct task *task, struct recent_reports *r, uint32_t kinds);
/* Removes the files that a save has made obsolete. `request_count` is the value that the field had
 * when the table was encoded for that save. */
void recent_reports_remove(struct task *task, struct recent_reports *r, uint64_t request_count);

#endif
