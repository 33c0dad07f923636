/* markup.c: reads the geometry elements of GML 2, GML 3 and KML, from a tree of libxml2.
 *
 * Every shape is read with three dimensions, and loses Z at the end unless all vertices have it.
 */
#include <libxml/tree.h>
#include <stdlib.h>

#include "extensions/postgis/format/format.h"
#include "extensions/postgis/planar/edit.h"
#include "extensions/postgis/projection/reference_system.h"
#include "types/type/module/xml.h"

#define GML_NAMESPACE "http://www.opengis.net/gml"
#define KML_NAMESPACE "http://www.opengis.net/kml/2.2"
#define SPACES " \t\r\n"

struct reader {
    bool is_kml, has_flat_vertex;
    int32_t srid;
    struct buf vertices; /* The x, y and z of the chain that is being read. */
    struct arena *arena;
    struct err *err;
};

/* What an element inherits from those around it. */
struct context {
    uint32_t depth;
    bool is_swapped; /* The latitude or northing comes first. */
};

static int refuse(struct reader *r)
{
    return err_set(r->err, ERR_INTERNAL_ERROR, "invalid %s representation",
                   r->is_kml ? "KML" : "GML");
}

static int refuse_feature(struct reader *r, const char *feature)
{
    return err_set(r->err, ERR_FEATURE_NOT_SUPPORTED, "%s in GML is not supported", feature);
}

/* ---- elements ---- */

/* Returns whether `node` is an element of the format with one of the names, each of which has a
 * space before and after it. */
static bool is_named(const struct reader *r, const xmlNode *node, const char *names)
{
    compute_tick(1);
    if (node->type != XML_ELEMENT_NODE)
        return false;
    const char *space = node->ns ? (const char *)node->ns->href : NULL;
    bool is_own = !space || (r->is_kml ? !strcmp(space, KML_NAMESPACE)
                                       : !strcmp(space, GML_NAMESPACE) ||
                                             !strcmp(space, GML_NAMESPACE "/3.2"));
    size_t len = strlen((const char *)node->name);
    for (const char *at = names; is_own && (at = strstr(at, (const char *)node->name)); at++)
        if (at[-1] == ' ' && at[len] == ' ')
            return true;
    return false;
}

/* Returns the first element with one of the names among `node` and its later siblings, or NULL. */
static const xmlNode *find_next(const struct reader *r, const xmlNode *node, const char *names)
{
    while (node && !is_named(r, node, names))
        node = node->next;
    return node;
}

static const xmlNode *find_child(const struct reader *r, const xmlNode *node, const char *names)
{
    return node ? find_next(r, node->children, names) : NULL;
}

static const char *find_attribute(const xmlNode *node, const char *name, const char *otherwise)
{
    for (const xmlAttr *a = node->properties; a; a = a->next)
        if (!strcmp((const char *)a->name, name))
            return a->children && a->children->content ? (const char *)a->children->content : "";
    return otherwise;
}

/* Returns a copy of an element's own text, or NULL on failure. */
static char *copy_text(struct reader *r, const xmlNode *element)
{
    size_t len = 0;
    for (const xmlNode *n = element->children; n && !compute_over(1); n = n->next)
        if (n->type == XML_TEXT_NODE || n->type == XML_CDATA_SECTION_NODE)
            len += strlen((const char *)n->content);
    char *text = compute_check(1, r->err) ? NULL : form_zeros(r->arena, len + 1, r->err);

    char *end = text;
    for (const xmlNode *n = element->children; text && n && !compute_over(1); n = n->next)
        if (n->type == XML_TEXT_NODE || n->type == XML_CDATA_SECTION_NODE)
            end = stpcpy(end, (const char *)n->content);
    return text;
}

