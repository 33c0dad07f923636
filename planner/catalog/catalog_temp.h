/* catalog_temp.h: which objects are temporary, and whose.
 *
 * As in PostgreSQL, a temporary object is one that lies in a session's own schema, and is like any
 * other in all else. That schema is called pg_temp_<n>, with
 *
 *     n = the session's node * 10,000,000,000 + the schema's OID
 *
 * Its session (catalog_view.temp_oid) also calls it pg_temp, and alone has it in its catalog. Those
 * of others are met only where a version up to level 8 has stored them: the name tells which node.
 */
#ifndef CAIRN_PLANNER_CATALOG_CATALOG_TEMP_H
#define CAIRN_PLANNER_CATALOG_CATALOG_TEMP_H

#include "planner/catalog/catalog.h"

const char *temp_schema_name(struct arena *arena, node_id node, uint32_t oid);
bool temp_is_schema_name(const char *name);
node_id temp_schema_node(const char *name); /* of such a name */

/* Is the schema some session's; another session's? */
bool temp_is_schema(const struct catalog_view *v, uint32_t namespace_oid);
bool temp_is_others(const struct catalog_view *v, uint32_t namespace_oid);
/* Does the object with this OID lie in the view's own temporary schema? */
bool temp_is_own(const struct catalog_view *v, uint32_t oid);
/* 0A000 for a relation of another session. */
int temp_check_access(const struct catalog_view *v, const struct cat_object *relation,
                      struct err *err) MUST_CHECK;

#endif
