/* ddl_restore.h: restores the objects and rows of a backup as a single DDL statement in the
 * session's transaction.
 *
 * Tables get new physical tables, placed by this cluster's rules, and are bulk loaded
 * (transactions.md, B6). Their indexes are built from the rows. Nothing is visible before the
 * commit, and nothing remains if the transaction aborts.
 *
 * A whole-cluster restore keeps the backup's OIDs, because they appear in stored expressions and in
 * regclass values. It is therefore allowed only in a cluster that has never allocated an OID, since
 * nodes cache ranges of OIDs in memory. The row of the OID counter stays locked during the restore.
 *
 * A single-table restore assigns new OIDs and omits everything that could refer to another object.
 */
#ifndef CAIRN_SERVER_SQL_DDL_RESTORE_H
#define CAIRN_SERVER_SQL_DDL_RESTORE_H

#include "server/sql/session/session.h"

struct ddl_restore;

struct ddl_restore_request {
    /* Maps OIDs to the backup's struct cat_object. It must stay valid until ddl_restore_close. */
    const struct intmap *objects;
    /* The table in `objects` to restore, or NULL to restore everything. */
    const struct cat_object *table;
    const char *schema, *name; /* The destination of a single table, in the session's database. */
};

/* Checks that the restore is possible and creates its state in *out. It writes nothing. Returns 0
 * or an error code. */
int ddl_restore_open(struct task *task, struct session *s, const struct ddl_restore_request *wish,
                     struct ddl_restore **out, struct err *err) MUST_CHECK;
void ddl_restore_close(struct ddl_restore *r);

/* ddl_restore_begin writes the catalog objects. For each physical table, identified by its ID in
 * the backup, the caller then loads the rows with ddl_restore_rows and builds the indexes with
 * ddl_restore_index. */
int ddl_restore_begin(struct ddl_restore *r, struct err *err) MUST_CHECK;
int ddl_restore_rows(struct ddl_restore *r, storage_id id, struct buf_reader *versions,
                     struct err *err) MUST_CHECK;
int ddl_restore_index(struct ddl_restore *r, storage_id id, struct err *err) MUST_CHECK;
/* Fails with data_corrupted (XX001) unless ddl_restore_index was called for every expected physical
 * table. */
int ddl_restore_check_whole(const struct ddl_restore *r, struct err *err) MUST_CHECK;

/* Returns whether `obj` is in a session's temporary schema. Such a table is restored without rows
 * and is removed afterwards. */
bool ddl_restore_is_temporary(const struct intmap *objects, const struct cat_object *obj);

#endif
