/* standby_follower.h: applies a continuous archive to a standby cluster, step by step.
 *
 *     backup_feed ──> standby_follower ── standby_wire.h ──> a node of the standby
 *
 * The follower keeps no state of its own, so it can be killed at any time. After an error, it
 * connects again, stores the error in the cluster, and repeats the step.
 */
#ifndef CAIRN_CLIENT_BACKUP_STANDBY_FOLLOWER_H
#define CAIRN_CLIENT_BACKUP_STANDBY_FOLLOWER_H

#include "client/backup/backup_link.h"

/* Follows `source`, which has the syntax of backup_schedule.h. In a promoted cluster, it writes the
 * marker instead, and returns true. It returns false if it cannot connect, or the source has
 * changed. It prints lines for server/backup/standby_runner.c. */
bool standby_follow(const char *source, const struct backup_link *link);

#endif
