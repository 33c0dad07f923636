/* backup_view.h: the catalog as of a backup's point in time, built from row versions of the
 * catalog's object table. A restore receives them from cairnctl. */
#ifndef CAIRN_SERVER_BACKUP_BACKUP_VIEW_H
#define CAIRN_SERVER_BACKUP_BACKUP_VIEW_H

#include "base/buf.h"
#include "base/encoding/history.h"
#include "base/hashmap.h"
#include "planner/catalog/catalog.h"

struct backup_view {
    /* Maps an OID to its struct cat_object, and holds a reference to each. */
    struct intmap objects;
    /* Maps a physical table ID to its struct cat_object, for the objects that store rows. */
    struct intmap tables;
};

void backup_view_init(struct backup_view *view);
/* Removes all objects from the view and frees its memory. */
void backup_view_clear(struct task *task, struct backup_view *view);
/* Returns true if the relation's kind, columns and indexes are consistent, as the code that creates
 * and fills tables assumes. */
bool backup_view_is_sound(const struct cat_relation *r);
/* Adds the objects in `versions`, which holds one row version per object. Fails with data_corrupted
 * (XX001) if an object is malformed or a relation is inconsistent. */
int backup_view_add(struct task *task, struct backup_view *view, struct buf_reader *versions,
                    struct err *err) MUST_CHECK;
/* Decodes the object in a row version. The caller releases it. */
int backup_view_decode(struct task *task, const struct history_version *v, struct cat_object **out,
                       struct err *err) MUST_CHECK;

/* Returns the name of the object with this OID, or "" if there is none. */
const char *backup_view_name(const struct backup_view *view, uint32_t oid);
/* Returns the named table, or NULL if the view does not have it. */
const struct cat_object *backup_view_table(const struct backup_view *view, const char *database,
                                           const char *schema, const char *name);

#endif
