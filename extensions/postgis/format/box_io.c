/* box_io.c: the text of the types box2d and box3d, which is also their binary format.
 *
 *     BOX(x y,x y)    BOX3D(x y z,x y z)    BOX3D(x y,x y)
 */
#include <stdlib.h>
#include <strings.h>

#include "extensions/postgis/format/type.h"
#include "extensions/postgis/shape/box.h"

enum { BOX_TEXT_BYTES_MAX = 4096, BOX_DIMENSIONS_MAX = 3 };

/* As in PostGIS, the text after the last number is ignored. */
static bool scan_corners(const char *p, uint32_t dimensions, double corners[2][BOX_DIMENSIONS_MAX])
{
    for (uint32_t corner = 0; corner < 2; corner++) {
        while (dimensions == BOX_DIMENSIONS_MAX && form_is_space(*p))
            p++;
        if (corner && *p++ != ',')
            return false;
        corners[corner][2] = 0;
        for (uint32_t i = 0; i < dimensions; i++) {
            char *stop;
            corners[corner][i] = strtod(p, &stop);
            if (stop == p)
                return false;
            p = stop;
        }
        while (form_is_space(*p))
            p++;
    }
    return true;
}

static int read_box(const struct type_module_input *in, struct datum *out, struct err *err)
{
    bool is_flat = in->type == TYPE_BOX2D;
    const char *name = is_flat ? "BOX(" : "BOX3D(";
    size_t len = strlen(name);
    double corners[2][BOX_DIMENSIONS_MAX];
    const char *text =
        in->len > BOX_TEXT_BYTES_MAX ? "" : arena_strndup(in->arena, in->text, in->len);
    if ((is_flat ? strncasecmp(text, name, len) : strncmp(text, name, len)) != 0 ||
        !((!is_flat && scan_corners(text + len, 3, corners)) ||
          scan_corners(text + len, 2, corners)))
        return err_set(
            err, ERR_INTERNAL_ERROR, "%s parser - couldn't parse.  It should look like: %s",
            is_flat ? "box2d" : "BOX3D",
            is_flat ? "BOX(xmin ymin,xmax ymax)"
                    : "BOX3D(xmin ymin zmin,xmax ymax zmax) or BOX3D(xmin ymin,xmax ymax)");
    double *low = corners[0], *high = corners[1];
    for (uint32_t i = 0; i < BOX_DIMENSIONS_MAX; i++) {
        double first = low[i];
        if (first > high[i]) {
            low[i] = high[i];
            high[i] = first;
        }
    }
    struct geom_box box = {{low[0], low[1], high[0], high[1]}, low[2], high[2]};
    *out = geom_box_store(&box, in->type, in->arena);
    return 0;
}

static int write_box(const struct type_env *env, uint32_t type, const struct datum *value,
                     struct buf *out, struct err *err)
{
    struct geom_box box = geom_box_load(&value->u.bytes);
    struct geom_writer w = {.out = out, .decimals = FORMAT_DECIMALS_DEFAULT};
    uint32_t dimensions = type == TYPE_BOX2D ? 2 : 3;
    buf_put_text(out, type == TYPE_BOX2D ? "BOX(" : "BOX3D(");
    geom_writer_put_numbers(&w, (double[]){box.xy.x_min, box.xy.y_min, box.z_min}, dimensions, ' ');
    buf_put_u8(out, ',');
    geom_writer_put_numbers(&w, (double[]){box.xy.x_max, box.xy.y_max, box.z_max}, dimensions, ' ');
    buf_put_u8(out, ')');
    return 0;
}

const struct type_module geom_box_module = {.in = read_box, .out = write_box};
