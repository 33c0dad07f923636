/* planar_int.h: what the files of this folder share. */
#ifndef CAIRN_EXTENSIONS_POSTGIS_PLANAR_PLANAR_INT_H
#define CAIRN_EXTENSIONS_POSTGIS_PLANAR_PLANAR_INT_H

#include "extensions/postgis/planar/edit.h"
#include "extensions/postgis/planar/measure.h"

enum { RING_VERTICES_MIN = 4 };

struct vertex {
    double at[4]; /* X, y, z and m. A coordinate that the shape lacks is zero. */
};

static inline struct vertex vertex_get(const struct geom *g, uint32_t i)
{
    const double *v = geom_vertex(g, i);
    return (struct vertex){{v[0], v[1], g->has_z ? v[2] : 0, g->has_m ? v[2 + g->has_z] : 0}};
}
static inline void vertex_set(const struct geom *g, uint32_t i, struct vertex vertex)
{
    double *v = geom_vertex(g, i);
    v[0] = vertex.at[0];
    v[1] = vertex.at[1];
    if (g->has_z)
        v[2] = vertex.at[2];
    if (g->has_m)
        v[2 + g->has_z] = vertex.at[3];
}
/* Returns a point or a line string that shares `count` vertices with `g`. */
static inline struct geom vertex_slice(const struct geom *g, uint32_t first, uint32_t count)
{
    return (struct geom){count == 1 ? GEOM_POINT : GEOM_LINESTRING,
                         g->has_z,
                         g->has_m,
                         g->srid,
                         count,
                         geom_vertex(g, first)};
}
static inline enum geom_kind multi_kind(enum geom_kind kind)
{
    return kind > GEOM_POLYGON ? GEOM_COLLECTION : kind + GEOM_POLYGON;
}
/* Returns a shape whose parts are the `count` shapes at `parts`. There must be at least one. */
static inline struct geom shape_of_parts(enum geom_kind kind, struct geom *parts, uint32_t count)
{
    return (struct geom){kind, parts->has_z, parts->has_m, parts->srid, count, NULL, parts};
}
static inline bool ring_is_clockwise(const struct geom *ring)
{
    return planar_ring_area(ring) < 0;
}
/* Returns argument `arg`, or `otherwise` if this overload does not have it. */
static inline double row_f64(const struct kern_row *r, uint32_t arg, double otherwise)
{
    return arg < r->n_args ? r->arg[arg].u.f64 : otherwise;
}
/* Sets and returns internal_error (XX000), with which PostGIS refuses an unsuitable argument. */
MUST_CHECK static inline int refuse_argument(const char *message, struct err *err)
{
    return err_set(err, ERR_INTERNAL_ERROR, "%s", message);
}

typedef void planar_vertex_fn(struct vertex *v, void *context);
/* Calls `visit` for each vertex, and stores what it changes. It may yield. */
void planar_each_vertex(const struct geom *g, planar_vertex_fn *visit, void *context);

/* Combines at least one shape into the result of a function, and may change them. */
typedef int planar_combine_fn(struct geom *shapes, uint32_t count, struct arena *arena,
                              struct datum *out, struct err *err);
MUST_CHECK int planar_collect(struct geom *shapes, uint32_t count, struct arena *arena,
                              struct datum *out, struct err *err);
MUST_CHECK int planar_make_line(struct geom *shapes, uint32_t count, struct arena *arena,
                                struct datum *out, struct err *err);
/* Calls `combine` for the elements of an array that are not NULL. The result is NULL if there are
 * none. */
MUST_CHECK int planar_combine(struct array *array, planar_combine_fn *combine, struct arena *arena,
                              struct datum *out, struct err *err);

#endif
