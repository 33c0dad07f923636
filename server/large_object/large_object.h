/* large_object.h: lo_open, loread and the other large object functions, built on large_store.h.
 *
 * A descriptor holds an object's OID and a position, and is closed when its transaction ends. Only
 * the owner can access an object until privileges are granted on it
 * (schema/privilege/ddl_large_object.h). A read-only descriptor keeps the snapshot with which it
 * was opened.
 */
#ifndef CAIRN_SERVER_LARGE_OBJECT_LARGE_OBJECT_H
#define CAIRN_SERVER_LARGE_OBJECT_LARGE_OBJECT_H

#include "server/session/session.h"

/* Runs one of the functions from HOST_LO_CREAT to HOST_LO_PUT. No argument may be null. A bytea
 * result is allocated in the arena. HOST_PG_IDENTIFY_OBJECT only checks that the object
 * args[0] exists, without a result, privileges or an audit record. `caller` is the snapshot of
 * the calling statement, or NULL. */
int large_object_call(struct task *task, struct session *s, const struct kv_read *caller,
                      enum host_func func, const struct datum *args, struct arena *arena,
                      struct datum *out, struct err *err) MUST_CHECK;
/* Closes the descriptors that were opened since the savepoint `seq`. */
void large_object_roll_back(struct session *s, uint32_t seq);
/* Runs ALTER LARGE OBJECT ... OWNER TO. The caller must check that the session may act as `owner`.
 */
int large_object_set_owner(struct task *task, struct session *s, uint32_t oid, uint32_t owner,
                           struct err *err) MUST_CHECK;

/* Sets *owns if the role owns any large object in the database. In a database other than the
 * session's, only committed objects are seen. */
int large_store_owned(struct task *task, struct session *s, uint32_t db_oid, uint32_t role,
                      bool *owns, struct err *err) MUST_CHECK;
/* Transfers all large objects that `role` owns in the session's database to the new owner `heir`,
 * or deletes them if `heir` is 0. */
int large_store_reassign_owned(struct task *task, struct session *s, uint32_t role, uint32_t heir,
                               struct err *err) MUST_CHECK;

#endif
