/* kern_cube.c: the functions and operators of the extension cube. */
#include <math.h>

#include "extensions/cube/cube.h"
#include "types/func/kern_row.h"

static struct cube cube_at(const struct kern_row *r, uint32_t arg)
{
    return cube_load(&r->arg[arg].u.bytes);
}

static int give_cube(struct kern_row *r, const struct cube *c)
{
    return give(r, cube_store(c, r->arena));
}

/* ---- constructors ---- */

static int refuse_dimensions(const char *message, struct err *err)
{
    err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED, "%s", message);
    return err_detail(err, "A cube cannot have more than %d dimensions.", CUBE_DIMENSIONS_MAX);
}

/* Reads an array of integer or double precision that has an element for each dimension. */
static int read_numbers(const struct datum *value, double *out, uint32_t *count, struct err *err)
{
    struct array a;
    if (bug_if(!array_open(&value->u.bytes, &a), err))
        return err->code;
    for (struct datum element; array_next(&a, &element);) {
        if (element.null)
            return err_set(err, ERR_ARRAY_SUBSCRIPT_ERROR,
                           "cannot work with arrays containing NULLs");
        if (*count == CUBE_DIMENSIONS_MAX)
            return refuse_dimensions("array is too long", err);
        out[(*count)++] = a.elem == TYPE_INT4 ? element.u.i32 : element.u.f64;
    }
    return 0;
}

ROW_KERNEL(cube_of_arrays)
{
    struct cube c = {.is_point = r->n_args == 1};
    uint32_t second_count = 0;
    if (read_numbers(&r->arg[0], c.first, &c.count, err) ||
        read_numbers(&r->arg[r->n_args - 1], c.second, &second_count, err))
        return err->code;
    if (second_count != c.count)
        return err_set(err, ERR_ARRAY_SUBSCRIPT_ERROR, "UR and LL arrays must be of same length");
    return give_cube(r, &c);
}

/* cube([cube,] first [, second]) adds a dimension. */
ROW_KERNEL(cube_extend)
{
    uint32_t arg = r->call->info->args[0] == TYPE_CUBE;
    struct cube c = arg ? cube_at(r, 0) : (struct cube){.is_point = true};
    if (c.count >= CUBE_DIMENSIONS_MAX)
        return refuse_dimensions("can't extend cube", err);
    c.first[c.count] = r->arg[arg].u.f64;
    c.second[c.count] = r->arg[r->n_args - 1].u.f64;
    c.is_point &= arg == r->n_args - 1 || c.first[c.count] == c.second[c.count];
    c.count++;
    return give_cube(r, &c);
}

ROW_KERNEL(cube_subset)
{
    struct cube c = cube_at(r, 0), result = {.is_point = c.is_point};
    double dimensions[CUBE_DIMENSIONS_MAX] = {0};
    if (read_numbers(&r->arg[1], dimensions, &result.count, err))
        return err->code;
    for (uint32_t i = 0; i < result.count; i++) {
        if (dimensions[i] < 1 || dimensions[i] > c.count)
            return err_set(err, ERR_ARRAY_SUBSCRIPT_ERROR, "Index out of bounds");
        result.first[i] = c.first[(uint32_t)dimensions[i] - 1];
        result.second[i] = c.second[(uint32_t)dimensions[i] - 1];
    }
    return give_cube(r, &result);
}

ROW_KERNEL(cube_enlarge)
{
    struct cube c = cube_at(r, 0), result = {c.count};
    double radius = r->arg[1].u.f64;
    int32_t wanted = r->arg[2].u.i32;
    if (radius > 0 && wanted > (int32_t)c.count)
        result.count = wanted < CUBE_DIMENSIONS_MAX ? (uint32_t)wanted : CUBE_DIMENSIONS_MAX;
    for (uint32_t i = 0; i < result.count; i++) {
        double low = cube_low(&c, i) - radius, high = cube_high(&c, i) + radius;
        result.first[i] = low > high ? (low + high) / 2 : low;
        result.second[i] = low > high ? (low + high) / 2 : high;
    }
    return give_cube(r, &result);
}

