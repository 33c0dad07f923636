/* host_identify.h: finds out what an entry of pg_depend refers to. */
#ifndef CAIRN_SERVER_BUILTIN_HOST_IDENTIFY_H
#define CAIRN_SERVER_BUILTIN_HOST_IDENTIFY_H

#include "server/builtin/host_int.h"

/* Answer pg_identify_object and pg_describe_object. They fail with 0A000 for an unknown class. */
int host_identify_object(struct host_answer *a, struct err *err) MUST_CHECK;
int host_describe_object(struct host_answer *a, struct err *err) MUST_CHECK;
/* Answers pg_identify_object_as_address. */
int host_identify_as_address(struct host_answer *a, struct err *err) MUST_CHECK;
/* Returns the class that the first argument names. pg_largeobject becomes a stored table with an
 * OID of its own when it is first used. */
uint32_t host_identify_class(const struct host_answer *a);

#endif
