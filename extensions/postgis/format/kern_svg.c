/* kern_svg.c: ST_AsSVG, which writes SVG path data. The Y axis of SVG points down. */
#include <math.h>

#include "extensions/postgis/format/type.h"

/* Relative moves are differences of rounded positions, so that errors do not add up. */
static void put_path(struct geom_writer *w, const struct geom *line, bool is_ring, bool is_relative)
{
    enum { EXACT_POWER_MAX = 22 }; /* No higher power of ten is a double. */
    uint32_t count = line->count - (is_ring && line->count > 1);
    double scale = 1, last[2] = {0, 0};
    for (int32_t i = 0; i < w->decimals && i < EXACT_POWER_MAX; i++)
        scale *= 10;
    for (uint32_t i = 0; i < count && geom_writer_step(w); i++) {
        double numbers[] = {geom_vertex(line, i)[0], -geom_vertex(line, i)[1]};
        for (uint32_t k = 0; is_relative && k < 2; k++) {
            numbers[k] = round(numbers[k] * scale) / scale - last[k];
            last[k] += numbers[k];
        }
        buf_put_text(w->out, !i ? "M " : i == 1 && !is_relative ? " L " : " ");
        geom_writer_put_numbers(w, numbers, 2, ' ');
        buf_put_text(w->out, !i && is_relative ? " l" : "");
    }
    if (is_ring)
        buf_put_text(w->out, is_relative ? " z" : " Z");
}

static void put_shape(struct geom_writer *w, const struct geom *g, bool is_ring, bool is_relative)
{
    const char *separator = "";
    if (g->kind == GEOM_POINT && g->count) {
        buf_put_text(w->out, is_relative ? "x=\"" : "cx=\"");
        geom_writer_put_number(w, g->coordinates[0]);
        buf_put_text(w->out, is_relative ? "\" y=\"" : "\" cy=\"");
        geom_writer_put_number(w, -g->coordinates[1]);
        buf_put_u8(w->out, '"');
    } else if (g->kind == GEOM_LINESTRING) {
        put_path(w, g, is_ring, is_relative);
    }
    for (uint32_t i = 0; geom_has_parts(g) && i < g->count && geom_writer_step(w); i++) {
        if (geom_is_empty(&g->parts[i]))
            continue;
        buf_put_text(w->out, separator);
        separator = g->kind == GEOM_COLLECTION ? ";" : g->kind == GEOM_MULTIPOINT ? "," : " ";
        put_shape(w, &g->parts[i], g->kind == GEOM_POLYGON, is_relative);
    }
}

ROW_KERNEL(st_assvg)
{
    bool has_options = r->n_args > 1;
    struct geom_writer w =
        geom_writer_of(r, has_options ? r->arg[2].u.i32 : FORMAT_DECIMALS_DEFAULT, err);
    struct geom g;
    if (format_argument(r, 0, &g, err))
        return err->code;
    put_shape(&w, &g, false, has_options && r->arg[1].u.i32);
    return w.rc ? w.rc : give_text(r);
}
