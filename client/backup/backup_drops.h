/* backup_drops.h: the tables that a chain has seen dropped, truncated or rewritten. */
#ifndef CAIRN_CLIENT_BACKUP_BACKUP_DROPS_H
#define CAIRN_CLIENT_BACKUP_BACKUP_DROPS_H

#include "client/backup/backup.h"

/* Prints the list for `backup ls`. */
void backup_drops_print(const struct backup_job *job);
/* If the table or database that a restore did not find was dropped, replaces the hint of `err` by
 * the options that restore it. `database` is the value of --database, or NULL. */
void backup_drops_hint(const struct backup_job *job, const char *database, struct err *err);

#endif
