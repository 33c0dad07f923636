/* backup_view.h: the catalog at a backup's moment, made of the versions of its rows: those
 * in storage when backing up, those that cairnctl sends when restoring.
 */
#ifndef CAIRN_SERVER_SQL_BACKUP_VIEW_H
#define CAIRN_SERVER_SQL_BACKUP_VIEW_H

#include "base/buf.h"
#include "base/hashmap.h"
#include "planner/catalog/catalog.h"

struct backup_view {
    struct intmap objects; /* OID -> struct cat_object, a reference each */
    struct intmap tables;  /* storage -> those of them that have rows */
};

void backup_view_init(struct backup_view *view);
/* Empty again, and without memory. */
void backup_view_clear(struct task *task, struct backup_view *view);
/* Do its kind, columns and indexes fit each other, as all that builds and fills tables believes? */
bool backup_view_is_sound(const struct cat_relation *r);
/* versions: one an object. XX001 unless relations are sound. */
int backup_view_add(struct task *task, struct backup_view *view, struct buf_reader *versions,
                    struct err *err) MUST_CHECK;
/* The objects as of ts. *from: when, at or after floor, a table or a column last went. */
int backup_view_read(struct task *task, struct backup_view *view, struct kv_txn *txn,
                     hlc_time floor, hlc_time ts, hlc_time *from, struct err *err) MUST_CHECK;

const char *backup_view_name(const struct backup_view *view, uint32_t oid); /* "": none */
const struct cat_object *backup_view_table(const struct backup_view *view, const char *database,
                                           const char *schema, const char *name); /* NULL: none */

#endif
