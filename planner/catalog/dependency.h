/* dependency.h: lists the stored objects that an object, or a part of it, depends on.
 *
 * This one list drives RESTRICT and CASCADE, the locks taken when an object is stored, and
 * pg_depend. The catalog index holds the reverse mapping (catalog_view_next_dependant). The list is
 * computed from the object itself, and consists of:
 *
 * - the types of the object's columns
 * - every object that its stored expressions refer to (types/stored/stored_text.h)
 * - cat_relation.depends, cat_relation.parents, cat_relation.of_type and cat_object.uses
 *
 * Foreign keys and the relations named by column defaults are tracked separately.
 */
#ifndef CAIRN_PLANNER_CATALOG_DEPENDENCY_H
#define CAIRN_PLANNER_CATALOG_DEPENDENCY_H

#include "planner/catalog/catalog.h"

/* The part of a dependent object that CASCADE drops when the referenced object is dropped. */
enum cat_part { CAT_WHOLE, CAT_COLUMN, CAT_DEFAULT, CAT_CONSTRAINT, CAT_INDEX };

struct cat_use {
    enum cat_part part;
    /* The attribute number of a column or default, or the OID of a constraint or index. */
    uint32_t number;
    /* The OID of the referenced object, or the number of an extension (catalog_extension.h). */
    uint32_t oid;
    /* The OID as it was referenced: that of the object itself, its row type or an array type. */
    uint32_t named;
    bool is_constant; /* The OID is that of a constant such as a regclass, and need not exist. */
};

/* One stored text of an object. */
struct cat_text {
    enum cat_part part;
    uint32_t number; /* As in struct cat_use. */
    const char *text;
    bool is_query;             /* The text consists of statements instead of an expression. */
    const char *const *member; /* The member of the object that points to the text. */
};

typedef void cat_text_visitor(void *ctx, const struct cat_text *text);

/* Calls `visit` for each stored text of `obj`. */
void cat_texts_visit(const struct cat_object *obj, cat_text_visitor *visit, void *ctx);

typedef void cat_use_visitor(void *ctx, const struct cat_use *use);

/* Calls `visit` for each dependency of `obj`, possibly more than once for the same dependency.
 * Built-in objects and `obj` itself are skipped. */
void cat_uses_visit(const struct cat_object *obj, cat_use_visitor *visit, void *ctx);
/* Stores the dependencies of `obj` in *out without duplicates, and returns their number. */
uint32_t cat_uses_list(const struct cat_object *obj, struct arena *arena, struct cat_use **out);
/* Adds the object or type `oid` to cat_object.uses of an object that is being built. Built-in OIDs
 * are ignored. */
void cat_uses_add(struct cat_object *obj, uint32_t oid);
/* Adds the objects that the stored expression `bound` names, as cat_uses_add does. Nodes of cluster
 * version 12 find the dependencies of policies, rules, triggers and routines only there. */
void cat_uses_add_text(struct cat_object *obj, const char *bound);
/* Returns the OID under which pg_attrdef and pg_depend show the default of a column. */
uint32_t cat_default_oid(const struct cat_object *obj, const struct cat_column *c);

#endif
