/* restore_check.h: checks restored rows against the rules that may have changed since the backup.
 *
 * A rule changes if a domain has new constraints, or if the database has another locale. Under the
 * same locale, a column loses a domain that its values violate, with a note.
 */
#ifndef CAIRN_SERVER_BACKUP_RESTORE_RESTORE_CHECK_H
#define CAIRN_SERVER_BACKUP_RESTORE_RESTORE_CHECK_H

#include "server/backup/restore/restore_plan.h"

/* Checks the stored tables. Fails with object_not_in_prerequisite_state (55000) if a row is invalid
 * under another locale or is in the wrong partition, or if a field of a composite value is outside
 * its domain. */
int restore_check_rows(struct restore_plan *p, struct err *err) MUST_CHECK;

#endif
