/* box.c: converts between shapes and their boxes. */
#include "extensions/postgis/shape/box.h"

#include <math.h>

/* A coordinate that is NaN is left out. */
static void extend_box(const struct geom *g, struct geom_box *box, size_t *steps)
{
    uint32_t count = g->kind == GEOM_POLYGON && g->count ? 1 : g->count;
    for (uint32_t i = 0; i < count && !compute_byte((*steps)++); i++) {
        if (geom_has_parts(g)) {
            extend_box(&g->parts[i], box, steps);
            continue;
        }
        const double *v = geom_vertex(g, i);
        box->xy = (struct geom_bounds){fmin(box->xy.x_min, v[0]), fmin(box->xy.y_min, v[1]),
                                       fmax(box->xy.x_max, v[0]), fmax(box->xy.y_max, v[1])};
        box->z_min = g->has_z ? fmin(box->z_min, v[2]) : 0;
        box->z_max = g->has_z ? fmax(box->z_max, v[2]) : 0;
    }
}

bool geom_find_box(const struct geom *g, struct geom_box *out)
{
    size_t steps = 0;
    *out = (struct geom_box){{NAN, NAN, NAN, NAN}, NAN, NAN, g->srid};
    extend_box(g, out, &steps);
    return !geom_is_empty(g);
}

int geom_store_box(const struct geom_box *box, bool has_z, struct arena *arena, struct datum *out,
                   struct err *err)
{
    enum { X = 1, Y = 2, Z = 4, RING_VERTICES = 5, POLYHEDRAL_SURFACE = 13 };
    const double low[] = {box->xy.x_min, box->xy.y_min, box->z_min};
    const double high[] = {box->xy.x_max, box->xy.y_max, box->z_max};
    int axes = (low[0] != high[0]) * X | (low[1] != high[1]) * Y | (low[2] != high[2]) * Z;
    if (axes == (X | Y | Z))
        return geom_check_kind(POLYHEDRAL_SURFACE, err);
    int dimension = __builtin_popcount((unsigned)axes), first = axes & Y ? Y : X;
    /* Each entry has the axes on which that vertex is at the high end. */
    const int corners[RING_VERTICES] = {0, dimension == 1 ? axes : first, axes, axes ^ first, 0};
    double coordinates[3 * RING_VERTICES];
    struct geom g = {dimension ? GEOM_LINESTRING : GEOM_POINT,
                     has_z,
                     false,
                     box->srid,
                     dimension == 2 ? RING_VERTICES : (uint32_t)dimension + 1,
                     coordinates};
    for (uint32_t i = 0; i < g.count; i++)
        for (uint32_t k = 0; k < geom_dimensions(&g); k++)
            geom_vertex(&g, i)[k] = corners[i] >> k & 1 ? high[k] : low[k];
    struct geom polygon = {GEOM_POLYGON, g.has_z, false, g.srid, 1, NULL, &g};
    return geom_store(dimension == 2 ? &polygon : &g, arena, out, err);
}
