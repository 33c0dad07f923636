/* reference.c: linear referencing, which names a place on a line by a fraction of its length.
 *
 * Lengths are planar, and Z and M are interpolated.
 */
#include <math.h>

#include "extensions/postgis/planar/measure.h"

/* A distance along a line that is this close to a vertex means the vertex. */
static const double VERTEX_TOLERANCE = 1e-12;

static double measure_segment(const struct geom *line, uint32_t i)
{
    const double *a = geom_vertex(line, i), *b = geom_vertex(line, i + 1);
    (void)compute_byte(i);
    return sqrt((b[0] - a[0]) * (b[0] - a[0]) + (b[1] - a[1]) * (b[1] - a[1]));
}

/* Writes the point at a fraction of the segment that begins at vertex i. */
static void interpolate(const struct geom *line, uint32_t i, double fraction, double *out)
{
    const double *a = geom_vertex(line, i);
    for (uint32_t k = 0, dimensions = geom_dimensions(line); k < dimensions; k++)
        out[k] = fraction == 0   ? a[k]
                 : fraction == 1 ? a[dimensions + k]
                                 : a[k] + (a[dimensions + k] - a[k]) * fraction;
}

static int check_fraction(double fraction, const char *position, struct err *err)
{
    return fraction >= 0 && fraction <= 1
               ? 0
               : err_set(err, ERR_INTERNAL_ERROR,
                         "line_interpolate_point: %s arg isn't within [0,1]", position);
}

static int refuse_kind(const char *function, struct err *err)
{
    return err_set(err, ERR_INTERNAL_ERROR, "%s: 1st arg isn't a line", function);
}

/* Appends a point of a segment, unless it repeats the last vertex. */
static void append_point(const struct geom *line, uint32_t i, double fraction, struct geom *out)
{
    double *vertex = geom_vertex(out, out->count);
    bool is_new = !out->count;
    interpolate(line, i, fraction, vertex);
    for (uint32_t k = 0; !is_new && k < geom_dimensions(line); k++)
        is_new = vertex[k] != geom_vertex(out, out->count - 1)[k];
    out->count += is_new;
}

/* Returns where a distance from the start of a segment is, as a fraction, or 2 if it is beyond. */
static double place_on_segment(double distance, double length)
{
    if (fabs(distance - length) <= VERTEX_TOLERANCE)
        return 1;
    if (distance <= VERTEX_TOLERANCE)
        return 0;
    return distance > length ? 2 : distance / length;
}

/* Sets *out to a line string or a point. The line must not be empty. */
static int cut_line(const struct geom *line, double from, double to, struct arena *arena,
                    struct geom *out, struct err *err)
{
    double total = planar_length(line, false), passed = 0;
    if (geom_make(GEOM_LINESTRING, line, line->count + 1, arena, out, err))
        return err->code;
    out->count = 0;
    for (uint32_t i = 0; i + 1 < line->count; i++) {
        double length = measure_segment(line, i);
        double start = place_on_segment(from * total - passed, length);
        double end = place_on_segment(to * total - passed, length);
        passed += length;
        if (!out->count && start <= 1) {
            append_point(line, i, start, out);
            if (start == 1)
                continue;
        }
        if (out->count)
            append_point(line, i, end > 1 ? 1 : end, out);
        if (end <= 1)
            break;
    }
    if (!out->count)
        append_point(line, line->count - 1, 0, out);
    if (out->count == 1)
        out->kind = GEOM_POINT;
    return 0;
}

static int cut_lines(const struct geom *lines, double from, double to, struct arena *arena,
                     struct geom *out, struct err *err)
{
    double total = planar_length(lines, false), passed = 0;
    if (geom_make(GEOM_MULTILINESTRING, lines, lines->count, arena, out, err))
        return err->code;
    out->count = 0;
    for (uint32_t i = 0; i < lines->count; i++) {
        double start = total > 0 ? passed / total : 0;
        passed += planar_length(&lines->parts[i], false);
        double end = total > 0 ? passed / total : 1;
        if (compute_check(1, err))
            return err->code;
        if (!lines->parts[i].count || from > end || to < start)
            continue;
        struct geom *part = &out->parts[out->count++];
        if (cut_line(&lines->parts[i], from <= start ? 0 : (from - start) / (end - start),
                     to >= end ? 1 : (to - start) / (end - start), arena, part, err))
            return err->code;
        if (part->kind == GEOM_POINT)
            out->kind = GEOM_COLLECTION;
    }
    return 0;
}

ROW_KERNEL(st_linesubstring)
{
    double from = r->arg[1].u.f64, to = r->arg[2].u.f64;
    struct geom line, part;
    if (check_fraction(from, "2nd", err) || check_fraction(to, "3rd", err) ||
        geom_argument(r, 0, &line, err))
        return err->code;
    if (from > to)
        return err_set(err, ERR_INTERNAL_ERROR, "2nd arg must not be greater than 3rd arg");
    if (line.kind != GEOM_LINESTRING && line.kind != GEOM_MULTILINESTRING)
        return refuse_kind("line_substring", err);
    if (geom_is_empty(&line))
        return give_null(r);
    if ((line.kind == GEOM_LINESTRING ? cut_line : cut_lines)(&line, from, to, r->arena, &part,
                                                              err))
        return err->code;
    return give_geom(r, &part, err);
}

