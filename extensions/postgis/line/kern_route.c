/* kern_route.c: sets the measures of lines, and finds places by their values of M or Z. */
#include <math.h>

#include "extensions/postgis/geos/operation.h"
#include "extensions/postgis/planar/edit.h"
#include "extensions/postgis/planar/measure.h"

static bool is_linear(const struct geom *g)
{
    return g->kind == GEOM_LINESTRING || g->kind == GEOM_MULTILINESTRING;
}

/* ---- ST_AddMeasure ---- */

/* A line without length gets equal steps. */
static void measure_line(const struct geom *line, double from, double to)
{
    double total = planar_length(line, false), passed = 0;
    for (uint32_t i = 0; i < line->count; i++) {
        const double *before = geom_vertex(line, i ? i - 1 : 0);
        double *v = geom_vertex(line, i), dx = v[0] - before[0], dy = v[1] - before[1];
        (void)compute_byte(i);
        passed += sqrt(dx * dx + dy * dy);
        double rise = total > 0 ? (to - from) * passed / total
                      : i       ? (to - from) * i / (line->count - 1)
                                : 0;
        v[geom_dimensions(line) - 1] = from + rise;
    }
}

ROW_KERNEL(st_addmeasure)
{
    double from = r->arg[1].u.f64, to = r->arg[2].u.f64;
    struct geom g;
    if (geom_argument(r, 0, &g, err) || planar_force(&g, g.has_z, true, 0, 0, r->arena, err))
        return err->code;
    if (!is_linear(&g))
        return err_set(err, ERR_INTERNAL_ERROR,
                       "Only LINESTRING and MULTILINESTRING are supported");
    if (g.kind == GEOM_LINESTRING) {
        measure_line(&g, from, to);
        return give_geom(r, &g, err);
    }

    double total = planar_length(&g, false), passed = 0, start = from;
    for (uint32_t i = 0; i < g.count; i++) {
        passed += planar_length(&g.parts[i], false);
        double end = total > 0 ? from + (to - from) * passed / total : from;
        measure_line(&g.parts[i], start, end);
        start = end;
        if (compute_check(1, err))
            return err->code;
    }
    return give_geom(r, &g, err);
}

/* ---- places by their values ---- */

struct search {
    uint32_t ordinate; /* The index of M or Z in a vertex. */
    double low, high;
    struct geom found;    /* Its parts have room for one for each vertex of the shape. */
    struct geom vertices; /* The vertices of those parts, with room for twice as many. */
};

static int start_search(struct search *s, const struct geom *g, struct arena *arena,
                        struct err *err)
{
    uint32_t count = (uint32_t)geom_count_vertices(g);
    if (geom_make(GEOM_MULTIPOINT, g, count, arena, &s->found, err) ||
        geom_make(GEOM_LINESTRING, g, 2 * count, arena, &s->vertices, err))
        return err->code;
    s->found.count = s->vertices.count = 0;
    return 0;
}

/* Writes the point of an edge that has a value, or its middle if all its points have that value. */
static void find_place(const struct search *s, const double *a, const double *b, double value,
                       double *out)
{
    double rise = b[s->ordinate] - a[s->ordinate];
    double share = rise == 0 ? 0.5 : (value - a[s->ordinate]) / rise;
    for (uint32_t k = 0; k < geom_dimensions(&s->found); k++)
        out[k] = share == 1 ? b[k] : a[k] + (b[k] - a[k]) * share;
    out[s->ordinate] = value;
}

static bool repeats_last(const struct search *s, const double *vertex)
{
    const double *last = geom_vertex(&s->vertices, s->vertices.count - 1);
    for (uint32_t k = 0; k < geom_dimensions(&s->found); k++)
        if (last[k] != vertex[k])
            return false;
    return true;
}

/* Starts a part as a point, or extends the last part to a line. */
static void add_vertex(struct search *s, const double *vertex, bool starts_part)
{
    double *copy = geom_vertex(&s->vertices, s->vertices.count++);
    memcpy(copy, vertex, geom_dimensions(&s->found) * sizeof *copy);
    if (starts_part)
        s->found.parts[s->found.count++] =
            (struct geom){GEOM_POINT, s->found.has_z, s->found.has_m, s->found.srid, 0, copy};
    struct geom *part = &s->found.parts[s->found.count - 1];
    part->kind = ++part->count == 1 ? GEOM_POINT : GEOM_LINESTRING;
}

static bool meets_range(const struct search *s, const double *a, const double *b)
{
    double first = a[s->ordinate], second = b[s->ordinate];
    return (first >= s->low || second >= s->low) && (first <= s->high || second <= s->high) &&
           !isnan(first) && !isnan(second);
}

static void add_places(struct search *s, const struct geom *g, double offset)
{
    uint32_t earlier_count = s->found.count;
    if (g->kind == GEOM_POINT && g->count && meets_range(s, g->coordinates, g->coordinates))
        add_vertex(s, g->coordinates, true);
    for (uint32_t i = 0; g->kind != GEOM_POINT && i < g->count && !compute_over(1); i++) {
        if (geom_has_parts(g)) {
            add_places(s, &g->parts[i], offset);
            continue;
        }
        const double *a = geom_vertex(g, i ? i - 1 : 0), *b = geom_vertex(g, i);
        if (!i || !meets_range(s, a, b))
            continue;

        double place[4] = {0};
        find_place(s, a, b, s->low, place);
        if (offset != 0 && memcmp(a, b, geom_dimensions(g) * sizeof *a) != 0) {
            double direction = atan2(b[1] - a[1], b[0] - a[0]);
            place[0] -= sin(direction) * offset;
            place[1] += cos(direction) * offset;
        }
        if (s->found.count == earlier_count || !repeats_last(s, place))
            add_vertex(s, place, true);
    }
}

