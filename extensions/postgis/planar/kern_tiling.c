/* kern_tiling.c: the cells of grids of squares and hexagons, which are named by column and row. */
#include <math.h>

#include "extensions/postgis/planar/planar_int.h"
#include "types/type/type_module.h"

enum { CELL_VERTICES_MAX = 7 };

struct tiling {
    bool is_hexagonal;
    double size; /* The length of an edge. */
    double origin[2];
    int32_t srid;
};

static double find_row_height(const struct tiling *t)
{
    return t->is_hexagonal ? t->size * 2 * cos(M_PI / 6) : t->size;
}

static int store_cell(const struct tiling *t, int32_t i, int32_t j, struct arena *arena,
                      struct datum *out, struct err *err)
{
    static const double square[][2] = {{0, 0}, {0, 1}, {1, 1}, {1, 0}, {0, 0}};
    static const double hexagon[][2] = {{-1, 0},    {-0.5, -0.5}, {0.5, -0.5}, {1, 0},
                                        {0.5, 0.5}, {-0.5, 0.5},  {-1, 0}};
    double vertices[2 * CELL_VERTICES_MAX];
    struct geom ring = {GEOM_LINESTRING, .srid = t->srid,
                        .count = t->is_hexagonal ? CELL_VERTICES_MAX : 5, .coordinates = vertices};
    /* Hexagons interlock, and those of an odd column are half a row higher. */
    double column = t->is_hexagonal ? 1.5 * i : i, row = j + (t->is_hexagonal && i % 2 ? 0.5 : 0);
    for (uint32_t k = 0; k < ring.count; k++) {
        const double *corner = t->is_hexagonal ? hexagon[k] : square[k];
        geom_vertex(&ring, k)[0] = t->origin[0] + t->size * (column + corner[0]);
        geom_vertex(&ring, k)[1] = t->origin[1] + find_row_height(t) * (row + corner[1]);
    }
    struct geom cell = shape_of_parts(GEOM_POLYGON, &ring, 1);
    return geom_store(&cell, arena, out, err);
}

static int give_cell(struct kern_row *r, bool is_hexagonal, struct err *err)
{
    struct geom_header origin;
    if (geom_peek(&r->arg[3].u.bytes, &origin, err))
        return err->code;
    if (origin.is_empty || origin.kind != GEOM_POINT)
        return refuse_argument("the origin of a grid must be a point that is not empty", err);
    const struct tiling t = {
        is_hexagonal, r->arg[0].u.f64, {origin.bounds.x_min, origin.bounds.y_min}, origin.srid};
    return store_cell(&t, r->arg[1].u.i32, r->arg[2].u.i32, r->arena, &r->out, err);
}

ROW_KERNEL(st_hexagon)
{
    return give_cell(r, true, err);
}

ROW_KERNEL(st_square)
{
    return give_cell(r, false, err);
}

static int add_cell(struct kern_row *r, const struct tiling *t, int32_t i, int32_t j,
                    struct arena *scratch, struct array_builder *rows, struct err *err)
{
    struct datum values[] = {{0},
                             {.kind = PHYS_INT32, .dec_scale = -1, .u.i32 = i},
                             {.kind = PHYS_INT32, .dec_scale = -1, .u.i32 = j}};
    arena_reset(scratch);
    if (store_cell(t, i, j, scratch, &values[0], err) ||
        type_check_room(r->arena, rows->bytes.len, err))
        return err->code;
    kern_row_add_record(r, rows, values);
    return compute_check(5, err);
}

/* Adds the cells whose boxes meet the bounds, column by column. */
static int add_cells(struct kern_row *r, const struct tiling *t, struct geom_bounds b,
                     struct array_builder *rows, struct err *err)
{
    double first = floor(b.x_min / t->size), last = floor(b.x_max / t->size);
    if (t->is_hexagonal) {
        first = ceil((b.x_min - t->size) / (1.5 * t->size));
        last = floor((b.x_max + t->size) / (1.5 * t->size));
    }
    double low = b.y_min / find_row_height(t), high = b.y_max / find_row_height(t);
    if (!(first > INT32_MIN && last < INT32_MAX && low > INT32_MIN && high < INT32_MAX - 1))
        return err_set(err, ERR_NUMERIC_VALUE_OUT_OF_RANGE,
                       "the numbers of a grid's cells are out of range for type integer");

    struct arena scratch;
    int rc = 0;
    arena_init(&scratch, r->arena->account);
    for (int32_t i = (int32_t)first; !rc && i <= (int32_t)last; i++) {
        double shift = t->is_hexagonal && i % 2 == 0 ? 0.5 : 0;
        for (int32_t j = (int32_t)floor(low + shift); !rc && j <= (int32_t)floor(high + shift); j++)
            rc = add_cell(r, t, i, j, &scratch, rows, err);
    }
    arena_done(&scratch);
    return rc;
}

static int give_grid(struct kern_row *r, bool is_hexagonal, struct err *err)
{
    struct geom_header area;
    if (geom_peek(&r->arg[1].u.bytes, &area, err))
        return err->code;
    const struct tiling t = {is_hexagonal, r->arg[0].u.f64, .srid = area.srid};
    struct array_builder rows;
    array_begin(&rows, TYPE_RECORD);
    bool has_cells = t.size > 0 && !area.is_empty;
    return give_array(r, &rows, has_cells ? add_cells(r, &t, area.bounds, &rows, err) : 0);
}

ROW_KERNEL(st_hexagongrid)
{
    return give_grid(r, true, err);
}

ROW_KERNEL(st_squaregrid)
{
    return give_grid(r, false, err);
}