/* Fills the parts of `points` with the points at the multiples of a fraction. */
static int place_points(const struct geom *line, double step, struct geom *points,
                        struct arena *arena, struct err *err)
{
    double total = planar_length(line, false), passed = 0, wanted = 0;
    for (uint32_t n = 0, i = 0; n < points->count; n++) {
        double share = 0;
        wanted += step;
        for (; step > 0 && i + 1 < line->count; i++) {
            share = measure_segment(line, i) / total;
            if (step < 1 && wanted < passed + share)
                break;
            passed += share;
        }
        if (compute_check(1, err) || geom_make(GEOM_POINT, line, 1, arena, &points->parts[n], err))
            return err->code;
        interpolate(line, i, step > 0 && i + 1 < line->count ? (wanted - passed) / share : 0,
                    points->parts[n].coordinates);
    }
    return 0;
}

/* ST_LineInterpolatePoint is the form without the third argument. */
ROW_KERNEL(st_lineinterpolatepoints)
{
    double step = r->arg[1].u.f64;
    struct geom line, points;
    if (check_fraction(step, "2nd", err) || geom_argument(r, 0, &line, err))
        return err->code;
    if (line.kind != GEOM_LINESTRING)
        return refuse_kind("line_interpolate_point", err);
    if (!line.count) {
        line.kind = GEOM_POINT;
        return give_geom(r, &line, err);
    }
    double count = r->n_args > 2 && r->arg[2].u.b && step > 0 ? floor(1 / step) : 1;
    if (count > INT32_MAX)
        return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED, "the fraction %g gives too many points",
                       step);
    if (geom_make(GEOM_MULTIPOINT, &line, (uint32_t)count, r->arena, &points, err) ||
        place_points(&line, step, &points, r->arena, err))
        return err->code;
    return give_geom(r, points.count == 1 ? points.parts : &points, err);
}

struct place {
    double fraction; /* The share of the line's length that precedes the place. */
    uint32_t edge;
    double edge_fraction;
};

/* Finds the first of the line's points that are closest to `p`. */
static struct place locate(const struct geom *line, const double *p)
{
    struct place found = {0};
    double best = INFINITY, place = 0, passed = 0;
    for (uint32_t i = 0; i + 1 < line->count; i++) {
        const double *a = geom_vertex(line, i), *b = geom_vertex(line, i + 1);
        double dx = b[0] - a[0], dy = b[1] - a[1], length = measure_segment(line, i);
        double px = p[0] - a[0], py = p[1] - a[1], square = dx * dx + dy * dy;
        double along = px * dx + py * dy, across = py * dx - px * dy;
        double gap = along <= 0 ? px * px + py * py
                     : along >= square
                         ? (p[0] - b[0]) * (p[0] - b[0]) + (p[1] - b[1]) * (p[1] - b[1])
                         : across * across / square;
        if (gap < best) {
            best = gap;
            place = passed + (along <= 0 ? 0 : along >= square ? length : along / length);
            found.edge = i;
            found.edge_fraction = along <= 0 ? 0 : along >= square ? 1 : along / square;
        }
        passed += length;
    }
    found.fraction = passed == 0 ? 1 : place / passed;
    return found;
}

ROW_KERNEL(st_interpolatepoint)
{
    struct geom line, point;
    if (geom_argument(r, 0, &line, err) || geom_argument(r, 1, &point, err) ||
        geom_check_same_srid(line.srid, point.srid, err))
        return err->code;
    if (line.kind != GEOM_LINESTRING || !line.has_m || !line.count)
        return err_set(err, ERR_INTERNAL_ERROR,
                       "the first argument of ST_InterpolatePoint must be a line with measures");
    if (point.kind != GEOM_POINT || !point.count)
        return err_set(err, ERR_INTERNAL_ERROR,
                       "the second argument of ST_InterpolatePoint must be a point");

    /* The fraction of the line is ambiguous where the measure changes at a repeated vertex. */
    struct place place = locate(&line, point.coordinates);
    uint32_t m = geom_dimensions(&line) - 1;
    double start = geom_vertex(&line, place.edge)[m];
    if (place.edge_fraction == 0)
        return give_f64(r, start);
    double end = geom_vertex(&line, place.edge + 1)[m];
    return give_f64(r, start + (end - start) * place.edge_fraction);
}

ROW_KERNEL(st_linelocatepoint)
{
    struct geom line, point;
    if (geom_argument(r, 0, &line, err) || geom_argument(r, 1, &point, err))
        return err->code;
    if (line.kind != GEOM_LINESTRING)
        return refuse_kind("line_locate_point", err);
    if (point.kind != GEOM_POINT)
        return err_set(err, ERR_INTERNAL_ERROR, "line_locate_point: 2nd arg isn't a point");
    if (geom_check_same_srid(line.srid, point.srid, err))
        return err->code;
    if (!point.count)
        return give_null(r);
    return give_f64(r, line.count > 1 ? locate(&line, point.coordinates).fraction : 0);
}
