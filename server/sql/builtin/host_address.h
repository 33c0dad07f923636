/* host_address.h: finds an object by its type and name in the system catalogs. */
#ifndef CAIRN_SERVER_SQL_BUILTIN_HOST_ADDRESS_H
#define CAIRN_SERVER_SQL_BUILTIN_HOST_ADDRESS_H

#include "server/sql/builtin/host_int.h"

/* Implements pg_get_object_address. Fails with invalid_parameter_value (22023) for malformed
 * arguments, and with the usual error of its kind if the object does not exist. */
int host_address_find(struct host_answer *a, struct err *err) MUST_CHECK;

#endif
