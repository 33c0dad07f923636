/* ddl_distribution_check.h: keeps the distribution column valid when its table changes. */
#ifndef CAIRN_SERVER_SCHEMA_COMMON_DDL_DISTRIBUTION_CHECK_H
#define CAIRN_SERVER_SCHEMA_COMMON_DDL_DISTRIBUTION_CHECK_H

#include "server/schema/common/ddl_int.h"

/* Checks the new form of an object before it is stored. A table leaves its family if its
 * distribution column was dropped. If the column has become unsuitable, a table with an inferred
 * distribution leaves its family too, and for a declared one this fails. */
int ddl_check_distribution(struct ddl *d, struct cat_object *obj, struct err *err) MUST_CHECK;

#endif
