/* box.c: the bounding box of a shape in three dimensions. */
#include "extensions/postgis/shape/box.h"

#include <math.h>

/* A coordinate that is NaN is left out. So are the holes of a polygon, as in PostGIS. */
static void extend_heights(const struct geom *g, struct geom_box *box, size_t *steps)
{
    for (uint32_t i = 0; i < g->count && !compute_byte((*steps)++); i++) {
        if (geom_has_parts(g)) {
            if (!i || g->kind != GEOM_POLYGON)
                extend_heights(&g->parts[i], box, steps);
        } else {
            box->z_min = fmin(box->z_min, geom_vertex(g, i)[2]);
            box->z_max = fmax(box->z_max, geom_vertex(g, i)[2]);
        }
    }
}

bool geom_find_box(const struct geom *g, struct geom_box *out)
{
    size_t steps = 0;
    *out = (struct geom_box){.srid = g->srid};
    if (g->has_z) {
        out->z_min = out->z_max = NAN;
        extend_heights(g, out, &steps);
    }
    return geom_find_bounds(g, &out->xy);
}