/* Reads the attribute srsName. Only the names that are URNs have the authority's order of axes. */
static int read_system(struct reader *r, const xmlNode *node, struct context *context)
{
    static const char *const prefixes[] = {
        "EPSG:", "http://www.opengis.net/gml/srs/epsg.xml#",
        "urn:ogc:def:crs:EPSG:", "urn:x-ogc:def:crs:EPSG:", "urn:EPSG:geographicCRS:"};
    const char *name = r->is_kml ? NULL : find_attribute(node, "srsName", NULL), *code = NULL;
    if (!name)
        return 0;
    for (size_t i = 0; i < sizeof prefixes / sizeof *prefixes; i++)
        if (!strncmp(name, prefixes[i], strlen(prefixes[i])))
            code = strrchr(name, prefixes[i][strlen(prefixes[i]) - 1]) + 1;

    bool is_number = code && strlen(code) <= 6 && !code[strspn(code, "0123456789")];
    int32_t srid = is_number ? (int32_t)strtol(code, NULL, 10) : SRID_UNKNOWN;
    bool is_north_first = false;
    if (!reference_system_find_axes(srid, &is_north_first))
        return err_set(r->err, ERR_INTERNAL_ERROR, "unknown spatial reference system");
    if (r->srid != SRID_UNKNOWN && r->srid != srid)
        return refuse_feature(r, "more than one coordinate system");
    r->srid = srid;
    context->is_swapped = is_north_first && name[0] == 'u';
    return 0;
}

/* ---- vertices ---- */

/* Reads a decimal number, and moves *at behind it. Returns false if there is none. */
static bool take_number(const char **at, double *out)
{
    size_t len = strspn(*at, "0123456789+-.eE");
    char *end = NULL;
    *out = len ? strtod(*at, &end) : 0;
    *at += len;
    return end == *at;
}

static int add_vertex(struct reader *r, const double *numbers, uint32_t count)
{
    if (count < 2)
        return refuse(r);
    const double vertex[] = {numbers[0], numbers[1], count > 2 ? numbers[2] : 0};
    r->has_flat_vertex |= count == 2;
    buf_put(&r->vertices, vertex, sizeof vertex);
    return type_check_room(r->arena, r->vertices.len, r->err) ? (int)r->err->code
                                                              : compute_check(2, r->err);
}

/* Reads a text such as "1,2 3,4". GML can choose other separators. */
static int read_tuples(struct reader *r, const xmlNode *node)
{
    const char *marks[] = {find_attribute(node, "decimal", "."), find_attribute(node, "cs", ","),
                           find_attribute(node, "ts", " ")};
    if (strlen(marks[0]) != 1 || strlen(marks[1]) != 1 || strlen(marks[2]) != 1 ||
        *marks[0] == *marks[1] || *marks[0] == *marks[2] || *marks[1] == *marks[2])
        return refuse(r);
    char *text = copy_text(r, node);
    if (!text)
        return r->err->code;
    for (size_t i = 0; text[i] && !compute_byte(i); i++)
        for (size_t k = 0; k < 3; k++)
            if (text[i] == *marks[k]) {
                text[i] = "., "[k];
                break;
            }

    double numbers[3];
    uint32_t count = 0, width = 0;
    for (const char *at = text + strspn(text, SPACES); *at; at += strspn(at, SPACES)) {
        if (count == 3 || !take_number(&at, &numbers[count++]))
            return refuse(r);
        at += strspn(at, SPACES);
        if (*at == ',') {
            at++;
            continue;
        }
        if (r->is_kml && width && count != width)
            return refuse(r);
        if (add_vertex(r, numbers, count))
            return r->err->code;
        width = count;
        count = 0;
    }
    return count ? refuse(r) : 0;
}

/* Reads a text such as "1 2 3 4", in which an attribute says how many numbers form a vertex. */
static int read_list(struct reader *r, const xmlNode *node)
{
    const char *stated =
        find_attribute(node, "srsDimension", find_attribute(node, "dimension", "2"));
    if (strcmp(stated, "2") != 0 && strcmp(stated, "3") != 0)
        return refuse(r);
    const char *text = copy_text(r, node);
    if (!text)
        return r->err->code;

    double numbers[3];
    uint32_t count = 0, width = *stated == '3' ? 3 : 2;
    for (const char *at = text + strspn(text, SPACES); *at; at += strspn(at, SPACES)) {
        if (!take_number(&at, &numbers[count++]))
            return refuse(r);
        if (count == width && add_vertex(r, numbers, count))
            return r->err->code;
        count %= width;
    }
    return count ? refuse(r) : 0;
}

