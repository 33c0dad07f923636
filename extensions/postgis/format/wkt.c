/* wkt.c: well-known text.
 *
 *     text   := ["SRID=" integer ";"] shape
 *     shape  := kind ["Z" | "M" | "ZM"] body
 *     body   := "EMPTY" | "(" vertex, ... ")" | "(" body, ... ")" | "(" shape, ... ")"
 *
 * A point of a multipoint may lack its parentheses. Without a tag, a third number is Z.
 */
#include <math.h>
#include <strings.h>

#include "extensions/postgis/format/format.h"
#include "types/type/type_module.h"

enum { DIMENSIONS_MAX = 4, RING_VERTICES_MIN = 4 };

struct reader {
    const char *text, *at, *end;
    struct arena *arena;
    struct err *err;
};

/* ---- reading ---- */

static int refuse(const struct reader *r, const char *message)
{
    enum { SHOWN_BYTES = 40 };
    const char *stop = r->at < r->end ? r->at + 1 : r->end;
    while (stop < r->end && (*stop & 0xc0) == 0x80)
        stop++;
    const char *start = stop - r->text > SHOWN_BYTES ? stop - SHOWN_BYTES : r->text;
    while (start < stop && (*start & 0xc0) == 0x80)
        start++;
    err_set(r->err, ERR_INTERNAL_ERROR, "%s", message);
    return err_hint(r->err, "\"%s%.*s\" <-- parse error at position %td within geometry",
                    start > r->text ? "..." : "", (int)(stop - start), start, r->at - r->text + 1);
}

static int refuse_syntax(const struct reader *r)
{
    return refuse(r, "parse error - invalid geometry");
}

static int refuse_dimensions(const struct reader *r)
{
    return refuse(r, "can not mix dimensionality in a geometry");
}

static void skip_spaces(struct reader *r)
{
    r->at = form_skip_spaces(r->at, r->end);
}

static bool take(struct reader *r, const char *word)
{
    size_t len = strlen(word);
    skip_spaces(r);
    if ((size_t)(r->end - r->at) < len || strncasecmp(r->at, word, len) != 0)
        return false;
    r->at += len;
    return true;
}

static const char *skip_digits(const char *p, const char *end)
{
    for (size_t i = 0; p < end && form_is_digit(*p) && !compute_byte(i); i++)
        p++;
    return p;
}

static bool take_number(struct reader *r, double *out)
{
    skip_spaces(r);
    if (r->at < r->end && (*r->at | 32) == 'n' && take(r, "nan")) {
        *out = NAN;
        return true;
    }
    const char *start = r->at + (r->at < r->end && *r->at == '-'), *p = skip_digits(start, r->end);
    bool has_point = p < r->end && *p == '.';
    if (has_point)
        p = skip_digits(p + 1, r->end);
    if (p - start == has_point)
        return false;
    if (r->end - p > 1 && (*p | 32) == 'e' && p[-1] != '.') {
        const char *exponent = p + 1 + (p[1] == '-' || p[1] == '+');
        const char *stop = skip_digits(exponent, r->end);
        p = stop > exponent ? stop : p;
    }
    if ((p < r->end && !form_is_space(*p) && *p != ',' && *p != ')') ||
        !format_read_number(r->at, (size_t)(p - r->at), out))
        return false;
    r->at = p;
    return true;
}

/* `tag` has the dimensions that the text declares, if any. */
static int read_vertices(struct reader *r, uint8_t kind, const struct geom *tag, uint32_t count,
                         struct geom *out)
{
    for (uint32_t i = 0; i < count; i++) {
        double vertex[DIMENSIONS_MAX];
        uint32_t found = 0;
        if (i && !take(r, ","))
            return refuse_syntax(r);
        while (found < DIMENSIONS_MAX && take_number(r, &vertex[found]))
            found++;
        if (found < 2)
            return refuse_syntax(r);
        struct geom implied = {.has_z = found > 2, .has_m = found > 3};
        if (!i && geom_make(kind, geom_dimensions(tag) > 2 ? tag : &implied, count, r->arena, out,
                            r->err))
            return r->err->code;
        if (found != geom_dimensions(out))
            return refuse_dimensions(r);
        memcpy(geom_vertex(out, i), vertex, found * sizeof *vertex);
        if (compute_check(found, r->err))
            return r->err->code;
    }
    return 0;
}

static int read_shape(struct reader *r, uint32_t depth, struct geom *out);
static int read_body(struct reader *r, uint8_t kind, const struct geom *tag, uint32_t depth,
                     struct geom *out);

static int read_part(struct reader *r, uint8_t whole, const struct geom *tag, uint32_t depth,
                     struct geom *out)
{
    if (whole == GEOM_COLLECTION)
        return read_shape(r, depth, out);
    skip_spaces(r);
    bool has_parenthesis = r->at < r->end && *r->at == '(';
    if (whole == GEOM_MULTIPOINT && !has_parenthesis && r->at < r->end && (*r->at | 32) != 'e')
        return read_vertices(r, GEOM_POINT, tag, 1, out);
    if (whole == GEOM_POLYGON && !has_parenthesis)
        return refuse_syntax(r);
    if (read_body(r, geom_part_kind(whole), tag, depth, out))
        return r->err->code;
    if (whole == GEOM_POLYGON && out->count < RING_VERTICES_MIN)
        return refuse(r, "geometry requires more points");
    if (whole == GEOM_POLYGON && !geom_has_same_ends(out))
        return refuse(r, "geometry contains non-closed rings");
    return 0;
}

