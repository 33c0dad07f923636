/* extension_bundled.h: the files of extensions that are written in SQL and come with the server.
 *
 * They look like installed files (extension_file.h), but are not in the catalog and have OID 0. A
 * released script keeps its members. Other members need a new version with an update script.
 *
 * A compiled-in extension may have one script and no control file. The script runs as a superuser,
 * like that of a trusted extension, and the extension then cannot move to another schema.
 */
#ifndef CAIRN_PLANNER_CATALOG_EXTENSION_BUNDLED_H
#define CAIRN_PLANNER_CATALOG_EXTENSION_BUNDLED_H

#include "planner/catalog/catalog.h"

/* Iterates over the files of the extension `name`, or over all files if it is NULL. Set *at to 0
 * before the first call. */
const struct cat_object *extension_bundled_next(const char *name, uint64_t *at);
bool extension_is_bundled(const char *name);
/* Returns the cluster version that added a bundled extension. The first line of its control file
 * states it, and otherwise it is the newest one. */
uint32_t extension_bundled_version(const char *name);
/* Returns whether SET SCHEMA can move an extension of either kind. */
bool extension_is_relocatable(const struct cat_object *extension);
/* Returns the contents of `file`, or NULL if it is not bundled. */
const char *extension_bundled_text(const struct cat_object *file);

#endif