/* Reads an element with the children X, Y and optionally Z. */
static int read_coord(struct reader *r, const xmlNode *node)
{
    static const char *const names[] = {" X ", " Y ", " Z "};
    double numbers[3];
    uint32_t count = 0;
    for (const xmlNode *axis; count < 3 && (axis = find_child(r, node, names[count])); count++) {
        const char *at = copy_text(r, axis);
        if (!at)
            return r->err->code;
        at += strspn(at, SPACES);
        if (!take_number(&at, &numbers[count]) || at[strspn(at, SPACES)])
            return refuse(r);
    }
    return add_vertex(r, numbers, count);
}

enum { VERTEX_BYTES = 3 * sizeof(double) };

/* Exchanges x and y in r->vertices, from the byte offset `start` on. */
static void swap_axes(struct reader *r, size_t start)
{
    for (size_t at = start; at < r->vertices.len && !compute_over(1); at += VERTEX_BYTES) {
        double v[2];
        memcpy(v, r->vertices.data + at, sizeof v);
        memcpy(r->vertices.data + at, (const double[]){v[1], v[0]}, sizeof v);
    }
}

static int read_vertices(struct reader *r, const xmlNode *node, struct context context);

/* Reads a point that serves as a vertex. It can state its own system and order of axes. */
static int read_inner_point(struct reader *r, const xmlNode *node, struct context outer)
{
    if (find_attribute(node, "href", NULL))
        return refuse_feature(r, "xlink:href");
    struct context own = outer;
    size_t start = r->vertices.len;
    if (geom_check_depth(++own.depth, r->err) || read_system(r, node, &own) ||
        read_vertices(r, node, own))
        return r->err->code;
    if (own.is_swapped != outer.is_swapped)
        swap_axes(r, start);
    return 0;
}

/* Appends the vertices of an element to r->vertices, with the order of axes of `context`. */
static int read_vertices(struct reader *r, const xmlNode *node, struct context context)
{
    int rc = 0;
    for (const xmlNode *n = node->children; n && !rc; n = n->next) {
        if (is_named(r, n, " coordinates "))
            rc = read_tuples(r, n);
        else if (r->is_kml)
            continue;
        else if (is_named(r, n, " pos posList "))
            rc = read_list(r, n);
        else if (is_named(r, n, " coord "))
            rc = read_coord(r, n);
        else if (is_named(r, n, " pointProperty pointRep Point "))
            rc = read_inner_point(r, n, context);
    }
    return rc;
}

static bool is_same_vertex(const uint8_t *a, const uint8_t *b)
{
    double p[3], q[3];
    memcpy(p, a, sizeof p);
    memcpy(q, b, sizeof q);
    return p[0] == q[0] && p[1] == q[1] && p[2] == q[2];
}

/* ---- shapes ---- */

enum { RING_VERTICES_MIN = 4 };

/* Makes a point or a line string of r->vertices, and empties that buffer. */
static int take_chain(struct reader *r, enum geom_kind kind, struct context context,
                      struct geom *out)
{
    size_t count = r->vertices.len / VERTEX_BYTES;
    if (kind == GEOM_POINT ? count != 1 : count < 2)
        return refuse(r);
    if (geom_make(kind, &(struct geom){.has_z = true}, (uint32_t)count, r->arena, out, r->err))
        return r->err->code;
    if (context.is_swapped)
        swap_axes(r, 0);
    compute_copy(out->coordinates, r->vertices.data, r->vertices.len);
    buf_reset(&r->vertices);
    return compute_check(1, r->err);
}

