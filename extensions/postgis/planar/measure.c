/* measure.c: areas and lengths in the plane. */
#include "extensions/postgis/planar/measure.h"

#include <math.h>

double planar_ring_area(const struct geom *ring)
{
    double sum = 0;
    /* Measuring x from the first vertex keeps the products small. */
    for (uint32_t i = 1; i + 1 < ring->count; i++) {
        (void)compute_byte(i);
        sum += (geom_vertex(ring, i)[0] - ring->coordinates[0]) *
               (geom_vertex(ring, i + 1)[1] - geom_vertex(ring, i - 1)[1]);
    }
    return sum / 2;
}

double planar_area(const struct geom *g)
{
    double sum = 0;
    for (uint32_t i = 0; geom_has_parts(g) && i < g->count; i++) {
        compute_tick(1);
        if (g->kind == GEOM_POLYGON)
            sum += (i ? -1 : 1) * fabs(planar_ring_area(&g->parts[i]));
        else
            sum += planar_area(&g->parts[i]);
    }
    return sum;
}

double planar_length(const struct geom *g, bool is_3d)
{
    double sum = 0;
    for (uint32_t i = 0; g->kind != GEOM_POLYGON && i < g->count; i++) {
        (void)compute_byte(i);
        if (geom_has_parts(g)) {
            sum += planar_length(&g->parts[i], is_3d);
        } else if (i) {
            const double *p = geom_vertex(g, i - 1), *q = geom_vertex(g, i);
            double dx = p[0] - q[0], dy = p[1] - q[1], dz = is_3d && g->has_z ? p[2] - q[2] : 0;
            sum += sqrt(dx * dx + dy * dy + dz * dz);
        }
    }
    return sum;
}

double planar_perimeter(const struct geom *g, bool is_3d)
{
    double sum = 0;
    for (uint32_t i = 0; geom_has_parts(g) && i < g->count; i++) {
        compute_tick(1);
        sum += g->kind == GEOM_POLYGON ? planar_length(&g->parts[i], is_3d)
                                       : planar_perimeter(&g->parts[i], is_3d);
    }
    return sum;
}

int planar_dimension(const struct geom *g)
{
    if (g->kind != GEOM_COLLECTION)
        return (g->kind - GEOM_POINT) % 3;
    int highest = 0;
    for (uint32_t i = 0; i < g->count; i++) {
        int dimension = planar_dimension(&g->parts[i]);
        highest = dimension > highest ? dimension : highest;
    }
    return highest;
}
