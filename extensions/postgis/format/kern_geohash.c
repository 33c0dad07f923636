/* kern_geohash.c: geohashes. Their bits halve the ranges of longitude and latitude in turn. */
#include "extensions/postgis/format/type.h"
#include "extensions/postgis/shape/box.h"

static const char alphabet[] = "0123456789bcdefghjkmnpqrstuvwxyz";
enum { CHARACTER_BITS = 5, POINT_CHARACTERS = 20 };

/* Index 0 is the longitude, and index 1 is the latitude. */
struct cell {
    double low[2], high[2];
};
static const struct cell world = {{-180, -90}, {180, 90}};

static double middle(const struct cell *c, uint32_t axis)
{
    return (c->low[axis] + c->high[axis]) / 2;
}

static void halve(struct cell *c, uint32_t axis, bool is_upper)
{
    (is_upper ? c->low : c->high)[axis] = middle(c, axis);
}

/* Returns the length of the geohash of the smallest cell that has the box in its interior. */
static int32_t choose_length(const struct cell *box)
{
    struct cell c = world;
    if (box->low[0] == box->high[0] && box->low[1] == box->high[1])
        return POINT_CHARACTERS;
    for (uint32_t bits = 0;; bits++) {
        uint32_t axis = bits % 2;
        double at = middle(&c, axis);
        bool is_upper = box->low[axis] > at;
        if (!(is_upper || box->high[axis] < at) || at == c.low[axis] || at == c.high[axis])
            return (int32_t)(bits / CHARACTER_BITS);
        halve(&c, axis, is_upper);
    }
}

ROW_KERNEL(st_geohash)
{
    struct geom_writer w = geom_writer_of(r, 0, err);
    struct geom g;
    struct geom_box b;
    if (geom_argument(r, 0, &g, err))
        return err->code;
    if (!geom_find_box(&g, &b))
        return give_null(r);
    if (!(b.xy.x_min >= -180 && b.xy.y_min >= -90 && b.xy.x_max <= 180 && b.xy.y_max <= 90))
        return err_set(err, ERR_INTERNAL_ERROR,
                       "Geohash requires inputs in decimal degrees, got (%g %g, %g %g).",
                       b.xy.x_min, b.xy.y_min, b.xy.x_max, b.xy.y_max);
    struct cell box = {{b.xy.x_min, b.xy.y_min}, {b.xy.x_max, b.xy.y_max}}, c = world;
    int32_t length = r->arg[1].u.i32 > 0 ? r->arg[1].u.i32 : choose_length(&box);
    w.rc = type_check_room(r->arena, (size_t)length, err);
    for (uint32_t axis = 0; length-- && geom_writer_step(&w);) {
        uint32_t digit = 0;
        for (uint32_t bit = 0; bit < CHARACTER_BITS; bit++, axis ^= 1) {
            bool is_upper = middle(&box, axis) >= middle(&c, axis);
            digit = digit << 1 | is_upper;
            halve(&c, axis, is_upper);
        }
        buf_put_u8(r->text, (uint8_t)alphabet[digit]);
    }
    return w.rc ? w.rc : give_text(r);
}

/* Decodes argument 0, or as many of its characters as argument 1 says. */
static int decode(const struct kern_row *r, struct cell *out, struct err *err)
{
    uint32_t length = row_len(r, 0), axis = 0;
    if (!r->arg[1].null && (uint32_t)r->arg[1].u.i32 < length)
        length = (uint32_t)r->arg[1].u.i32;
    *out = world;
    for (uint32_t i = 0; i < length && !compute_byte(i); i++) {
        uint8_t letter = row_data(r, 0)[i];
        const char *at =
            memchr(alphabet, letter >= 'A' ? letter | 32 : letter, sizeof alphabet - 1);
        if (!at)
            return err_set(err, ERR_INTERNAL_ERROR, "Invalid character '%c' in a geohash",
                           letter & 0x80 ? '?' : letter);
        for (uint32_t bit = CHARACTER_BITS; bit--; axis ^= 1)
            halve(out, axis, (at - alphabet) >> bit & 1);
    }
    return 0;
}

ROW_KERNEL(st_pointfromgeohash)
{
    struct cell c;
    if (r->arg[0].null)
        return give_null(r);
    if (decode(r, &c, err))
        return err->code;
    double center[] = {middle(&c, 0), middle(&c, 1)};
    return give_geom(r, &(struct geom){GEOM_POINT, .count = 1, .coordinates = center}, err);
}

/* Returns the cell as a box2d or as a geometry. */
ROW_KERNEL(geohash_cell)
{
    struct cell c;
    if (r->arg[0].null)
        return give_null(r);
    if (decode(r, &c, err))
        return err->code;
    struct geom_box box = {{c.low[0], c.low[1], c.high[0], c.high[1]}};
    return r->call->info->result == TYPE_BOX2D
               ? give(r, geom_box_store(&box, TYPE_BOX2D, r->arena))
               : geom_store_box(&box, false, r->arena, &r->out, err);
}