/* Each segment of a curve starts where the previous one ends. */
static int read_curve(struct reader *r, const xmlNode *node, struct context context,
                      struct geom *out)
{
    const xmlNode *segments = find_child(r, node, " segments ");
    for (const xmlNode *n = segments ? segments->children : NULL; n; n = n->next) {
        if (n->type != XML_ELEMENT_NODE)
            continue;
        if (!is_named(r, n, " LineStringSegment "))
            return refuse_feature(r, "a segment other than LineStringSegment");
        size_t start = r->vertices.len;
        if (read_vertices(r, n, context))
            return r->err->code;
        if (r->vertices.len - start < 2 * (size_t)VERTEX_BYTES)
            return refuse(r);
        if (!start)
            continue;

        uint8_t *joint = r->vertices.data + start;
        if (!is_same_vertex(joint - VERTEX_BYTES, joint))
            return refuse(r);
        r->vertices.len -= VERTEX_BYTES;
        memmove(joint, joint + VERTEX_BYTES, r->vertices.len - start);
    }
    return take_chain(r, GEOM_LINESTRING, context, out);
}

/* KML may leave a ring open. */
static int read_ring(struct reader *r, const xmlNode *node, struct context context,
                     struct geom *out)
{
    if (!node)
        return refuse(r);
    if (read_vertices(r, node, context))
        return r->err->code;
    if (r->vertices.len < (size_t)RING_VERTICES_MIN * VERTEX_BYTES)
        return refuse(r);

    if (!is_same_vertex(r->vertices.data, r->vertices.data + r->vertices.len - VERTEX_BYTES)) {
        if (!r->is_kml)
            return refuse(r);
        uint8_t first[VERTEX_BYTES];
        memcpy(first, r->vertices.data, sizeof first);
        buf_put(&r->vertices, first, sizeof first);
    }
    return take_chain(r, GEOM_LINESTRING, context, out);
}

/* Reads the holes of a polygon, or only counts them if `polygon` has no parts. The standards allow
 * one ring in each boundary, but some programs put all holes into the same one. */
static int read_holes(struct reader *r, const xmlNode *node, struct context context,
                      struct geom *polygon)
{
    static const char inner[] = " innerBoundaryIs interior ";
    polygon->count = 1;
    for (const xmlNode *n = find_child(r, node, inner); n; n = find_next(r, n->next, inner)) {
        if (find_child(r, n, " Ring "))
            return refuse_feature(r, "the element Ring");
        const xmlNode *ring = find_child(r, n, " LinearRing ");
        if (!ring)
            return refuse(r);
        for (; ring; ring = find_next(r, ring->next, " LinearRing "), polygon->count++)
            if (polygon->parts && read_ring(r, ring, context, &polygon->parts[polygon->count]))
                return r->err->code;
    }
    return 0;
}

static int read_polygon(struct reader *r, const xmlNode *node, struct context context,
                        struct geom *out)
{
    const xmlNode *boundary = find_child(r, node, " outerBoundaryIs exterior ");
    if (find_child(r, boundary, " Ring "))
        return refuse_feature(r, "the element Ring");

    struct geom like = {.has_z = true};
    if (read_holes(r, node, context, &like) ||
        geom_make(GEOM_POLYGON, &like, like.count, r->arena, out, r->err) ||
        read_ring(r, find_child(r, boundary, " LinearRing "), context, out->parts))
        return r->err->code;
    return read_holes(r, node, context, out);
}

static int read_surface(struct reader *r, const xmlNode *node, struct context context,
                        struct geom *out)
{
    const xmlNode *patch = find_child(r, find_child(r, node, " patches "), " PolygonPatch ");
    if (!patch || find_next(r, patch->next, " PolygonPatch "))
        return refuse_feature(r, "a Surface that is not one PolygonPatch");
    return read_polygon(r, patch, context, out);
}

