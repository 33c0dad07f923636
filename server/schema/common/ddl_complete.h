/* ddl_complete.h: completes a table or domain before ddl_put stores it. */
#ifndef CAIRN_SERVER_SCHEMA_COMMON_DDL_COMPLETE_H
#define CAIRN_SERVER_SCHEMA_COMMON_DDL_COMPLETE_H

#include "server/schema/common/ddl_int.h"

/* Returns whether release 0.15 may write the table, with its own results (older_results.h). */
bool ddl_may_have_older_writers(const struct ddl *d, const struct cat_object *table);
/* Names the NOT NULL constraints of `obj`, and notes whether its rows may get older results. */
void ddl_complete(const struct ddl *d, const struct cat_object *old, struct cat_object *obj);
/* Marks the keys that the partition `obj` has received from its parent since `old`, which may be
 * NULL. pg_constraint.connoinherit tells them from the partition's own keys. */
void ddl_complete_copied_keys(const struct ddl *d, const struct cat_object *old,
                              struct cat_object *obj);

#endif
