/* standby_source.h: what a standby learns from the role of the cluster that writes its archive.
 *
 * That role is part of the archived catalog, so a step has it whenever it has changed. It gives the
 * history of the data, and the time up to which they are a primary's (standby.md, SB14).
 */
#ifndef CAIRN_SERVER_BACKUP_STANDBY_SOURCE_H
#define CAIRN_SERVER_BACKUP_STANDBY_SOURCE_H

#include "server/backup/standby_step.h"

/* Fails with object_not_in_prerequisite_state (55000) if the step, whose objects are complete,
 * would replace the data by older ones or by those of another history without a confirmation, or
 * would store the rows of an encrypted cluster in plain text. */
int standby_source_check(const struct standby_step *step, struct err *err) MUST_CHECK;
/* Updates the standby's role, which still has the generation from before the step. The new texts
 * belong to the step. */
void standby_source_record(const struct standby_step *step, struct cluster_role *role);

#endif
