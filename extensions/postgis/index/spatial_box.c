/* spatial_box.c: geocentric boxes, and the operator classes of geometry and geography. */
#include "extensions/postgis/index/spatial_box.h"

#include <math.h>

struct direction {
    double at[GRID_AXES_MAX];
};

static const struct grid_box whole_sphere = {{-1, -1, -1}, {1, 1, 1}};

/* Sums the Taylor series within 45 degrees of an axis, which is exact to about 1e-16. */
static void find_sine_cosine(double degrees, double *sine, double *cosine)
{
    static const double inverses[] = {
        1.0 / (16 * 17), 1.0 / (15 * 16), 1.0 / (14 * 15), 1.0 / (13 * 14),
        1.0 / (12 * 13), 1.0 / (11 * 12), 1.0 / (10 * 11), 1.0 / (9 * 10),
        1.0 / (8 * 9),   1.0 / (7 * 8),   1.0 / (6 * 7),   1.0 / (5 * 6),
        1.0 / (4 * 5),   1.0 / (3 * 4),   1.0 / (2 * 3),   1.0 / (1 * 2)};
    int32_t quarters = (int32_t)(degrees / 90 + (degrees < 0 ? -0.5 : 0.5));
    double x = (degrees - 90.0 * quarters) * (M_PI / 180), s = 1, c = 1;
    for (size_t i = 0; i < sizeof inverses / sizeof *inverses; i += 2) {
        s = 1 - s * (x * x * inverses[i]);
        c = 1 - c * (x * x * inverses[i + 1]);
    }
    const double turned[] = {x * s, c, -x * s, -c};
    *sine = turned[(uint32_t)quarters % 4];
    *cosine = turned[((uint32_t)quarters + 1) % 4];
}

/* Returns false for a coordinate that is NaN or far out of range. */
static bool find_direction(double longitude, double latitude, struct direction *out)
{
    const double degrees_max = 1e6;
    double east, front, north, radius;
    if (!(fabs(longitude) < degrees_max && fabs(latitude) < degrees_max))
        return false;
    find_sine_cosine(longitude, &east, &front);
    find_sine_cosine(latitude, &north, &radius);
    *out = (struct direction){{radius * front, radius * east, north}};
    return true;
}

static struct direction cross(const struct direction *a, const struct direction *b)
{
    const double *p = a->at, *q = b->at;
    return (struct direction){
        {p[1] * q[2] - p[2] * q[1], p[2] * q[0] - p[0] * q[2], p[0] * q[1] - p[1] * q[0]}};
}

static double dot(const struct direction *a, const struct direction *b)
{
    return a->at[0] * b->at[0] + a->at[1] * b->at[1] + a->at[2] * b->at[2];
}

static void include(struct grid_box *box, uint32_t axis, double x)
{
    box->low[axis] = x < box->low[axis] ? x : box->low[axis];
    box->high[axis] = x > box->high[axis] ? x : box->high[axis];
}

/* An arc has an extreme between its ends if it rises at one end and falls at the other. */
static void include_arc(struct grid_box *box, const struct direction *a, const struct direction *b)
{
    struct direction step = {{b->at[0] - a->at[0], b->at[1] - a->at[1], b->at[2] - a->at[2]}};
    struct direction normal = cross(a, &step);
    double square = dot(&normal, &normal);
    if (square < 1e-16 && dot(a, b) < 0) /* Rounding decides which way the arc goes. */
        *box = whole_sphere;
    if (square < 1e-24)
        return;
    struct direction leaving = cross(&normal, a), arriving = cross(&normal, b);
    for (uint32_t i = 0; i < GRID_AXES_MAX; i++) {
        if (leaving.at[i] * arriving.at[i] >= 0)
            continue;
        double u = normal.at[(i + 1) % 3], v = normal.at[(i + 2) % 3];
        double extreme = sqrt((u * u + v * v) / square);
        include(box, i, leaving.at[i] > 0 ? extreme : -extreme);
    }
}

static void include_vertices(struct grid_box *box, const struct geom *g)
{
    struct direction last = {0}, next;
    for (uint32_t v = 0; v < g->count && !compute_over(1); v++) {
        if (!find_direction(geom_vertex(g, v)[0], geom_vertex(g, v)[1], &next)) {
            *box = whole_sphere;
            return;
        }
        for (uint32_t i = 0; i < GRID_AXES_MAX; i++)
            include(box, i, next.at[i]);
        if (v)
            include_arc(box, &last, &next);
        last = next;
    }
}

/* An interior reaches beyond its rings only where they surround an axis. */
static void include_interior(struct grid_box *box)
{
    const struct grid_box rings = *box;
    for (uint32_t i = 0; i < GRID_AXES_MAX; i++) {
        uint32_t j = (i + 1) % 3, k = (i + 2) % 3;
        if (rings.low[j] >= 0 || rings.high[j] <= 0 || rings.low[k] >= 0 || rings.high[k] <= 0)
            continue;
        if (rings.high[i] >= 0)
            box->high[i] = 1;
        if (rings.low[i] <= 0)
            box->low[i] = -1;
    }
}

