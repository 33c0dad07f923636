/* large_store.h: stores the contents of large objects as table rows.
 *
 * The first large object in a database creates two ordinary tables in pg_catalog. They replace the
 * empty system tables of the same names and have PostgreSQL's columns:
 *
 *     pg_largeobject_metadata   oid, lomowner, lomacl     one row per object
 *     pg_largeobject            loid, pageno, data        pages of 2 KB; holes read as zeros
 *
 * Large objects are therefore replicated, sharded, backed up and rolled back like any other rows.
 * Each function runs statements in the session's transaction, and none of them checks privileges.
 *
 * Invariant: a transaction that changes an object's pages holds the lock on its metadata row
 * (large_store_find).
 */
#ifndef CAIRN_SERVER_LARGE_OBJECT_LARGE_STORE_H
#define CAIRN_SERVER_LARGE_OBJECT_LARGE_STORE_H

#include "server/session/session.h"

enum { LARGE_PAGE_BYTES = 2048 };
#define LARGE_BYTES_MAX ((int64_t)INT32_MAX * LARGE_PAGE_BYTES)

struct large_object {
    struct task *task;
    struct session *s;
    uint32_t oid;
    struct kv_read *snapshot; /* See nested_run_text. It must be NULL for a change. */
};

/* Creates an empty object that the current role owns. If o->oid is 0, an unused OID is chosen and
 * stored there. */
int large_store_create(struct large_object *o, struct err *err) MUST_CHECK;
/* Looks up the object's owner, or fails with undefined_object (42704). If `locks` is true, the
 * object stays locked until the transaction ends. */
int large_store_find(const struct large_object *o, bool locks, uint32_t *owner,
                     struct err *err) MUST_CHECK;
int large_store_size(const struct large_object *o, int64_t *size, struct err *err) MUST_CHECK;
/* Appends `len` bytes starting at offset `at` to `out`, or fewer at the end of the object. All
 * bytes are read from one snapshot. */
int large_store_read(const struct large_object *o, int64_t at, int64_t len, struct buf *out,
                     struct err *err) MUST_CHECK;

/* The next four functions change an object. The caller must have locked it with large_store_find.
 */
int large_store_write(const struct large_object *o, int64_t at, const struct bytes_view *bytes,
                      struct err *err) MUST_CHECK;
int large_store_truncate(const struct large_object *o, int64_t size, struct err *err) MUST_CHECK;
int large_store_set_owner(const struct large_object *o, uint32_t owner, struct err *err) MUST_CHECK;
int large_store_remove(const struct large_object *o, struct err *err) MUST_CHECK;

#endif
