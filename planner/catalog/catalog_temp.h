/* catalog_temp.h: identifies temporary objects and the sessions that own them.
 *
 * As in PostgreSQL, a temporary object is an ordinary object in a session's private schema. That
 * schema is called pg_temp_<n>, where
 *
 *     n = the ID of the session's node * 10,000,000,000 + the schema's OID
 *
 * The owning session (catalog_view.temp_oid) can also refer to the schema as pg_temp, and no other
 * session has the schema in its catalog. Temporary schemas of other sessions are visible only if
 * they were stored by cluster version 8 or earlier. Their names then identify the node.
 */
#ifndef CAIRN_PLANNER_CATALOG_CATALOG_TEMP_H
#define CAIRN_PLANNER_CATALOG_CATALOG_TEMP_H

#include "planner/catalog/catalog.h"

const char *temp_schema_name(struct arena *arena, node_id node, uint32_t oid);
bool temp_is_schema_name(const char *name);

/* Returns true if the schema is the temporary schema of any session. */
bool temp_is_schema(const struct catalog_view *v, uint32_t namespace_oid);
/* Returns true if the schema is the temporary schema of another session. */
bool temp_is_others(const struct catalog_view *v, uint32_t namespace_oid);
/* Returns true if the object `oid` is in this session's temporary schema. */
bool temp_is_own(const struct catalog_view *v, uint32_t oid);
/* Fails with feature_not_supported (0A000) if `relation` is a temporary relation of another
 * session. */
int temp_check_access(const struct catalog_view *v, const struct cat_object *relation,
                      struct err *err) MUST_CHECK;

#endif
