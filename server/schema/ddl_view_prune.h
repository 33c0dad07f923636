/* ddl_view_prune.h: removes dependencies that a view no longer has.
 *
 * The stored dependencies of a view include those of the views and domains that it uses. CREATE OR
 * REPLACE VIEW and ALTER DOMAIN do not lock or change the views above, whose lists then name
 * objects that they no longer need. DROP corrects these lists before it acts on them.
 */
#ifndef CAIRN_SERVER_SCHEMA_DDL_VIEW_PRUNE_H
#define CAIRN_SERVER_SCHEMA_DDL_VIEW_PRUNE_H

#include "server/schema/common/ddl_int.h"

/* Corrects the views that depend on one of the objects. Sets *is_outdated if the caller must look
 * for dependent objects again. */
int ddl_view_prune(struct ddl *d, const uint32_t *oids, uint32_t count, bool *is_outdated,
                   struct err *err) MUST_CHECK;
/* Corrects the object if it is a view. Its outdated dependencies may have been dropped. */
int ddl_view_prune_one(struct ddl *d, uint32_t oid, struct err *err) MUST_CHECK;

#endif
