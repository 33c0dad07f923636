/* object_identity.h: names any object, for messages, pg_describe_object and pg_identify_object.
 *
 * The noun and the form of a name come from object_class.def, so a class with a plain name needs no
 * code here. */
#ifndef CAIRN_PLANNER_CATALOG_SYSTEM_OBJECT_IDENTITY_H
#define CAIRN_PLANNER_CATALOG_SYSTEM_OBJECT_IDENTITY_H

#include "planner/catalog/system/object_address.h"

/* The columns of pg_identify_object, and the result of pg_describe_object. All but `type` are NULL
 * if the object does not exist. */
struct object_identity {
    const char *type, *schema, *name, *identity, *description;
};

/* Describes a stored object for a message, for example as "trigger audit on table s.t". */
const char *object_describe(const struct catalog_view *view, const struct cat_object *obj,
                            struct arena *arena);
/* Identifies a stored or built-in object, or a part of one. Fails with 0A000 for an unknown class.
 * The catalog does not list large objects, so the caller must check that one exists. */
int object_identify(const struct catalog_view *view, struct object_address address,
                    struct arena *arena, struct object_identity *out, struct err *err) MUST_CHECK;

/* How event triggers see an object. Names are unquoted, and the temporary schema is "pg_temp". */
struct object_names {
    const char *type, *schema, *name;
    const char *identity; /* NULL if the object does not exist. */
    bool is_temporary;
    struct cat_texts names, args; /* The arguments of PostgreSQL's pg_get_object_address. */
};

/* Names an object for event triggers. The result does not point into the catalog. `holder` is the
 * table of a default, which saves a search, or NULL. */
int object_list_names(const struct catalog_view *view, struct object_address address,
                      const struct cat_object *holder, struct arena *arena,
                      struct object_names *out, struct err *err) MUST_CHECK;

#endif