static int combine(struct kern_row *r, bool is_union)
{
    struct cube a = cube_at(r, 0), b = cube_at(r, 1);
    struct cube result = {a.count > b.count ? a.count : b.count};
    for (uint32_t i = 0; i < result.count; i++) {
        result.first[i] = cube_low((cube_low(&a, i) < cube_low(&b, i)) == is_union ? &a : &b, i);
        result.second[i] =
            cube_high((cube_high(&a, i) > cube_high(&b, i)) == is_union ? &a : &b, i);
    }
    return give_cube(r, &result);
}
ROW_KERNEL(cube_union)
{
    return combine(r, true);
}
ROW_KERNEL(cube_inter)
{
    return combine(r, false);
}

/* ---- properties ---- */

ROW_KERNEL(cube_dim)
{
    return give_i32(r, (int32_t)cube_at(r, 0).count);
}

ROW_KERNEL(cube_is_point)
{
    return give_bool(r, cube_at(r, 0).is_point);
}

ROW_KERNEL(cube_size)
{
    struct cube c = cube_at(r, 0);
    double size = 1;
    for (uint32_t i = 0; i < c.count; i++)
        size *= fabs(c.second[i] - c.first[i]);
    return give_f64(r, c.is_point ? 0 : size);
}

static double find_bound(const struct kern_row *r, int64_t dimension, bool is_upper)
{
    struct cube c = cube_at(r, 0);
    if (dimension < 1 || dimension > c.count)
        return 0;
    return (is_upper ? cube_high : cube_low)(&c, (uint32_t)dimension - 1);
}
ROW_KERNEL(cube_ll_coord)
{
    return give_f64(r, find_bound(r, r->arg[1].u.i32, false));
}
ROW_KERNEL(cube_ur_coord)
{
    return give_f64(r, find_bound(r, r->arg[1].u.i32, true));
}
/* The numbers 2k - 1 and 2k select the bounds of dimension k. A negative one negates the bound. */
ROW_KERNEL(cube_coord_llur)
{
    int64_t n = r->arg[1].u.i32;
    if (n == 0)
        return err_set(err, ERR_ARRAY_SUBSCRIPT_ERROR, "zero cube index is not defined");
    double bound = find_bound(r, ((n < 0 ? -n : n) + 1) / 2, n % 2 == 0);
    return give_f64(r, n < 0 ? -bound : bound);
}

ROW_KERNEL(cube_coord)
{
    struct cube c = cube_at(r, 0);
    uint32_t i = (uint32_t)r->arg[1].u.i32 - 1;
    if (i >= 2 * c.count)
        return err_set(err, ERR_ARRAY_SUBSCRIPT_ERROR, "cube index %d is out of bounds",
                       r->arg[1].u.i32);
    return give_f64(r, i < c.count ? c.first[i] : c.second[i - c.count]);
}

/* ---- relations and distances ---- */

/* As in PostgreSQL, the dimensions that only the outer cube has do not count. */
static bool contains(const struct kern_row *r, uint32_t outer_arg)
{
    struct cube outer = cube_at(r, outer_arg), inner = cube_at(r, 1 - outer_arg);
    for (uint32_t i = 0; i < inner.count; i++)
        if (i >= outer.count ? inner.first[i] != 0 || inner.second[i] != 0
                             : cube_low(&outer, i) > cube_low(&inner, i) ||
                                   cube_high(&outer, i) < cube_high(&inner, i))
            return false;
    return true;
}
ROW_KERNEL(cube_contains)
{
    return give_bool(r, contains(r, 0));
}
ROW_KERNEL(cube_contained)
{
    return give_bool(r, contains(r, 1));
}

/* The gaps between two cubes, aggregated over their dimensions. */
struct gaps {
    double sum, squares, greatest;
};

static struct gaps measure_gaps(const struct kern_row *r)
{
    struct cube a = cube_at(r, 0), b = cube_at(r, 1);
    struct gaps all = {0};
    for (uint32_t i = 0; i < a.count || i < b.count; i++) {
        double gap = fmax(cube_low(&a, i) - cube_high(&b, i), cube_low(&b, i) - cube_high(&a, i));
        if (gap > 0)
            all = (struct gaps){all.sum + gap, all.squares + gap * gap, fmax(all.greatest, gap)};
    }
    return all;
}
ROW_KERNEL(cube_overlap)
{
    return give_bool(r, measure_gaps(r).greatest == 0);
}
ROW_KERNEL(cube_distance)
{
    return give_f64(r, sqrt(measure_gaps(r).squares));
}
ROW_KERNEL(distance_taxicab)
{
    return give_f64(r, measure_gaps(r).sum);
}
ROW_KERNEL(distance_chebyshev)
{
    return give_f64(r, measure_gaps(r).greatest);
}
