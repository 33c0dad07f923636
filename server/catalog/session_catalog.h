/* session_catalog.h: catalog objects that are private to one session. These are its temporary
 * objects and the objects that depend on them. They are never stored, and other sessions and nodes
 * do not see them.
 *
 * While a transaction creates or changes such an object, the object is in the transaction's overlay
 * like any other. The commit moves it here instead of publishing it. A session with private objects
 * has its own catalog, which is the node's catalog with these objects applied. That catalog is
 * rebuilt whenever the node's catalog changes. The binder, the planner and DDL therefore see
 * private objects as ordinary committed objects.
 *
 * Invariants:
 * 1. A catalog's number is unique on the node. The numbers of session catalogs are higher than
 *    those of the node's catalog.
 * 2. No shared object depends on a private one (common/ddl_temp.h). Private objects can depend
 *    on shared ones, which other sessions may change or drop without knowing it.
 *    schema/ddl_temp_propagate.c handles that case.
 */
#ifndef CAIRN_SERVER_CATALOG_SESSION_CATALOG_H
#define CAIRN_SERVER_CATALOG_SESSION_CATALOG_H

#include "planner/catalog/dependency.h"
#include "server/catalog/node_catalog.h"
#include "server/session/session.h"

struct own_object {
    /* The committed version, or NULL if no transaction has committed the object yet. */
    const struct cat_object *object;
    /* The version of the node's catalog with which this session-private object was last consistent,
     * or NULL if it depends on no object that other sessions can see. */
    struct catalog *fitted;
    struct own_values { /* For a sequence, the values that its stored row would have. */
        bool found;
        struct datum columns[2];
    } values;
};

struct session_catalog {
    struct intmap objects; /* Maps an OID to its struct own_object. */
    struct buf made;       /* The OIDs (u32) that the current transaction has added. */
    /* The number of session-private objects that depend on shared objects, that is, whose `fitted`
     * is set. */
    uint32_t n_users;
    /* The node's catalog with the session's temporary objects added, or NULL if it must be rebuilt.
     */
    struct catalog *whole;
    /* The version number of the node's catalog from which `whole` was built. */
    uint64_t node_number;
    uint64_t number;
    /* The version number of the node's catalog with which all session-private objects are known to
     * be consistent. */
    uint64_t fitted_number;
    /* The value of session.view_state.stamp, which counts changes of the session's catalog view, at
     * which all session-private objects were consistent with that view. */
    uint64_t fitted_stamp;
};

/* Returns the version number of the newest catalog as the session sees it, or UINT64_MAX if
 * session_catalog_get must rebuild that catalog first. */
static inline uint64_t session_catalog_number(const struct session *s)
{
    const struct session_catalog *own = s->temp.catalog;
    uint64_t number = node_catalog_number(s->node->catalog);
    if (!own)
        return number;
    return own->whole && own->node_number == number ? own->number : UINT64_MAX;
}
/* Returns a new reference to the newest catalog as the session sees it, including its temporary
 * objects, and sets *number to that catalog's version number unless `number` is NULL. */
struct catalog *session_catalog_get(struct session *s, uint64_t *number);
/* Returns the catalog that the session had when session_views_keep was called. The session's
 * private objects are consistent with that catalog. */
const struct catalog *session_views_first(const struct session *s);

/* Returns the private object with this OID, or NULL if the object is not private to the session. */
static inline struct own_object *session_catalog_find(const struct session *s, uint32_t oid)
{
    return s->temp.catalog ? intmap_get(&s->temp.catalog->objects, oid) : NULL;
}
/* Registers the OID as private to the session and returns its entry. */
struct own_object *session_catalog_add(struct session *s, uint32_t oid);
/* Visits the OIDs that may be sequences used by the object's column defaults. A stored default
 * refers to a sequence by its quoted OID, so every quoted number in the range of user OIDs is
 * visited. */
void default_sequences_visit(const struct cat_object *obj, cat_use_visitor *visit, void *ctx);

/* Applies a committed transaction's changes to session-private objects, such as temporary tables.
 * The transaction's other changes must already be in the node's catalog. */
void session_catalog_commit(struct session *s, const struct catalog_change *changes, uint32_t n);
/* Cleans up after a transaction has committed or aborted, by removing the session-private objects
 * that it added but did not commit. */
void session_catalog_end(struct session *s);
/* Records that all session-private objects are consistent with version `node_number` of the node's
 * catalog. Their `fitted` references are advanced to that version only if it is still the newest.
 */
void session_catalog_note_consistent(struct session *s, uint64_t node_number);
void session_catalog_destroy(struct session *s);

#endif
