/* source_geojson.c: reads the features of GeoJSON as rows, one at a time.
 *
 * A file is a sequence of features, geometries, collections or arrays of features, between which
 * there may be white space and record separators (RFC 8142). A first pass finds the columns and the
 * type of the geometry, because a collection may name its coordinate system after its features.
 */
#include <ctype.h>
#include <inttypes.h>

#include "base/mem.h"
#include "client/files/geojson.h"

enum place { AT_TOP, IN_MEMBERS, IN_FEATURES };

struct geojson_reader {
    enum place place;
    bool is_in_collection, has_crs, needs_comma;
    uint64_t next_line;
    struct buf key, ewkb;
    int srid;                       /* That of the collections, or 0 before the first. */
    int id_column, geometry_column; /* They are -1 in the first pass, or if there is none. */

    /* What the first pass has found. */
    struct geojson_shape shape; /* Its dimensions are 0 without a geometry, and -1 if they vary. */
    int own_srid;               /* That of the features' own "crs", 0 without one, or -1. */
    bool inherits_srid;
    bool has_own_id; /* A feature has an ID that its property "id" does not repeat. */
};

static const char *position(const struct source *s)
{
    return (const char *)s->input.window.data + s->input.at;
}

static const char *window_end(const struct source *s)
{
    return (const char *)s->input.window.data + s->input.window.len;
}

static void advance(struct source *s, const char *to)
{
    struct geojson_reader *g = s->state;
    for (const char *at = position(s); at < to; at++)
        g->next_line += *at == '\n' || (*at == '\r' && at[1] != '\n');
    s->input.at += (size_t)(to - position(s));
}

static int refuse_syntax(const struct source *s, struct err *err)
{
    const struct geojson_reader *g = s->state;
    return err_set(err, ERR_BAD_COPY_FILE_FORMAT,
                   "line %" PRIu64 ": the GeoJSON is invalid or incomplete", g->next_line);
}

static int fill(struct source *s, struct err *err)
{
    if (s->input.is_at_end)
        return refuse_syntax(s, err);
    int code = input_fill(&s->input, err);
    if (code == ERR_PROGRAM_LIMIT_EXCEEDED)
        err_hint(err, "Divide the largest feature, or look for a bracket that is not closed.");
    return code;
}

/* Goes to the next token, or to the end of the file. */
static int skip_space(struct source *s, struct err *err)
{
    const struct geojson_reader *g = s->state;
    for (;;) {
        const char *at = position(s);
        if (window_end(s) - at < 2 && !s->input.is_at_end) {
            if (fill(s, err))
                return err->code;
        } else if (isspace((uint8_t)*at) ||
                   (*at == GEOJSON_RECORD_SEPARATOR && g->place == AT_TOP)) {
            advance(s, at + 1);
        } else {
            return 0;
        }
    }
}

static int take_token(struct source *s, char token, struct err *err)
{
    if (skip_space(s, err))
        return err->code;
    if (*position(s) != token)
        return refuse_syntax(s, err);
    s->input.at++;
    return skip_space(s, err);
}

/* Sets `raw` to the next value. */
static int take_value(struct source *s, struct err *err)
{
    const struct geojson_reader *g = s->state;
    const char *stop;
    if (!isalnum((uint8_t)*position(s)) && !strchr("\"{[-", *position(s)))
        return refuse_syntax(s, err);
    while (!(stop = json_value_end(position(s), window_end(s))) ||
           (stop == window_end(s) && !s->input.is_at_end))
        if (fill(s, err))
            return err->code;
    s->raw = (struct field){position(s), (size_t)(stop - position(s))};
    s->line = g->next_line;
    advance(s, stop);
    return 0;
}

/* Returns 1 if the object at `at` has the member "features" or the type of a collection, 0 if it
 * has neither, and -1 if its end is not in sight. */
static int find_features(const char *at, const char *end)
{
    for (bool is_type = false; at && (at = json_skip_space(at + 1, end)) < end;) {
        const char *stop = json_value_end(at, end);
        if (!stop)
            return *at == '"' || *at == '{' || *at == '[' ? -1 : 0;
        struct field token = {at, (size_t)(stop - at)};
        at = json_skip_space(stop, end);
        if (at == end)
            return -1;
        if (*at == ':' ? geojson_is(token, "features")
                       : is_type && geojson_is(token, "FeatureCollection"))
            return 1;
        if (*at != ':' && *at != ',')
            return 0;
        is_type = geojson_is(token, "type");
    }
    return -1;
}

static int refuse_crs(const struct source *s, struct field crs, struct err *err)
{
    err_set(err, ERR_FEATURE_NOT_SUPPORTED,
            "line %" PRIu64 ": the member \"crs\" does not name an EPSG code", s->line);
    err_detail(err, "It is %.*s", err_shown(crs.len), crs.text);
    return err_hint(err, "Convert the file, for example with ogr2ogr -t_srs EPSG:4326.");
}