struct grid_box spatial_box_of_shape(const struct geom *g)
{
    struct grid_box box = {{2, 2, 2}, {-2, -2, -2}};
    if (!geom_has_parts(g))
        include_vertices(&box, g);
    for (uint32_t p = 0; geom_has_parts(g) && p < g->count && !compute_over(1); p++) {
        struct grid_box part = spatial_box_of_shape(&g->parts[p]);
        for (uint32_t i = 0; i < GRID_AXES_MAX && part.low[i] <= part.high[i]; i++) {
            include(&box, i, part.low[i]);
            include(&box, i, part.high[i]);
        }
    }
    if (g->kind == GEOM_POLYGON)
        include_interior(&box);
    return box;
}

int spatial_box_of_geography(const struct bytes_view *stored, struct arena *arena,
                             struct grid_box *out, bool *is_empty, struct err *err)
{
    struct geom_header header;
    if (geom_peek(stored, &header, err))
        return err->code;
    *is_empty = header.is_empty;
    if (header.is_empty)
        return 0;
    double vertex[] = {header.bounds.x_min, header.bounds.y_min};
    struct geom g = {.kind = GEOM_POINT, .count = 1, .coordinates = vertex};
    if (header.kind != GEOM_POINT && geom_load(stored, arena, &g, err))
        return err->code;
    *out = spatial_box_of_shape(&g);
    return compute_check(0, err);
}

/* ---- operator classes ---- */

static int find_geometry_box(uint32_t type, const struct datum *value, struct arena *arena,
                             struct grid_box *out, struct err *err)
{
    struct geom_header header;
    if (geom_peek(&value->u.bytes, &header, err))
        return err->code;
    const struct geom_bounds *b = &header.bounds;
    *out = header.is_empty ? grid_empty_box()
                           : (struct grid_box){{b->x_min, b->y_min}, {b->x_max, b->y_max}};
    return 0;
}

static int find_geography_box(uint32_t type, const struct datum *value, struct arena *arena,
                              struct grid_box *out, struct err *err)
{
    bool is_empty = false;
    if (spatial_box_of_geography(&value->u.bytes, arena, out, &is_empty, err))
        return err->code;
    if (is_empty)
        *out = grid_empty_box();
    return 0;
}

static const struct grid_space plane = {
    .axis_count = 2,
    .find_box = find_geometry_box,
    .meeting = " st_intersects st_contains st_within st_covers st_coveredby st_equals st_touches"
               " st_crosses st_overlaps st_containsproperly st_3dintersects geometry_overlaps"
               " geometry_contains geometry_within geometry_same geometry_overlaps_nd ",
    .within = " st_dwithin st_3ddwithin st_dfullywithin st_3ddfullywithin ",
    .distances = " geometry_distance_centroid geometry_distance_box ",
    .within_unit = 1,
};

/* Returns the length of the arc over a chord, on the sphere that `<->` uses or on a smaller one. */
static double find_least_arc(const struct datum *shape, double chord)
{
    const double wgs84_mean_radius = 6371008.77;
    struct geom_header header;
    struct err ignored;
    bool is_wgs84 = !geom_peek(&shape->u.bytes, &header, &ignored) && header.srid == SRID_WGS84;
    return 2 * asin(fmin(chord / 2, 1)) * (is_wgs84 ? wgs84_mean_radius : SPHERE_RADIUS_MIN);
}

static const struct grid_space sphere = {
    .axis_count = 3,
    .find_box = find_geography_box,
    .meeting = " st_intersects st_covers st_coveredby geography_overlaps ",
    .within = " st_dwithin ",
    .distances = " geography_distance_knn ",
    .least_distance = find_least_arc,
    .within_unit = SPHERE_RADIUS_MIN,
    .tolerance = 1e-9,
};

static int add_keys(uint32_t type, const struct datum *value, struct item_list *out,
                    struct err *err)
{
    return grid_add_keys(type == TYPE_GEOMETRY ? &plane : &sphere, type, value, out, err);
}

static int search_keys(const struct item_condition *c, struct item_search **out, struct err *err)
{
    if (c->type == TYPE_GEOMETRY || c->type == TYPE_GEOGRAPHY)
        return grid_search(c->type == TYPE_GEOMETRY ? &plane : &sphere, c, out, err);
    *out = item_search_every(c->arena);
    return 0;
}

const struct item_support item_support_geometry = {" && ~ @ ~= &&& ", add_keys, search_keys,
                                                   &plane};
const struct item_support item_support_geography = {" && ", add_keys, search_keys, &sphere};
