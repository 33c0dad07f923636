/* ddl_inherit_not_null.h: passes changes of NOT NULL constraints on to partitions and child tables.
 * The constraints of a parent and a child are matched by their column, and not by their name. */
#ifndef CAIRN_SERVER_SCHEMA_PARTITION_DDL_INHERIT_NOT_NULL_H
#define CAIRN_SERVER_SCHEMA_PARTITION_DDL_INHERIT_NOT_NULL_H

#include "server/schema/table/ddl_not_null.h"

/* A statement can also add columns or change their values. Constraints are removed before that,
 * and added after it. */
enum not_null_phase {
    NOT_NULL_REMOVE,
    NOT_NULL_ADD,        /* This phase also validates and renames. */
    NOT_NULL_MAKE_LOCAL, /* With ONLY, the child keeps what its parent has lost. */
};

/* Applies what has changed in a parent since its version `old` to the table `child_oid` and its
 * descendants. */
MUST_CHECK int ddl_inherit_not_null(struct ddl *d, const struct cat_object *old, uint32_t child_oid,
                                    enum not_null_phase phase, struct err *err);
/* The same for all children of the parent. */
MUST_CHECK int ddl_inherit_not_null_all(struct ddl *d, const struct cat_object *old,
                                        enum not_null_phase phase, struct err *err);

#endif