static int set_srid(struct source *s, int srid, struct err *err)
{
    struct geojson_reader *g = s->state;
    if (g->srid && g->srid != srid)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "line %" PRIu64 ": the parts of the file have different coordinate systems",
                       g->next_line);
    g->srid = srid;
    return 0;
}

/* Reads one member of a collection, the beginning of its features, or its end. */
static int read_member(struct source *s, struct err *err)
{
    struct geojson_reader *g = s->state;
    if (*position(s) == '}') {
        s->input.at++;
        g->place = AT_TOP;
        return g->has_crs ? 0 : set_srid(s, GEOJSON_SRID, err);
    }
    if (take_token(s, g->needs_comma ? ',' : '{', err) || take_value(s, err))
        return err->code;
    bool is_crs = geojson_is(s->raw, "crs"), is_features = geojson_is(s->raw, "features");
    g->needs_comma = !is_features;
    g->place = is_features ? IN_FEATURES : IN_MEMBERS;
    if (take_token(s, ':', err) || (is_features ? take_token(s, '[', err) : take_value(s, err)))
        return err->code;
    if (!is_crs || *s->raw.text == 'n')
        return 0;
    int srid = geojson_read_crs(s->raw);
    g->has_crs = true;
    return srid ? set_srid(s, srid, err) : refuse_crs(s, s->raw, err);
}

/* Reads the next part of the top level, and sets `has_row` if that is a feature. */
static int read_top(struct source *s, struct err *err)
{
    struct geojson_reader *g = s->state;
    int found = 0;
    g->has_crs = g->needs_comma = false;
    while (*position(s) == '{' && (found = find_features(position(s), window_end(s))) < 0 &&
           !s->input.is_at_end)
        if (fill(s, err))
            return err->code;
    g->is_in_collection = found > 0;
    if (g->is_in_collection)
        return read_member(s, err);
    if (set_srid(s, GEOJSON_SRID, err))
        return err->code;
    if (*position(s) == '[') {
        g->place = IN_FEATURES;
        return take_token(s, '[', err);
    }
    s->has_row = true;
    return take_value(s, err);
}

static int find_feature(struct source *s, struct err *err)
{
    struct geojson_reader *g = s->state;
    int code = 0;
    for (s->has_row = false; !code && !s->has_row;) {
        if (skip_space(s, err))
            return err->code;
        if (g->place == AT_TOP && position(s) == window_end(s))
            return 0;
        if (g->place != IN_FEATURES) {
            code = g->place == AT_TOP ? read_top(s, err) : read_member(s, err);
            continue;
        }
        s->has_row = *position(s) != ']';
        if (s->has_row) {
            code = g->needs_comma && take_token(s, ',', err) ? (int)err->code : take_value(s, err);
        } else {
            s->input.at++;
            g->place = g->is_in_collection ? IN_MEMBERS : AT_TOP;
        }
        g->needs_comma = true;
    }
    return code;
}

static int find_column(const struct source *s, const char *name)
{
    int i = s->column_count;
    while (i-- && strcmp(s->columns[i].name, name) != 0)
        ;
    return i;
}

static void survey_shape(struct geojson_reader *g, struct geojson_shape shape, int own_srid)
{
    if (!g->shape.dimensions)
        g->shape = shape;
    if (strcmp(g->shape.kind, shape.kind) != 0)
        g->shape.kind = "Geometry";
    if (g->shape.dimensions != shape.dimensions)
        g->shape.dimensions = -1;
    g->inherits_srid |= !own_srid;
    if (own_srid)
        g->own_srid = !g->own_srid || g->own_srid == own_srid ? own_srid : -1;
}

static int store_geometry(struct source *s, const struct geojson_object *feature, struct err *err)
{
    struct geojson_reader *g = s->state;
    struct geojson_object geometry;
    struct geojson_shape shape;
    bool is_object = geojson_split(feature->geometry, &geometry);
    struct field crs = geometry.crs.text ? geometry.crs : feature->crs;
    int own_srid = crs.text ? geojson_read_crs(crs) : 0;
    if (crs.text && !own_srid)
        return refuse_crs(s, crs, err);
    buf_reset(&g->ewkb);
    const char *why =
        is_object ? geojson_to_ewkb(&geometry, own_srid ? own_srid : g->srid, &shape, &g->ewkb)
                  : "it is not one JSON object";
    if (why)
        snprintf(s->problem, sizeof s->problem, "the geometry is invalid, because %s", why);
    else if (g->geometry_column < 0)
        survey_shape(g, shape, own_srid);
    else
        s->fields[g->geometry_column] =
            (struct field){buf_text(&g->ewkb), g->ewkb.len, .is_plain = true};
    return 0;
}

