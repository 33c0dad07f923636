/* extension_depends.h: the stored form of ALTER ... DEPENDS ON EXTENSION.
 *
 * An object has one attribute for each extension that it or one of its indexes depends on. Its name
 * is EXTENSION_DEPENDS_PREFIX and the name of the extension, which cannot be renamed. Its value
 * lists the OIDs of the dependents, each after a space. Readers skip the OIDs of dropped indexes.
 */
#ifndef CAIRN_PLANNER_CATALOG_EXTENSION_DEPENDS_H
#define CAIRN_PLANNER_CATALOG_EXTENSION_DEPENDS_H

#include "planner/catalog/catalog.h"

#define EXTENSION_DEPENDS_PREFIX "depends on "

struct extension_depends {
    const char *extension;
    uint32_t oid;
    const struct cat_index *index; /* NULL if the object itself is the dependent. */
    uint32_t next_attribute;
    const char *rest;
};

/* Iterates over an object's dependencies on extensions. Zero *at before the first call. */
bool extension_depends_next(const struct cat_object *obj, struct extension_depends *at);
/* Adds or removes the dependency of `oid`, which is the object being built or an index of it. */
void extension_depends_set(struct cat_object *obj, uint32_t oid, const char *extension,
                           bool is_dependent);

#endif
