/* backup_run.h: one run of a backup schedule, which backs up, verifies and deletes old chains.
 *
 * The run holds the lock of the destination. That lock can be a lease, so retention is designed to
 * be safe without it (tests/model/retention_explorer.c). The anchor is the newest intact chain that
 * began before the retention period.
 *
 * 1. Nothing is deleted until this run has taken a backup and verified every byte of the anchor.
 * 2. Only chains that are older than the anchor are deleted.
 * 3. The files of a chain are deleted from the last to the first, and then its data files.
 *
 * The run reports to its node in lines on standard output, each with a word, a tab and a text. The
 * words are "verified", "damaged", "deleted" and "worker_failed", and in the last line "succeeded",
 * "failed" or "canceled".
 *
 * The run of a continuous schedule ends only by a failure, and reports "succeeded" repeatedly. It
 * archives into the newest complete chain, also between the steps of all its other work. A new
 * chain begins at a time that the old one has reached, and replaces it when its full backup is
 * complete. By then the old chain has passed that backup's timestamp.
 */
#ifndef CAIRN_CLIENT_BACKUP_BACKUP_RUN_H
#define CAIRN_CLIENT_BACKUP_BACKUP_RUN_H

#include "client/backup/backup_link.h"

/* Runs the schedule with that text (base/config/backup_schedule.h) once, through a link that is not
 * connected yet. If `verifies` is true, it verifies all chains. Returns true if it succeeded. */
bool backup_run_schedule(const char *text, const struct backup_link *link, bool verifies);
/* Acts as a worker of that schedule, with the assignment on standard input (backup_assignment.h).
 * Prints the name of its data file and returns true, or prints an error message. */
bool backup_run_worker(const char *text, const struct backup_link *link);

#endif
