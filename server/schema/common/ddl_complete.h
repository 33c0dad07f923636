/* ddl_complete.h: completes a table or domain before ddl_put stores it. */
#ifndef CAIRN_SERVER_SCHEMA_COMMON_DDL_COMPLETE_H
#define CAIRN_SERVER_SCHEMA_COMMON_DDL_COMPLETE_H

#include "server/schema/common/ddl_int.h"

/* Names the NOT NULL constraints of `obj`. Before cluster version 13, it fails for constraints that
 * older nodes would misread, and removes the properties that they accept without storing. */
MUST_CHECK int ddl_complete(struct ddl *d, const struct cat_object *old, struct cat_object *obj,
                            struct err *err);
/* Marks the keys that the partition `obj` has received from its parent since `old`, which may be
 * NULL. pg_constraint.connoinherit tells them from the partition's own keys. */
void ddl_complete_copied_keys(const struct ddl *d, const struct cat_object *old,
                              struct cat_object *obj);

#endif
