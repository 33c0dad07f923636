/* restore_uses.h: binds the references of restored objects.
 *
 * A reference goes to a planned object if there is one, and otherwise to a compatible counterpart
 * (restore_match.h). A required type, routine or collation that has neither joins the plan.
 *
 * The functions return NULL, or the name of an object that is missing or has changed.
 */
#ifndef CAIRN_SERVER_BACKUP_RESTORE_RESTORE_USES_H
#define CAIRN_SERVER_BACKUP_RESTORE_RESTORE_USES_H

#include "server/backup/restore/restore_plan.h"

/* These functions add nothing to the plan. */
const char *restore_uses_bind_text(struct restore_plan *p, const char *text);
const char *restore_uses_bind_object(struct restore_plan *p, const struct cat_object *obj);

/* Binds a reference to an object or type, or adds the object with everything that it requires. It
 * changes nothing if it fails. */
const char *restore_uses_provide(struct restore_plan *p, uint32_t saved_oid);
/* Provides the objects on which the rows and index entries of `table` depend. */
const char *restore_uses_require(struct restore_plan *p, const struct cat_object *table);

#endif
