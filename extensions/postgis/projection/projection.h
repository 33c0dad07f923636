/* projection.h: converts shapes between coordinate systems. */
#ifndef CAIRN_EXTENSIONS_POSTGIS_PROJECTION_PROJECTION_H
#define CAIRN_EXTENSIONS_POSTGIS_PROJECTION_PROJECTION_H

#include "extensions/postgis/shape/shape.h"

/* Converts the coordinates of `g` in place, and leaves its SRID. `from` and `to` are definitions
 * for PROJ. It is for row kernels, which it may move to a helper process
 * (types/func/isolated_batch.h). Fails with internal_error (XX000) if PROJ refuses a definition or
 * a vertex, and with io_error (58030) if the node lacks PROJ. */
MUST_CHECK int projection_apply(const char *from, const char *to, struct geom *g, struct err *err);
/* Returns the versions of this node's library and of its data. */
MUST_CHECK int projection_version(const char **out, struct err *err);

#endif