static int next_feature(struct source *s, struct err *err)
{
    struct geojson_reader *g = s->state;
    struct geojson_object f;
    if (find_feature(s, err))
        return err->code;
    if (!s->has_row)
        return 0;
    bool is_object = geojson_split(s->raw, &f);
    if (is_object && (f.coordinates.text || f.geometries.text) && !geojson_is(f.type, "Feature")) {
        f = (struct geojson_object){.geometry = s->raw};
    } else if (!is_object || !geojson_is(f.type, "Feature")) {
        snprintf(s->problem, sizeof s->problem, "expected a GeoJSON feature, but found: %.*s",
                 s->raw.len < 80 ? (int)s->raw.len : 80, s->raw.text);
        return 0;
    }
    /* PHP writes an empty object as an empty array. */
    if (!f.properties.text || (f.properties.len == 2 && *f.properties.text == '['))
        f.properties = (struct field){"{}", 2};
    if (source_json_split(s, f.properties, &g->key, err))
        return err->code;
    if (g->id_column >= 0) {
        s->fields[g->id_column] = f.id;
    } else if (f.id.text && !g->has_own_id) {
        int i = find_column(s, "id");
        g->has_own_id = i < 0 || s->fields[i].len != f.id.len ||
                        memcmp(s->fields[i].text, f.id.text, f.id.len) != 0;
    }
    return f.geometry.text && !*s->problem ? store_geometry(s, &f, err) : 0;
}

static int rewind_geojson(struct source *s, struct err *err)
{
    struct geojson_reader *g = s->state;
    g->place = AT_TOP;
    g->next_line = 1;
    return source_rewind_text(s, err);
}

static void close_geojson(struct source *s)
{
    struct geojson_reader *g = s->state;
    buf_done(&g->key);
    buf_done(&g->ewkb);
}

/* Adds a column whose name no property has. */
static int add_column(struct source *s, const char *stem, struct err *err)
{
    char name[32];
    snprintf(name, sizeof name, "%s", stem);
    for (int number = 2; find_column(s, name) >= 0; number++)
        snprintf(name, sizeof name, "%s_%d", stem, number);
    return source_add_column(s, name, strlen(name), err);
}

static int add_columns(struct source *s, struct err *err)
{
    struct geojson_reader *g = s->state;
    if (g->has_own_id) {
        if (add_column(s, find_column(s, "id") < 0 ? "id" : "feature_id", err))
            return err->code;
        struct source_column id = s->columns[s->column_count - 1];
        memmove(s->columns + 1, s->columns, (size_t)(s->column_count - 1) * sizeof id);
        s->columns[g->id_column = 0] = id;
    }
    if (add_column(s, "geom", err))
        return err->code;
    struct source_column *c = &s->columns[g->geometry_column = s->column_count - 1];
    int dimensions = g->shape.dimensions, srid = g->own_srid ? g->own_srid : g->srid;
    c->is_geometry = true;
    if (dimensions < 0 || srid < 0 || (g->inherits_srid && srid != g->srid))
        snprintf(c->type, sizeof c->type, "geometry");
    else
        snprintf(c->type, sizeof c->type, "geometry(%s%.*s,%d)", g->shape.kind,
                 dimensions ? dimensions - 2 : 0, "ZM", srid ? srid : GEOJSON_SRID);
    return 0;
}

int source_geojson_open(struct source *s, struct err *err)
{
    struct geojson_reader *g = s->state = mem_zalloc(1, sizeof *g);
    g->id_column = g->geometry_column = -1;
    g->shape.kind = "Geometry";
    s->is_json = s->has_decimal_points = true;
    s->rewind = rewind_geojson;
    s->next = next_feature;
    s->close = close_geojson;
    source_note(s, "Reading GeoJSON features.");
    if (rewind_geojson(s, err))
        return err->code;
    do {
        if (next_feature(s, err))
            return err->code;
    } while (s->has_row);
    return add_columns(s, err);
}

bool source_geojson_recognize(const char *text, size_t len)
{
    const char *end = text + len, *at = json_skip_space(text, end);
    struct geojson_object first;
    if (at == end || *at != '{')
        return at < end && *at == GEOJSON_RECORD_SEPARATOR && at[1] == '{';
    const char *stop = json_value_end(at, end);
    if (stop && geojson_split((struct field){at, (size_t)(stop - at)}, &first))
        return geojson_is(first.type, "Feature") || geojson_is(first.type, "FeatureCollection");
    return find_features(at, end) > 0 && memmem(text, len, "\"Feature", strlen("\"Feature"));
}
