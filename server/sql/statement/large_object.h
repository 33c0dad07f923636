/* large_object.h: lo_open, loread and their kin, over large_store.h.
 *
 * A descriptor is an object's OID and a position, and ends with its transaction. An object is its
 * owner's alone until he grants (ddl/privilege/ddl_large_object.h).
 */
#ifndef CAIRN_SERVER_SQL_STATEMENT_LARGE_OBJECT_H
#define CAIRN_SERVER_SQL_STATEMENT_LARGE_OBJECT_H

#include "server/sql/session/session.h"

/* HOST_LO_CREAT to HOST_LO_PUT; no argument is null. Bytes that it answers lie in the arena. */
int large_object_call(struct task *task, struct session *s, enum host_func func,
                      const struct datum *args, struct arena *arena, struct datum *out,
                      struct err *err) MUST_CHECK;
/* ALTER LARGE OBJECT ... OWNER TO; the caller asks whether the session may act as `owner`. */
int large_object_give(struct task *task, struct session *s, uint32_t oid, uint32_t owner,
                      struct err *err) MUST_CHECK;

#endif
