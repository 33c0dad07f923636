/* ddl_icu_move.h: moves a database to another ICU library (icu-libraries.md). */
#ifndef CAIRN_SERVER_SCHEMA_DDL_ICU_MOVE_H
#define CAIRN_SERVER_SCHEMA_DDL_ICU_MOVE_H

#include "server/schema/common/ddl_int.h"

/* Replaces the database `old` by `take_new`, which records another library. Indexes keep their sort
 * keys until they are rebuilt. Fails with object_not_in_prerequisite_state (55000) if a running
 * node cannot obtain the library, or if other stored data is valid only under the old one. */
MUST_CHECK int ddl_icu_move(struct ddl *d, const struct cat_object *old,
                            struct cat_object *take_new, struct err *err);

#endif
