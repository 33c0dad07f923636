/* session_catalog.h: objects that one session alone has: its temporary ones, and what cannot be
 * without them. They are stored nowhere, and no other session or node hears of them.
 *
 * While a transaction makes or changes one it lies in the overlay like any other; the commit puts
 * it here instead of publishing it. Such a session has a catalog of its own: the node's, with these
 * objects applied, made anew when the node's changes. So to binder, planner and DDL they are
 * committed objects like all others.
 *
 * Invariants
 * 1. A catalog's number names it on the whole node: those of sessions are above the node's.
 * 2. No shared object uses an own one (ddl/common/ddl_temp.h). Own ones use shared ones, which
 *    others may change or drop without knowing: ddl/ddl_temp_propagate.c.
 */
#ifndef CAIRN_SERVER_SQL_CATALOG_SESSION_CATALOG_H
#define CAIRN_SERVER_SQL_CATALOG_SESSION_CATALOG_H

#include "planner/catalog/dependency.h"
#include "server/sql/catalog/node_catalog.h"
#include "server/sql/session/session.h"

struct own_object {
    const struct cat_object *object; /* NULL: no transaction has committed it yet */
    struct catalog *fitted; /* the node's, as it was when the object last fitted; NULL: uses none */
    struct own_values {     /* of a sequence: what its row would have */
        bool found;
        struct datum columns[2];
    } values;
};

struct own_catalog {
    struct intmap objects; /* struct own_object, by OID */
    struct buf made;       /* u32 OIDs that the open transaction has added */
    uint32_t n_users;      /* with `fitted` */
    struct catalog *whole; /* with the node's; NULL: to be made */
    uint64_t node_number;  /* of the node's that it is made of */
    uint64_t number;
    uint64_t fitted_number; /* of the node's that all objects are known to fit */
    uint64_t fitted_stamp;  /* session.view_stamp of a view that they fit */
};

/* Of the newest catalog as the session sees it; UINT64_MAX: own_catalog_get will make one. */
static inline uint64_t own_catalog_number(const struct session *s)
{
    const struct own_catalog *own = s->temp.catalog;
    uint64_t number = node_catalog_number(s->node->catalog);
    if (!own)
        return number;
    return own->whole && own->node_number == number ? own->number : UINT64_MAX;
}
/* A counted reference to it, and its number. */
struct catalog *own_catalog_get(struct session *s, uint64_t *number);
/* The session's when session_views_keep was called: its objects fit that one. */
const struct catalog *session_views_first(const struct session *s);

/* NULL: that object is not the session's. */
static inline struct own_object *own_catalog_find(const struct session *s, uint32_t oid)
{
    return s->temp.catalog ? intmap_get(&s->temp.catalog->objects, oid) : NULL;
}
/* It is from now on. */
struct own_object *own_catalog_add(struct session *s, uint32_t oid);
/* What may be sequences that its defaults draw from: they stand there as quoted OIDs. */
void own_drawn_visit(const struct cat_object *obj, cat_use_visitor *visit, void *ctx);

/* A transaction's changes of own objects, after its others are in the node's catalog. */
void own_catalog_commit(struct session *s, const struct catalog_change *changes, uint32_t n);
/* The transaction has ended, either way. */
void own_catalog_end(struct session *s);
/* All objects fit the node's catalog of this number, if that is still the newest. */
void own_catalog_note_fitted(struct session *s, uint64_t node_number);
void own_catalog_destroy(struct session *s);

#endif
