/* transformation.h: converts coordinates with PROJ, in a helper process.
 *
 * A helper has one context of PROJ, and keeps its most recently used transformations. PROJ has no
 * network access, and can open only the files in the directory of proj.db.
 */
#ifndef CAIRN_EXTENSIONS_POSTGIS_PROJECTION_TRANSFORMATION_H
#define CAIRN_EXTENSIONS_POSTGIS_PROJECTION_TRANSFORMATION_H

#include "extensions/postgis/shape/shape.h"

/* Acts as projection_apply, but always uses PROJ. The first pair of alternative definitions that
 * PROJ accepts is used. */
MUST_CHECK int transformation_apply(const char *from, const char *to, struct geom *g,
                                    struct err *err);
/* Returns the versions of this node's library and of its data. It may wait for a helper. */
MUST_CHECK int transformation_version(const char **out, struct err *err);

#endif