static void set_empty_dimensions(struct geom *g, const struct geom *like)
{
    g->has_z = like->has_z;
    g->has_m = like->has_m;
    for (uint32_t i = 0; geom_has_parts(g) && i < g->count && !compute_byte(i); i++)
        set_empty_dimensions(&g->parts[i], like);
}

static int read_parts(struct reader *r, const struct geom *tag, uint32_t depth, struct geom *g)
{
    bool has_tag = geom_dimensions(tag) > 2;
    for (uint32_t i = 0; i < g->count; i++) {
        struct geom *part = &g->parts[i];
        if (i && !take(r, ","))
            return refuse_syntax(r);
        if (read_part(r, g->kind, tag, depth + 1, part) || compute_check(1, r->err))
            return r->err->code;
        if (!i && !has_tag) {
            g->has_z = part->has_z;
            g->has_m = part->has_m;
        }
        if (part->has_z == g->has_z && part->has_m == g->has_m)
            continue;
        if (!has_tag || !geom_is_empty(part))
            return refuse_dimensions(r);
        set_empty_dimensions(part, g);
    }
    return 0;
}

static int read_body(struct reader *r, uint8_t kind, const struct geom *tag, uint32_t depth,
                     struct geom *out)
{
    if (geom_check_depth(depth, r->err))
        return r->err->code;
    if (!take(r, "("))
        return take(r, "EMPTY") ? geom_make(kind, tag, 0, r->arena, out, r->err) : refuse_syntax(r);
    uint32_t count = format_count_items(r->at, r->end, "()");
    if (kind <= GEOM_LINESTRING
            ? read_vertices(r, kind, tag, count, out)
            : geom_make(kind, tag, count, r->arena, out, r->err) || read_parts(r, tag, depth, out))
        return r->err->code;
    if (!take(r, ")"))
        return refuse_syntax(r);
    if (kind == GEOM_POINT && count > 1)
        return refuse(r, "geometry has too many points");
    return kind == GEOM_LINESTRING && count < 2 ? refuse(r, "geometry requires more points") : 0;
}

static int read_shape(struct reader *r, uint32_t depth, struct geom *out)
{
    uint8_t kind = GEOM_POINT;
    while (kind <= GEOM_KIND_NAMED_MAX && !take(r, geom_kind_name(kind)))
        kind++;
    if (kind > GEOM_KIND_NAMED_MAX)
        return refuse_syntax(r);
    if (geom_check_kind(kind, r->err))
        return r->err->code;
    struct geom tag = {0};
    if (take(r, "ZM"))
        tag.has_z = tag.has_m = true;
    else if (take(r, "Z"))
        tag.has_z = true;
    else
        tag.has_m = take(r, "M");
    return read_body(r, kind, &tag, depth, out);
}

static bool take_srid(struct reader *r, int32_t *srid)
{
    bool is_negative = r->at < r->end && *r->at == '-';
    const char *start = r->at + is_negative;
    double number;
    r->at = skip_digits(start, r->end);
    if (r->at == start || !format_read_number(start, (size_t)(r->at - start), &number) ||
        number > INT32_MAX)
        return false;
    *srid = is_negative ? SRID_UNKNOWN : geom_clamp_srid((int32_t)number);
    return take(r, ";");
}

int wkt_read(const char *text, size_t len, struct arena *arena, struct geom *out, struct err *err)
{
    struct reader r = {text, text, text + len, arena, err};
    int32_t srid = SRID_UNKNOWN;
    if (take(&r, "SRID=") && !take_srid(&r, &srid))
        return refuse_syntax(&r);
    if (read_shape(&r, 1, out))
        return err->code;
    skip_spaces(&r);
    out->srid = srid;
    return r.at == r.end ? 0 : refuse_syntax(&r);
}

/* ---- writing ---- */

static void put_name(struct geom_writer *w, const struct geom *g, bool is_extended)
{
    for (const char *p = geom_kind_name(g->kind); *p; p++)
        buf_put_u8(w->out, (uint8_t)(*p & ~32));
    bool has_tag = !is_extended && geom_dimensions(g) > 2;
    if (has_tag)
        buf_put_text(w->out, !g->has_m ? " Z" : g->has_z ? " ZM" : " M");
    else if (g->has_m && !g->has_z)
        buf_put_u8(w->out, 'M');
    if (has_tag || !g->count)
        buf_put_u8(w->out, ' ');
}

static void put_body(struct geom_writer *w, const struct geom *g, bool is_extended)
{
    if (!g->count) {
        buf_put_text(w->out, "EMPTY");
        return;
    }
    for (uint32_t i = 0; i < g->count && geom_writer_step(w); i++) {
        buf_put_u8(w->out, i ? ',' : '(');
        if (!geom_has_parts(g)) {
            geom_writer_put_numbers(w, geom_vertex(g, i), geom_dimensions(g), ' ');
        } else if (g->kind == GEOM_MULTIPOINT && is_extended && g->parts[i].count) {
            geom_writer_put_numbers(w, g->parts[i].coordinates, geom_dimensions(g), ' ');
        } else {
            if (g->kind == GEOM_COLLECTION)
                put_name(w, &g->parts[i], is_extended);
            put_body(w, &g->parts[i], is_extended);
        }
    }
    buf_put_u8(w->out, ')');
}

void wkt_write(struct geom_writer *w, const struct geom *g, bool is_extended)
{
    if (is_extended && g->srid != SRID_UNKNOWN)
        buf_printf(w->out, "SRID=%d;", g->srid);
    put_name(w, g, is_extended);
    put_body(w, g, is_extended);
}
