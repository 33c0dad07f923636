/* ddl_extension.h: what other folders call. parser/statement.def declares the statements. */
#ifndef CAIRN_SERVER_SCHEMA_EXTENSION_DDL_EXTENSION_H
#define CAIRN_SERVER_SCHEMA_EXTENSION_DDL_EXTENSION_H

#include "server/schema/common/ddl_int.h"

typedef int ddl_relation_mover(struct ddl *d, const struct cat_object *relation,
                               uint32_t namespace_oid, struct err *err);

/* Moves the members of a locked extension to another schema. Fails with feature_not_supported
 * (0A000) if the extension is not relocatable. */
int ddl_extension_move_members(struct ddl *d, const struct cat_object *extension,
                               uint32_t namespace_oid, ddl_relation_mover *move_relation,
                               struct err *err) MUST_CHECK;

#endif
