/* large_store.h: the bytes of large objects, as rows.
 *
 * A database's first large object brings two ordinary tables into pg_catalog, which take the place
 * of the empty system tables of their names and have PostgreSQL's columns:
 *
 *     pg_largeobject_metadata   oid, lomowner, lomacl     a row an object
 *     pg_largeobject            loid, pageno, data        pages of 2 KB; what is missing is zeros
 *
 * So they are replicated, spread, backed up and rolled back like any rows. Each function runs
 * statements in the session's transaction; none asks for privileges.
 *
 * Invariant: who changes an object's pages holds its row of metadata (large_store_find).
 */
#ifndef CAIRN_SERVER_SQL_STATEMENT_LARGE_STORE_H
#define CAIRN_SERVER_SQL_STATEMENT_LARGE_STORE_H

#include "server/sql/session/session.h"

enum { LARGE_PAGE_BYTES = 2048 };
#define LARGE_BYTES_MAX ((int64_t)INT32_MAX * LARGE_PAGE_BYTES)

struct large_object {
    struct task *task;
    struct session *s;
    uint32_t oid;
};

/* An empty one that belongs to the current role. oid 0: a free one is put there. */
int large_store_create(struct large_object *o, struct err *err) MUST_CHECK;
/* 42704 if there is none. locks: until the transaction ends. */
int large_store_find(const struct large_object *o, bool locks, uint32_t *owner,
                     struct err *err) MUST_CHECK;
int large_store_size(const struct large_object *o, int64_t *size, struct err *err) MUST_CHECK;
/* Appends `len` bytes from `at` on, fewer at its end, all as of one moment. */
int large_store_read(const struct large_object *o, int64_t at, int64_t len, struct buf *out,
                     struct err *err) MUST_CHECK;

/* These are for one that is locked. */
int large_store_write(const struct large_object *o, int64_t at, const struct bytes_view *bytes,
                      struct err *err) MUST_CHECK;
int large_store_truncate(const struct large_object *o, int64_t size, struct err *err) MUST_CHECK;
int large_store_give(const struct large_object *o, uint32_t owner, struct err *err) MUST_CHECK;
int large_store_remove(const struct large_object *o, struct err *err) MUST_CHECK;

/* Has the role any in that database? Of another database only committed ones are seen. */
int large_store_owned(struct task *task, struct session *s, uint32_t db_oid, uint32_t role,
                      bool *owns, struct err *err) MUST_CHECK;
/* All that the role has in the session's database go to `heir`; 0: they are removed. */
int large_store_pass_on(struct task *task, struct session *s, uint32_t role, uint32_t heir,
                        struct err *err) MUST_CHECK;

#endif
