/* ddl_realign.h: stores the definitions that planner/bind/stored/realign.h adjusts. */
#ifndef CAIRN_SERVER_SCHEMA_COMMON_DDL_REALIGN_H
#define CAIRN_SERVER_SCHEMA_COMMON_DDL_REALIGN_H

#include "server/schema/common/ddl_int.h"

/* Adjusts the users of a row type before its new version, `changed`, is stored. `holders` are the
 * types that contain it (catalog_type_holders). */
int ddl_realign_users(struct ddl *d, const struct cat_object *changed,
                      const struct cat_object *const *holders, uint32_t count,
                      struct err *err) MUST_CHECK;
/* Adjusts a temporary object after other sessions have changed relations. `altered` has their old
 * versions. */
int ddl_realign_late(struct ddl *d, uint32_t oid, const struct cat_object *const *altered,
                     uint32_t count, struct err *err) MUST_CHECK;

#endif
