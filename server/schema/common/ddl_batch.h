/* ddl_batch.h: locks and changes many objects with few requests, so that a statement takes no round
 * trip and no WAL sync for each of them (transactions.md, S33 and S34).
 *
 * Locking in batches has the same effect as ddl_lock_object for one object after another. In
 * particular, a statement waits for an object's lock only while it holds no later one of the list.
 * As in PostgreSQL, it may hold them while it waits for a catalog row that GRANT has changed.
 */
#ifndef CAIRN_SERVER_SCHEMA_COMMON_DDL_BATCH_H
#define CAIRN_SERVER_SCHEMA_COMMON_DDL_BATCH_H

#include "server/schema/common/ddl_deferral.h"
#include "storage/kv_table_lock.h"

/* Takes a strong lock on those leading objects of the list that no other transaction uses, and sets
 * *covered_count to their number. The caller must still call ddl_lock_object for each of them,
 * which then usually needs no request. */
MUST_CHECK int ddl_batch_try_lock(struct ddl *d, const uint32_t *oids, uint32_t count,
                                  enum kv_table_lock mode, uint32_t *covered_count,
                                  struct err *err);
/* Acts as ddl_lock_object for each object in turn. */
MUST_CHECK int ddl_batch_lock(struct ddl *d, const uint32_t *oids, uint32_t count,
                              enum kv_table_lock mode, struct err *err);
/* Acts as ddl_batch_lock for the OIDs of the objects. */
MUST_CHECK int ddl_batch_lock_objects(struct ddl *d, const struct cat_object *const *objects,
                                      uint32_t count, enum kv_table_lock mode, struct err *err);
/* Locks the partitions or child tables of the table `oid` at all levels. The caller must still lock
 * each one that it uses, because the hierarchy may change during a wait. */
MUST_CHECK int ddl_batch_lock_descendants(struct ddl *d, uint32_t oid, enum kv_table_lock mode,
                                          struct err *err);
/* Acts as ddl_own for each object in turn. */
MUST_CHECK int ddl_batch_own(struct ddl *d, const uint32_t *oids, uint32_t count, struct err *err);

/* Returns the privileges that a statement needs on the table `name`. */
typedef uint32_t ddl_needs_fn(const struct ddl *d, const struct ast_range_var *name);
/* Locks the leading ordinary tables of a list of names, if there are several, and returns their
 * OIDs in *locked. The caller must still call ddl_find_for for every name. */
MUST_CHECK int ddl_batch_lock_named(struct ddl *d, const struct ast_list *names,
                                    enum kv_table_lock mode, ddl_needs_fn *needs_of,
                                    struct ddl_oids *locked, struct err *err);

/* Locks both tables together if the statement only adds a foreign key, and the user owns them. */
MUST_CHECK int ddl_batch_lock_foreign_key(struct ddl *d, const struct ast_alter_table_stmt *stmt,
                                          struct err *err);

/* Ends a section that began with kv_buffer_changes, which has returned `outer`. Returns `rc` if
 * that is an error, and otherwise sends the buffered changes unless an outer section goes on. */
MUST_CHECK int ddl_batch_end_changes(struct ddl *d, enum kv_buffering outer, int rc,
                                     struct err *err);

#endif