ROW_KERNEL(st_locatealong)
{
    struct geom g;
    if (geom_argument(r, 0, &g, err))
        return err->code;
    if (!g.has_m)
        return err_set(err, ERR_INTERNAL_ERROR, "Input geometry does not have a measure dimension");
    if (!is_linear(&g) && g.kind != GEOM_POINT && g.kind != GEOM_MULTIPOINT)
        return err_set(err, ERR_INTERNAL_ERROR,
                       "Only linear geometries are supported, %s provided.",
                       geom_kind_name(g.kind));

    struct search s = {geom_dimensions(&g) - 1, r->arg[1].u.f64, r->arg[1].u.f64};
    if (start_search(&s, &g, r->arena, err))
        return err->code;
    add_places(&s, &g, r->arg[2].u.f64);
    return give_geom(r, &s.found, err);
}

/* Adds the stretches of a point or a line string whose values are in the range. */
static void add_stretches(struct search *s, const struct geom *g)
{
    bool is_open = false;
    for (uint32_t i = 0; i < g->count && !compute_over(1); i++) {
        const double *ends[] = {geom_vertex(g, i ? i - 1 : 0), geom_vertex(g, i)};
        if (!meets_range(s, ends[0], ends[1])) {
            is_open = false;
            continue;
        }
        for (int k = is_open || !i; k < 2; k++) {
            double value = ends[k][s->ordinate], limited = fmin(fmax(value, s->low), s->high);
            double cut[4] = {0};
            if (limited != value)
                find_place(s, ends[0], ends[1], limited, cut);
            const double *vertex = limited == value ? ends[k] : cut;
            if (!is_open || !repeats_last(s, vertex))
                add_vertex(s, vertex, !is_open);
            is_open = k == 0 || limited == value;
        }
    }
}

static int search_range(struct search *s, const struct geom *g, struct err *err)
{
    if (g->kind == GEOM_POLYGON || g->kind == GEOM_MULTIPOLYGON)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "locating a range of measures or elevations in a polygon is not supported");
    if (!geom_has_parts(g))
        add_stretches(s, g);
    for (uint32_t i = 0; geom_has_parts(g) && i < g->count; i++)
        if (search_range(s, &g->parts[i], err))
            return err->code;
    return compute_check(1, err);
}

/* Replaces the lines that were found by their offsets, and drops the points. */
static int offset_lines(struct geom *found, double offset, struct arena *arena, struct err *err)
{
    struct geom lines;
    struct geos_request q = {GEOS_OFFSET_CURVE, .number = offset};
    if (geos_parse_style("", &q.style, err) ||
        planar_extract(found, GEOM_LINESTRING, arena, &lines, err) ||
        planar_force(&lines, false, false, 0, 0, arena, err))
        return err->code;
    for (uint32_t i = 0; i < lines.count; i++) {
        q.a = &lines.parts[i];
        if (geos_compute(&q, arena, &lines.parts[i], err))
            return err->code;
    }
    return planar_extract(&lines, GEOM_LINESTRING, arena, found, err);
}

static int give_range(struct kern_row *r, bool is_elevation, struct err *err)
{
    struct geom g;
    if (geom_argument(r, 0, &g, err))
        return err->code;
    if (is_elevation ? !g.has_z : !g.has_m)
        return err_set(err, ERR_INTERNAL_ERROR,
                       "This function only accepts geometries that have %s dimension.",
                       is_elevation ? "a Z" : "an M");

    double from = r->arg[1].u.f64, to = r->arg[2].u.f64;
    struct search s = {is_elevation ? 2 : geom_dimensions(&g) - 1, from < to ? from : to,
                       from < to ? to : from};
    if (start_search(&s, &g, r->arena, err) || search_range(&s, &g, err))
        return err->code;

    s.found.kind = g.kind <= GEOM_LINESTRING ? g.kind + GEOM_POLYGON : g.kind;
    for (uint32_t i = 0; is_linear(&g) && i < s.found.count; i++) {
        (void)compute_byte(i);
        if (s.found.parts[i].kind == GEOM_POINT)
            s.found.kind = GEOM_COLLECTION;
    }
    double offset = is_elevation ? 0 : r->arg[3].u.f64;
    if (offset != 0 && s.found.count && offset_lines(&s.found, offset, r->arena, err))
        return err->code;
    return give_geom(r, &s.found, err);
}

ROW_KERNEL(st_locatebetween)
{
    if (r->arg[1].u.f64 != r->arg[2].u.f64)
        return give_range(r, false, err);
    /* A range of one value has only points, as in ST_LocateAlong. */
    r->arg[2] = r->arg[3];
    return kernel_row_st_locatealong(r, err);
}

ROW_KERNEL(st_locatebetweenelevations)
{
    return give_range(r, true, err);
}
