/* ddl_temporal.h: the definitions of temporal keys. A key WITHOUT OVERLAPS is enforced as an
 * exclusion constraint that compares its last column with && and the others with =. */
#ifndef CAIRN_SERVER_SCHEMA_TABLE_DDL_TEMPORAL_H
#define CAIRN_SERVER_SCHEMA_TABLE_DDL_TEMPORAL_H

#include "server/schema/common/ddl_int.h"

/* Appends the index `name` for a key WITHOUT OVERLAPS, whose columns must exist, to `table`. */
MUST_CHECK int ddl_temporal_add_index(struct ddl *d, struct cat_object *table,
                                      const struct ast_constraint *key, const char *name,
                                      struct cat_index **out, struct err *err);
/* Fails if the foreign key's use of PERIOD does not fit the referenced `index` or its actions. */
MUST_CHECK int ddl_temporal_check_reference(const struct ast_constraint *key,
                                            const struct cat_index *index, struct err *err);

#endif
