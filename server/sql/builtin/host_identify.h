/* host_identify.h: finds out what an entry of pg_depend refers to. */
#ifndef CAIRN_SERVER_SQL_BUILTIN_HOST_IDENTIFY_H
#define CAIRN_SERVER_SQL_BUILTIN_HOST_IDENTIFY_H

#include "server/sql/builtin/host_int.h"

/* Answer pg_identify_object and pg_describe_object. They fail with 0A000 for an unknown class. */
int host_identify_object(struct host_answer *a, struct err *err) MUST_CHECK;
int host_describe_object(struct host_answer *a, struct err *err) MUST_CHECK;

#endif
