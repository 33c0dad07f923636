/* deadlock_report.h: writes the statements of a deadlock to the journal and the log. */
#ifndef CAIRN_SERVER_MONITOR_HISTORY_DEADLOCK_REPORT_H
#define CAIRN_SERVER_MONITOR_HISTORY_DEADLOCK_REPORT_H

#include "storage/kv.h"

/* The on_deadlock callback of a session's kv_client. The victim still holds its locks, so the other
 * sessions still run the statements that took part. It waits at most a second for their nodes. */
void deadlock_report(struct kv_client *victim, const char *report);

#endif
