/* relation.h: tests a relation between two shapes with GEOS, in a helper process.
 *
 * The node decides which shapes are prepared (shape_cache.h), and gives each a unique ID. A helper
 * keeps the most recently used ones, so an answer does not depend on what it has served before.
 */
#ifndef CAIRN_EXTENSIONS_POSTGIS_GEOS_RELATION_H
#define CAIRN_EXTENSIONS_POSTGIS_GEOS_RELATION_H

#include "extensions/postgis/shape/shape.h"

/* The first three are true only if the first shape covers the second. */
enum relation {
    RELATION_CONTAINS,
    RELATION_CONTAINS_PROPERLY,
    RELATION_COVERS,
    RELATION_INTERSECTS,
    RELATION_TOUCHES,
    RELATION_CROSSES,
    RELATION_OVERLAPS,
    RELATION_EQUALS,
};

enum relation_answer { RELATION_FAILS, RELATION_HOLDS, RELATION_LACKS_SHAPE };

/* Gives an enum relation_answer. The arguments are the two shapes, the relation, and the ID under
 * which the first shape is prepared, or 0. With an ID, the first shape may be NULL. The helper
 * never lacks the shape of the preceding row. It fails as operation.h describes. */
MUST_CHECK int relation_test(struct kern_row *r, struct err *err);
/* Estimates the memory that GEOS needs for a shape and its indexes. */
uint64_t relation_prepared_bytes(uint32_t stored_bytes);

#endif
