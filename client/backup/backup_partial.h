/* backup_partial.h: the tables that a backup file lacks, because their Raft groups were unavailable
 * when it was written. */
#ifndef CAIRN_CLIENT_BACKUP_PARTIAL_H
#define CAIRN_CLIENT_BACKUP_PARTIAL_H

#include "client/backup/backup_file.h"

bool backup_lacks_tables(const struct backup_file *f);
/* Returns whether the file lacks neither tables nor the writes of undecided transactions. */
bool backup_is_whole(const struct backup_file *f);
bool backup_lacks_table(const struct backup_file *f, uint64_t storage);
/* Appends the names of the first few missing tables, for an error message. */
void backup_name_missing(const struct backup_file *f, struct buf *out);
/* Prints all missing tables, if there are any, as a line that begins with `intro`. With `json`, it
 * prints a further member of the open JSON object instead. */
void backup_print_missing(const struct backup_file *f, const char *intro, bool json);

#endif
