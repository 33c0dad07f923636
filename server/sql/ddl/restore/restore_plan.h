/* restore_plan.h: the catalog objects that a restore creates.
 *
 * A plan is computed from the backup's catalog and from this cluster's. Its objects start as copies
 * with the backup's OIDs. restore_plan_renumber then translates them, except in a restore of the
 * whole cluster.
 */
#ifndef CAIRN_SERVER_SQL_DDL_RESTORE_RESTORE_PLAN_H
#define CAIRN_SERVER_SQL_DDL_RESTORE_RESTORE_PLAN_H

#include "base/encoding/restore_wire.h"
#include "base/hashmap.h"
#include "server/sql/ddl/common/ddl_int.h"

struct restore_request {
    const struct intmap *backup; /* It maps OIDs to the backup's objects. */
    enum restore_scope scope;
    const struct cat_object *root; /* The database or table in `backup`, or NULL for the cluster. */
    char schema[64], name[64];     /* The new name. A table goes into the session's database. */
    bool is_same_cluster;          /* Whether an OID of the backup means the same object here. */
    bool has_settings;             /* Whether a whole cluster gets the backup's settings. */
    hlc_time moment;               /* The point in time, or 0 if the client has not named it. */
};

struct restore_plan {
    struct ddl *d;
    const struct restore_request *request;
    struct intmap objects;   /* It maps the backup's OIDs to the new objects, and owns these. */
    struct intmap numbers;   /* It translates OIDs (catalog_renumber.h). */
    struct buf used_oids;    /* The existing objects that the new ones refer to, as a u32 each. */
    struct buf foreign_keys; /* They belong to restore_foreign.h. */
    struct buf notes;        /* They are encoded as in restore_wire.h. */
};

void restore_plan_init(struct restore_plan *p, struct ddl *d,
                       const struct restore_request *request);
void restore_plan_done(struct restore_plan *p);

/* Iterates over a map of objects, and returns NULL at the end. *at starts at 0. */
struct cat_object *restore_plan_next(const struct intmap *objects, size_t *at);
/* Returns the object of the backup that has the OID, or NULL. */
const struct cat_object *restore_plan_saved(const struct restore_plan *p, uint32_t oid);
/* Returns whether an object of the backup is, or belongs to, a session's temporary schema. */
bool restore_plan_is_temporary(const struct restore_plan *p, const struct cat_object *saved);
/* Adds a copy of an object of the backup, and returns the copy. */
struct cat_object *restore_plan_add(struct restore_plan *p, const struct cat_object *saved);
/* Makes references to `saved_oid` refer to the existing object `oid`. */
void restore_plan_use(struct restore_plan *p, uint32_t saved_oid, uint32_t oid);
void restore_plan_note(struct restore_plan *p, const char *format, ...) PRINTF_LIKE(2, 3);

/* Returns this cluster's counterpart of a role of the backup, or NULL. */
const struct cat_object *restore_plan_find_role(const struct restore_plan *p, uint32_t saved_oid);
/* Matches the backup's roles with this cluster's. A missing role that the objects name is added
 * without any attribute, because their code must not come to run as the restoring superuser. */
void restore_plan_add_roles(struct restore_plan *p);
/* Gives the objects new OIDs. It reuses those in `earlier`, which is an earlier plan's `numbers`,
 * and adds those that it allocates. */
int restore_plan_renumber(struct restore_plan *p, struct intmap *earlier,
                          struct err *err) MUST_CHECK;

#endif
