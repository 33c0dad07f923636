/* restore_plan.h: the catalog objects that a restore creates.
 *
 * A plan is computed from the backup's catalog and from this cluster's. Its objects start as copies
 * with the backup's OIDs. restore_plan_renumber then translates them, except in a restore of the
 * whole cluster.
 */
#ifndef CAIRN_SERVER_BACKUP_RESTORE_RESTORE_PLAN_H
#define CAIRN_SERVER_BACKUP_RESTORE_RESTORE_PLAN_H

#include "base/encoding/restore_wire.h"
#include "base/hashmap.h"
#include "planner/catalog/codec/catalog_renumber.h"
#include "server/schema/common/ddl_int.h"

struct restore_request {
    const struct intmap *backup; /* It maps OIDs to the backup's objects. */
    enum restore_scope scope;
    /* The database, schema or first table in `backup`, or NULL for the cluster. */
    const struct cat_object *root;
    struct intmap tables; /* It maps the OIDs of the named tables to their objects in `backup`. */
    /* The new name. Tables go into the session's database. A schema and a set of tables have no
     * `name`, and a set that stays in its schemas has no `schema`. */
    char schema[64], name[64];
    bool is_same_cluster; /* Whether an OID of the backup means the same object here. */
    bool has_settings;    /* Whether a whole cluster gets the backup's settings. */
    bool omits_tablespaces;
    bool refuses_loss;
    bool has_origins; /* Whether the backup has replication origins for a whole cluster. */
    hlc_time moment;  /* The point in time, or 0 if the client has not named it. */
    /* The headers from the request PREPARED, as a list of prepared_image.h. */
    struct buf prepared;
};

struct restore_plan {
    struct ddl *d;
    const struct restore_request *request;
    struct intmap objects;   /* It maps the backup's OIDs to the new objects, and owns these. */
    struct intmap numbers;   /* It translates OIDs (catalog_renumber.h). */
    struct buf used_oids;    /* The existing objects that the new ones refer to, as a u32 each. */
    struct buf foreign_keys; /* They belong to restore_foreign.h. */
    struct buf notes;        /* They are encoded as in restore_wire.h. */
    struct buf losses;       /* The notes that the operator must accept, one on each line. */
    struct cat_conversion conversion; /* It belongs to restore_values.h. */

    /* The remaining fields are for tables and schemas. The keys are the backup's OIDs. */
    struct intmap matches;       /* The results of restore_match_compatible. */
    struct intmap extensions;    /* The saved extension to which an object belongs. */
    struct intmap bound;         /* The existing objects that take the place of saved ones. */
    struct intmap stricter;      /* Those of them that are types which may reject saved values. */
    struct intmap places;        /* The existing schema into which a planned object goes. */
    struct intmap shapes, names; /* They are parts of `conversion`. */
    struct type_env range_env;
    /* A hash of everything in this catalog that stored rows and index entries depend on (RS2). */
    uint64_t fingerprint;
    uint32_t match_depth; /* It limits the recursion through nested types. */
    bool keeps_names;     /* The tables get their old schemas and names. */
    bool converts;        /* The plan needs that ability. */
    bool has_other_code;  /* An expression may have other results than it had. */
};

/* Returns whether the objects go into an existing database. */
static inline bool restore_plan_joins_database(const struct restore_plan *p)
{
    return p->request->scope != RESTORE_CLUSTER && p->request->scope != RESTORE_DATABASE;
}

static inline bool restore_plan_has(const struct restore_plan *p, uint32_t saved_oid)
{
    return intmap_get(&p->objects, saved_oid);
}

static inline bool restore_plan_is_table(const struct cat_object *obj)
{
    return obj->relation && obj->relation->schema;
}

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
/* Notes that the result lacks a constraint or a protection which the backup has. */
void restore_plan_lose(struct restore_plan *p, const char *format, ...) PRINTF_LIKE(2, 3);
/* Fails with RESTORE_LOSS_ERROR if the plan has losses that the operator has not accepted. */
int restore_plan_check_losses(struct restore_plan *p, struct err *err) MUST_CHECK;
/* Returns the word for the object's kind, such as "view". */
const char *restore_plan_noun(const struct cat_object *obj);
void restore_plan_add_fingerprint(struct restore_plan *p, const void *data, size_t len);

/* Returns this cluster's counterpart of a role of the backup, or NULL. */
const struct cat_object *restore_plan_find_role(const struct restore_plan *p, uint32_t saved_oid);
/* Matches the backup's roles with this cluster's. A missing role that the objects name is added
 * without any attribute, because their code must not come to run as the restoring superuser. */
void restore_plan_add_roles(struct restore_plan *p);
/* Chooses the new OIDs. It reuses those in `earlier`, which is an earlier plan's `numbers`, and
 * adds those that it allocates. */
int restore_plan_allocate(struct restore_plan *p, struct intmap *earlier,
                          struct err *err) MUST_CHECK;
/* Gives the objects these OIDs. */
int restore_plan_renumber(struct restore_plan *p, const struct cat_conversion *conversion,
                          const struct intmap *earlier, struct err *err) MUST_CHECK;

#endif
