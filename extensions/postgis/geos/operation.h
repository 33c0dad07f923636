/* operation.h: the planar operations of GEOS on shapes in memory.
 *
 * These functions are for row kernels, which must return their error codes unchanged. GEOS runs
 * only in a helper process, so the first call moves the kernel there (types/func/isolated_batch.h).
 * A function fails with object_not_in_prerequisite_state (55000) if the node lacks GEOS, and with
 * internal_error (XX000) if GEOS refuses a shape. A number beyond 1e100 fails with
 * invalid_parameter_value (22023). A result has the SRID of `a` and no M, and has Z if an argument
 * has it.
 */
#ifndef CAIRN_EXTENSIONS_POSTGIS_GEOS_OPERATION_H
#define CAIRN_EXTENSIONS_POSTGIS_GEOS_OPERATION_H

#include "extensions/postgis/shape/shape.h"

enum geos_operation {
    /* These take `a` and `b`. The number is the size of a grid, or negative for none. */
    GEOS_INTERSECTION,
    GEOS_UNION,
    GEOS_DIFFERENCE,
    GEOS_SYMMETRIC_DIFFERENCE,
    GEOS_SNAP, /* The number is the tolerance. */
    /* The following take only `a`. */
    GEOS_UNARY_UNION,      /* The number is the size of a grid, or negative for none. */
    GEOS_REDUCE_PRECISION, /* The number is the size of the grid. The result is valid. */
    GEOS_BUFFER,           /* The number is the radius. It uses `style`. */
    GEOS_OFFSET_CURVE,     /* The number is the distance. It uses `style`. */
    GEOS_SIMPLIFY,         /* The number is the tolerance. It preserves the topology. */
    GEOS_CLIP,             /* It uses `box`. The result may be invalid. */
    GEOS_MAKE_VALID,
    GEOS_REPAIR_STRUCTURE, /* Collapsed parts are kept unless the number is 0. */
    GEOS_CENTROID,
    GEOS_POINT_ON_SURFACE,
    GEOS_CONVEX_HULL,
    GEOS_ORIENTED_ENVELOPE,
    GEOS_LINE_MERGE, /* Directions are respected unless the number is 0. */
    GEOS_NODE,
    GEOS_POLYGONIZE,
    GEOS_BUILD_AREA,
};

enum { GEOS_STYLE_ROUND = 1 };

struct geos_style {
    int32_t quarter_segments;
    int32_t cap, join; /* The numbers of GEOS, such as GEOS_STYLE_ROUND. */
    double mitre_limit;
    int32_t side; /* 1 is left, -1 is right, and 0 is both. */
};

struct geos_request {
    enum geos_operation operation;
    const struct geom *a, *b;
    double number;
    struct geos_style style;
    struct geom_bounds box;
};

/* Reads options such as "quad_segs=8 endcap=round". An empty text gives the defaults. Fails with
 * internal_error (XX000), as PostGIS does. */
MUST_CHECK int geos_parse_style(const char *options, struct geos_style *out, struct err *err);
/* The result is in the arena, and may share memory with an argument. `out` may be an argument. */
MUST_CHECK int geos_compute(const struct geos_request *request, struct arena *arena,
                            struct geom *out, struct err *err);
/* Sets *reason to NULL if the shape is valid. `flags` are those of ST_IsValid, normally 0. */
MUST_CHECK int geos_check_valid(const struct geom *g, int32_t flags, struct arena *arena,
                                const char **reason, struct err *err);
/* Finds the smallest circle around a shape that is not empty. */
MUST_CHECK int geos_find_circle(const struct geom *g, struct arena *arena, struct geom *center,
                                double *radius, struct err *err);
/* Unites shapes that have the same SRID. There is at least one. */
MUST_CHECK int geos_unite(struct geom *shapes, uint32_t count, double grid, struct arena *arena,
                          struct geom *out, struct err *err);
/* Forms polygons from the lines of shapes that have the same SRID. There is at least one. */
MUST_CHECK int geos_polygonize(struct geom *shapes, uint32_t count, struct arena *arena,
                               struct geom *out, struct err *err);
/* Returns the version of this node's library, such as "3.11.1-CAPI-1.17.1". */
MUST_CHECK int geos_version(const char **out, struct err *err);

#endif
