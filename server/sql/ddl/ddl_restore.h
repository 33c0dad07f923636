/* ddl_restore.h: a backup's objects and rows as one DDL statement of the session's transaction.
 *
 * Tables get new storages, placed as this cluster places them, and are filled in bulk
 * (transactions.md, B6); their indexes are built from the rows. Nobody sees any of it before
 * the commit, and nothing is left of it without one.
 *
 * A whole cluster keeps its OIDs, which stand in bound text and in regclass values. So it goes only
 * where none was ever drawn, for nodes keep ranges of them in memory; the counter's row stays
 * locked meanwhile. One table gets new OIDs, and leaves behind all that could name another object.
 */
#ifndef CAIRN_SERVER_SQL_DDL_RESTORE_H
#define CAIRN_SERVER_SQL_DDL_RESTORE_H

#include "server/sql/session/session.h"

struct ddl_restore;

struct ddl_restore_wish {
    const struct intmap *objects;   /* OID -> struct cat_object; borrowed until close */
    const struct cat_object *table; /* one of them; NULL: all */
    const char *schema, *name;      /* where that one goes, in the session's database */
};

/* Refuses what cannot be done; writes nothing. */
int ddl_restore_open(struct task *task, struct session *s, const struct ddl_restore_wish *wish,
                     struct ddl_restore **out, struct err *err) MUST_CHECK;
void ddl_restore_close(struct ddl_restore *r);

/* Writes the objects. Then, for each storage by the id it had in the backup, rows and index. */
int ddl_restore_begin(struct ddl_restore *r, struct err *err) MUST_CHECK;
int ddl_restore_rows(struct ddl_restore *r, storage_id id, struct buf_reader *versions,
                     struct err *err) MUST_CHECK;
int ddl_restore_index(struct ddl_restore *r, storage_id id, struct err *err) MUST_CHECK;
/* Fails unless every storage has had its turn. */
int ddl_restore_check_whole(const struct ddl_restore *r, struct err *err) MUST_CHECK;

/* Does it lie in a session's schema? Such a table is restored without rows, and then swept away. */
bool ddl_restore_is_temporary(const struct intmap *objects, const struct cat_object *obj);

#endif
