/* restore_values.h: decides how a restore converts values, in rows and in stored constants.
 *
 * A value such as a regclass goes to the restored object or to the counterpart. If there is
 * neither, it gets an OID that no object has. Different values stay different, so keys stay unique.
 */
#ifndef CAIRN_SERVER_BACKUP_RESTORE_RESTORE_VALUES_H
#define CAIRN_SERVER_BACKUP_RESTORE_RESTORE_VALUES_H

#include "server/backup/restore/restore_plan.h"

/* Sets p->conversion, and applies it to the planned objects. `earlier` is as for
 * restore_plan_allocate. */
int restore_values_convert_plan(struct restore_plan *p, struct intmap *earlier,
                                struct err *err) MUST_CHECK;

#endif
