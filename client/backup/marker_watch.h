/* marker_watch.h: looks for the marker of a promotion on behalf of one node of a primary.
 *
 * Standard input has the cluster's generation and the interval in microseconds, as a u64 each. The
 * watcher prints lines for server/backup/write_lease.c, each with a word, a tab and a text:
 *
 *     absent   CLOCK_BOOTTIME in nanoseconds, before a look that found no marker for this cluster
 *     found    the ID of the promoted cluster
 *     hidden   an error message, if the archive has a folder of markers that cannot be read
 *     failed   any other error message
 *
 * After "found", it demotes the cluster, writes the receipt, and has the cluster drained. It
 * then looks for the completion.
 *
 * With an interval of 0, it instead writes a closure, prints the line of one look, and returns.
 * "absent" then also means that the closure is written.
 */
#ifndef CAIRN_CLIENT_BACKUP_MARKER_WATCH_H
#define CAIRN_CLIENT_BACKUP_MARKER_WATCH_H

#include "client/backup/backup_link.h"

/* Watches the destination of the schedule with that text. With an interval, it returns only if it
 * cannot start. */
void marker_watch_run(const char *text, const struct backup_link *link);

#endif
