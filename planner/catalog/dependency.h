/* dependency.h: which stored objects an object, or a part of it, cannot be without.
 *
 * One list answers RESTRICT and CASCADE, the locks of whoever stores an object, and pg_depend; the
 * catalog's index holds it the other way round (catalog_view_next_dependant). It is read off the
 * object, so that it cannot go stale:
 *
 *     the types of its columns
 *     every name "\x01<oid>" in its bound texts (catalog.h), of a relation, type or function
 *     cat_relation.depends, .parents and .of_type; cat_object.uses
 *
 * Foreign keys and the sequences that defaults draw from have their own ways.
 */
#ifndef CAIRN_PLANNER_CATALOG_DEPENDENCY_H
#define CAIRN_PLANNER_CATALOG_DEPENDENCY_H

#include "planner/catalog/catalog.h"

/* What CASCADE removes when the used object goes. */
enum cat_part { CAT_WHOLE, CAT_COLUMN, CAT_DEFAULT, CAT_CONSTRAINT, CAT_INDEX };

struct cat_use {
    enum cat_part part;
    uint32_t number; /* attnum of a column or default; OID of a constraint or index */
    uint32_t oid;    /* of the object used; of an extension its number (catalog_extension.h) */
    uint32_t named;  /* as it was named: the same, or its row type, or an array type */
};

typedef void cat_use_visitor(void *ctx, const struct cat_use *use);

/* The same use may come several times. Built-in objects and the object itself do not. */
void cat_uses_visit(const struct cat_object *obj, cat_use_visitor *visit, void *ctx);
/* Each once. Returns how many. */
uint32_t cat_uses_list(const struct cat_object *obj, struct arena *arena, struct cat_use **out);
/* Adds to cat_object.uses of an object that is being built: an object's or type's OID (built-in
 * ones are left out); all that a bound text names. */
void cat_uses_add(struct cat_object *obj, uint32_t oid);
void cat_uses_add_text(struct cat_object *obj, const char *bound);

#endif
