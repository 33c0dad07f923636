/* box.h: the values of the types box2d and box3d.
 *
 * A box2d is stored as a `struct geom_bounds`. A box3d adds f64 z min, f64 z max and i32 SRID.
 * Numbers are little-endian.
 */
#ifndef CAIRN_EXTENSIONS_POSTGIS_SHAPE_BOX_H
#define CAIRN_EXTENSIONS_POSTGIS_SHAPE_BOX_H

#include "extensions/postgis/shape/shape.h"

struct geom_box {
    struct geom_bounds xy;
    double z_min, z_max;
    int32_t srid;
};

enum { BOX2D_BYTES = sizeof(struct geom_bounds), BOX3D_BYTES = BOX2D_BYTES + 20 };

/* Reads a value of either type. What a box2d lacks is zero. */
static inline struct geom_box geom_box_load(const struct bytes_view *stored)
{
    struct geom_box box = {0};
    memcpy(&box, view_data(stored), stored->len < BOX3D_BYTES ? stored->len : BOX3D_BYTES);
    return box;
}
/* Returns a value of TYPE_BOX2D or TYPE_BOX3D. */
static inline struct datum geom_box_store(const struct geom_box *box, uint32_t type,
                                          struct arena *arena)
{
    uint32_t bytes = type == TYPE_BOX2D ? BOX2D_BYTES : BOX3D_BYTES;
    return datum_bytes(arena_memdup(arena, box, bytes), bytes);
}
/* Returns false if the shape is empty. The range of Z is zero if the shape has no Z. As in PostGIS,
 * the holes of polygons do not count, although they do for the stored bounds. */
bool geom_find_box(const struct geom *g, struct geom_box *out);
/* Stores the point, the line or the polygon that a box covers. Fails with feature_not_supported
 * (0A000) if the box has a volume. */
MUST_CHECK int geom_store_box(const struct geom_box *box, bool has_z, struct arena *arena,
                              struct datum *out, struct err *err);

#endif
