/* edit.c: changes to a shape in memory. */
#include "extensions/postgis/planar/edit.h"

#include <math.h>

#include "extensions/postgis/planar/measure.h"
#include "extensions/postgis/planar/planar_int.h"
#include "types/type/type_module.h"

void planar_each_vertex(const struct geom *g, planar_vertex_fn *visit, void *context)
{
    for (uint32_t i = 0; i < g->count; i++) {
        if (i % 16 == 0)
            compute_tick(2);
        if (geom_has_parts(g)) {
            planar_each_vertex(&g->parts[i], visit, context);
            continue;
        }
        struct vertex v = vertex_get(g, i);
        visit(&v, context);
        vertex_set(g, i, v);
    }
}

void planar_reverse(struct geom *g)
{
    for (uint32_t i = 0; geom_has_parts(g) && i < g->count; i++)
        planar_reverse(&g->parts[i]);
    compute_tick(1);
    for (uint32_t i = 0; !geom_has_parts(g) && i < g->count / 2; i++) {
        struct vertex v = vertex_get(g, i);
        (void)compute_byte(i);
        vertex_set(g, i, vertex_get(g, g->count - 1 - i));
        vertex_set(g, g->count - 1 - i, v);
    }
}

void planar_orient(struct geom *g, bool is_clockwise)
{
    for (uint32_t i = 0; geom_has_parts(g) && i < g->count; i++) {
        compute_tick(1);
        if (g->kind != GEOM_POLYGON)
            planar_orient(&g->parts[i], is_clockwise);
        else if (ring_is_clockwise(&g->parts[i]) != (is_clockwise == !i))
            planar_reverse(&g->parts[i]);
    }
}

static void transform(struct vertex *v, void *context)
{
    const double (*matrix)[4] = context;
    struct vertex old = *v;
    for (int k = 0; k < 3; k++)
        v->at[k] = matrix[k][0] * old.at[0] + matrix[k][1] * old.at[1] + matrix[k][2] * old.at[2] +
                   matrix[k][3];
}

void planar_affine(struct geom *g, const double matrix[3][4])
{
    double copy[3][4];
    memcpy(copy, matrix, sizeof copy);
    if (!g->has_z)
        copy[0][2] = copy[1][2] = 0;
    planar_each_vertex(g, transform, copy);
}

void planar_drop_collapsed(struct geom *g)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < g->count; i++) {
        const struct geom *part = &g->parts[i];
        (void)compute_byte(i);
        if (g->kind == GEOM_POLYGON ? part->count >= RING_VERTICES_MIN : !geom_is_empty(part))
            g->parts[kept++] = *part;
        else if (g->kind == GEOM_POLYGON && !i)
            break;
    }
    g->count = kept;
}

void planar_snap(struct geom *g, const double origin[4], const double size[4])
{
    if (geom_has_parts(g)) {
        for (uint32_t i = 0; i < g->count; i++)
            planar_snap(&g->parts[i], origin, size);
        planar_drop_collapsed(g);
        return;
    }
    uint32_t kept = 0;
    struct vertex last = {0};
    for (uint32_t i = 0; i < g->count; i++) {
        struct vertex v = vertex_get(g, i);
        bool is_new = !kept;
        compute_tick(1);
        for (int k = 0; k < 4; k++) {
            if (size[k] > 0)
                v.at[k] = rint((v.at[k] - origin[k]) / size[k]) * size[k] + origin[k];
            is_new |= v.at[k] != last.at[k];
        }
        if (is_new)
            vertex_set(g, kept++, v);
        last = v;
    }
    g->count = g->kind == GEOM_LINESTRING && kept < 2 ? 0 : kept;
}

/* Appends the parts of this kind to `out`, or only counts them if it has no array yet. */
static void gather(const struct geom *g, enum geom_kind kind, struct geom *out)
{
    compute_tick(1);
    for (uint32_t i = 0; g->kind > GEOM_POLYGON && i < g->count; i++)
        gather(&g->parts[i], kind, out);
    if (g->kind != kind || geom_is_empty(g))
        return;
    if (out->parts)
        out->parts[out->count] = *g;
    out->count++;
}

int planar_extract(const struct geom *g, enum geom_kind kind, struct arena *arena, struct geom *out,
                   struct err *err)
{
    struct geom found = {0};
    gather(g, kind, &found);
    if (geom_make(multi_kind(kind), g, found.count, arena, &found, err))
        return err->code;
    found.count = 0;
    gather(g, kind, &found);
    *out = found;
    return 0;
}

int planar_force(struct geom *g, bool has_z, bool has_m, double z, double m, struct arena *arena,
                 struct err *err)
{
    struct geom old = *g, like = {.has_z = has_z, .has_m = has_m, .srid = g->srid};
    if (g->has_z == has_z && g->has_m == has_m)
        return 0;
    if (geom_is_empty(g))
        g->count = 0;
    g->has_z = has_z;
    g->has_m = has_m;
    if (!geom_has_parts(g) && geom_make(old.kind, &like, old.count, arena, g, err))
        return err->code;
    for (uint32_t i = 0; i < g->count; i++) {
        (void)compute_byte(i);
        if (geom_has_parts(g)) {
            if (planar_force(&g->parts[i], has_z, has_m, z, m, arena, err))
                return err->code;
            continue;
        }
        struct vertex v = vertex_get(&old, i);
        v.at[2] = old.has_z ? v.at[2] : z;
        v.at[3] = old.has_m ? v.at[3] : m;
        vertex_set(g, i, v);
    }
    return 0;
}
