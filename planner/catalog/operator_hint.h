/* operator_hint.h: the COMMUTATOR and NEGATOR of a user-defined operator.
 *
 * The planner ignores them, and they are kept for pg_operator and dumps. They are attributes that
 * hold names, because the other operator often does not exist yet. In both functions, `kind` is
 * "commutator" or "negator".
 */
#ifndef CAIRN_PLANNER_CATALOG_OPERATOR_HINT_H
#define CAIRN_PLANNER_CATALOG_OPERATOR_HINT_H

#include "planner/catalog/catalog.h"

/* Records a hint in `oper`, which is being built. A NULL `schema` stands for the schema of `oper`,
 * and then for the built-in operators. */
void operator_hint_set(const struct catalog_view *view, struct cat_object *oper, const char *kind,
                       const char *schema, const char *name);
/* Returns the OID of the operator that a hint names, or 0 if there is no such hint or operator. */
uint32_t operator_hint_find(const struct catalog_view *view, const struct cat_object *oper,
                            const char *kind, struct arena *arena);

#endif
