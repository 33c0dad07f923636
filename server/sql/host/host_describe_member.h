/* host_describe_member.h: pg_describe_object for the members of extensions, which \dx+ lists. */
#ifndef CAIRN_SERVER_SQL_HOST_HOST_DESCRIBE_MEMBER_H
#define CAIRN_SERVER_SQL_HOST_HOST_DESCRIBE_MEMBER_H

#include "server/sql/host/host_int.h"

/* Appends the description of an extension's operator, cast, operator class, operator family, or
 * text search dictionary or template. Returns false for any other object. */
bool host_describe_member(struct host_answer *a, uint32_t class_oid, uint32_t oid, struct buf *out);

#endif
