/* index_uses.h: finds the indexes whose entries a function or a text search object may compute.
 *
 * A function's body is usually text, so the search goes by names and may find too many indexes. It
 * does not see dynamic SQL, or the operators and casts in such a body.
 */
#ifndef CAIRN_SERVER_SCHEMA_INDEX_INDEX_USES_H
#define CAIRN_SERVER_SCHEMA_INDEX_INDEX_USES_H

#include "server/schema/common/ddl_deferral.h"

/* Returns the valid indexes that may use `object`, in the arena of `d`. */
struct ddl_oids index_uses_find(struct ddl *d, const struct cat_object *object);

#endif