/* Returns the kind of shape that an element describes, or 0 if it is no such element. */
static enum geom_kind find_kind(const struct reader *r, const xmlNode *node)
{
    static const char *const names[] = {[GEOM_POINT] = " Point ",
                                        [GEOM_LINESTRING] = " LineString Curve ",
                                        [GEOM_POLYGON] = " Polygon Surface LinearRing ",
                                        [GEOM_MULTIPOINT] = " MultiPoint ",
                                        [GEOM_MULTILINESTRING] = " MultiLineString MultiCurve ",
                                        [GEOM_MULTIPOLYGON] = " MultiPolygon MultiSurface ",
                                        [GEOM_COLLECTION] = " MultiGeometry "};
    if (r->is_kml && !is_named(r, node, " Point LineString Polygon MultiGeometry "))
        return 0;
    for (enum geom_kind kind = GEOM_POINT; kind <= GEOM_COLLECTION; kind++)
        if (is_named(r, node, names[kind]))
            return kind;
    return 0;
}

static int read_shape(struct reader *r, const xmlNode *node, struct context context,
                      struct geom *out);

/* Reads the shapes among the children of `node`, or only counts them if `whole` has no parts. */
static int read_members(struct reader *r, const xmlNode *node, struct context context,
                        struct geom *whole)
{
    for (const xmlNode *n = node->children; n; n = n->next) {
        enum geom_kind kind = find_kind(r, n);
        if (n->type != XML_ELEMENT_NODE || (r->is_kml && !kind))
            continue;
        if (whole->parts && read_shape(r, n, context, &whole->parts[whole->count]))
            return r->err->code;
        if (kind && whole->kind != GEOM_COLLECTION && kind != geom_part_kind(whole->kind))
            return refuse(r);
        whole->count++;
    }
    return 0;
}

/* GML wraps the members of a collection in further elements, and KML does not. */
static int read_parts(struct reader *r, const xmlNode *node, struct context context,
                      struct geom *whole)
{
    static const char wrappers[] = " pointMember pointMembers lineStringMember curveMember"
                                   " curveMembers polygonMember surfaceMember surfaceMembers"
                                   " geometryMember geometryMembers ";
    whole->count = 0;
    if (r->is_kml)
        return read_members(r, node, context, whole);
    for (const xmlNode *n = find_child(r, node, wrappers); n; n = find_next(r, n->next, wrappers)) {
        if (find_attribute(n, "href", NULL))
            return refuse_feature(r, "xlink:href");
        if (read_members(r, n, context, whole))
            return r->err->code;
    }
    return 0;
}

static int read_shape(struct reader *r, const xmlNode *node, struct context context,
                      struct geom *out)
{
    static const char lacking[] = " Triangle Tin TriangulatedSurface PolyhedralSurface ";
    enum geom_kind kind = find_kind(r, node);
    if (!kind)
        return is_named(r, node, lacking) ? refuse_feature(r, (const char *)node->name) : refuse(r);
    if (find_attribute(node, "href", NULL))
        return refuse_feature(r, "xlink:href");
    if (geom_check_depth(++context.depth, r->err) || read_system(r, node, &context) ||
        compute_check(1, r->err))
        return r->err->code;

    *out = (struct geom){kind, .has_z = true};
    if (!node->children && (!r->is_kml || kind == GEOM_COLLECTION))
        return 0;
    if (kind > GEOM_POLYGON) {
        struct geom like = *out;
        if (read_parts(r, node, context, &like) ||
            geom_make(kind, &like, like.count, r->arena, out, r->err))
            return r->err->code;
        return read_parts(r, node, context, out);
    }
    if (is_named(r, node, " LinearRing "))
        return geom_make(kind, &(struct geom){.has_z = true}, 1, r->arena, out, r->err)
                   ? (int)r->err->code
                   : read_ring(r, node, context, out->parts);
    if (kind == GEOM_POLYGON)
        return (is_named(r, node, " Surface ") ? read_surface : read_polygon)(r, node, context,
                                                                              out);
    if (is_named(r, node, " Curve "))
        return read_curve(r, node, context, out);
    return read_vertices(r, node, context) ? (int)r->err->code : take_chain(r, kind, context, out);
}

/* ---- documents ---- */

/* libxml2 compares all pairs of an element's attributes, and cannot be interrupted meanwhile. */
static int check_attributes(struct reader *r, const char *text, size_t len)
{
    enum { ATTRIBUTES_MAX = 100 };
    uint32_t count = 0;
    char previous = 0;
    for (size_t i = 0; i < len && !compute_byte(i); i++) {
        char c = text[i];
        count = c == '<' ? 0 : count + (previous == '=' && (c == '"' || c == '\''));
        if (count > ATTRIBUTES_MAX)
            return err_set(r->err, ERR_PROGRAM_LIMIT_EXCEEDED,
                           "an element of %s has more than %d attributes",
                           r->is_kml ? "KML" : "GML", ATTRIBUTES_MAX);
        if (!form_is_space(c))
            previous = c;
    }
    return compute_check(1, r->err);
}

/* Fragments use the usual prefixes without declaring them, so an element around the text does. */
static int parse_fragment(struct reader *r, const char *text, size_t len, void **document)
{
    static const char start[] = "<fragment xmlns:gml='" GML_NAMESPACE "' xmlns:kml='" KML_NAMESPACE
                                "' xmlns:xlink='http://www.w3.org/1999/xlink'>";
    static const char end[] = "</fragment>";
    struct xml_head head;
    if (!xml_head_read(text, len, &head))
        return refuse(r);
    size_t total = strlen(start) + len - head.len + strlen(end);
    char *whole = form_zeros(r->arena, total + 1, r->err);
    if (!whole)
        return r->err->code;
    compute_copy(stpcpy(whole, start), text + head.len, len - head.len);
    memcpy(whole + total - strlen(end), end, sizeof end);

    int rc = xml_read(whole, total, r->arena, document, r->err);
    return rc == ERR_INVALID_XML_DOCUMENT ? refuse(r) : rc;
}

static int read_fragment(struct reader *r, const xmlNode *fragment, struct geom *out)
{
    const xmlNode *element = NULL;
    for (const xmlNode *n = fragment->children; n && !compute_over(1); n = n->next) {
        bool is_element = n->type == XML_ELEMENT_NODE;
        if (is_element ? element != NULL : n->type == XML_TEXT_NODE && !xmlIsBlankNode(n))
            return refuse(r);
        element = is_element ? n : element;
    }
    return element ? read_shape(r, element, (struct context){0}, out) : refuse(r);
}

/* KML has only one kind of collection, so its members are grouped by their kinds. */
static int group_by_kind(struct geom *g, struct arena *arena, struct err *err)
{
    struct geom groups;
    if (geom_make(GEOM_COLLECTION, g, GEOM_POLYGON, arena, &groups, err))
        return err->code;
    groups.count = 0;
    for (enum geom_kind kind = GEOM_POINT; kind <= GEOM_POLYGON; kind++) {
        struct geom found;
        if (planar_extract(g, kind, arena, &found, err))
            return err->code;
        if (found.count)
            groups.parts[groups.count++] = found.count == 1 ? found.parts[0] : found;
    }
    *g = groups.count == 1 ? groups.parts[0] : groups;
    return 0;
}

int markup_read(const char *text, size_t len, bool is_kml, struct arena *arena, struct geom *out,
                struct err *err)
{
    struct reader r = {is_kml, .srid = is_kml ? SRID_WGS84 : SRID_UNKNOWN, .arena = arena,
                       .err = err};
    void *document = NULL;
    if (check_attributes(&r, text, len) || parse_fragment(&r, text, len, &document))
        return err->code;

    struct geom g = {0};
    r.vertices = compute_buf();
    int rc = read_fragment(&r, xmlDocGetRootElement(document), &g);
    buf_done(&r.vertices);
    xmlFreeDoc(document);
    if (rc || (is_kml && g.kind == GEOM_COLLECTION && group_by_kind(&g, arena, err)) ||
        planar_force(&g, !r.has_flat_vertex && !geom_is_empty(&g), false, 0, 0, arena, err))
        return err->code;
    g.srid = r.srid;
    *out = g;
    return 0;
}
