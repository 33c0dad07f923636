/* locate.c: the crossing test, its exact arithmetic and the edge index. */
#include "extensions/postgis/geos/locate.h"

#include <float.h>
#include <math.h>

enum {
    BODY_OFFSET = 6 + sizeof(struct geom_bounds),
    ENTRIES_PER_EDGE_MAX = 4,
    BAND_COUNT_MAX = 1 << 18,
    EDGES_PER_TICK = 1024,
    EDGES_PER_UNIT = 16,
    PRODUCT_COUNT = 6,
};

/* Products of numbers within these limits, and their rounding errors, are normal numbers. */
#define EXACT_MAX 1e140
#define EXACT_MIN 1e-130

/* ---- the side of an edge ---- */

struct vertex {
    double x, y;
};

/* Adds a number to a sum that is kept as nonoverlapping terms of increasing size, as described in
 * Shewchuk, "Adaptive Precision Floating-Point Arithmetic and Fast Robust Geometric Predicates". */
static void add_term(double *terms, size_t *count, double value)
{
    for (size_t i = 0; i < *count; i++) {
        double sum = value + terms[i], share = sum - value;
        terms[i] = (value - (sum - share)) + (terms[i] - share);
        value = sum;
    }
    terms[(*count)++] = value;
}

static double find_side_exactly(struct vertex a, struct vertex b, struct vertex p)
{
    const double factors[PRODUCT_COUNT][2] = {{a.x, b.y},  {-a.x, p.y}, {-p.x, b.y},
                                              {-a.y, b.x}, {a.y, p.x},  {p.y, b.x}};
    double terms[2 * PRODUCT_COUNT];
    size_t count = 0;
    for (size_t i = 0; i < PRODUCT_COUNT; i++) {
        for (size_t k = 0; k < 2; k++) {
            double size = fabs(factors[i][k]);
            if (size != 0 && !(size >= EXACT_MIN && size <= EXACT_MAX))
                return NAN;
        }
        double product = factors[i][0] * factors[i][1];
        add_term(terms, &count, fma(factors[i][0], factors[i][1], -product));
        add_term(terms, &count, product);
    }
    while (count > 1 && terms[count - 1] == 0)
        count--;
    return terms[count - 1];
}

/* The result is positive if p is left of the line from a to b, 0 on it, and NaN if unknown. */
static inline double find_side(struct vertex a, struct vertex b, struct vertex p)
{
    double left = (a.x - p.x) * (b.y - p.y), right = (a.y - p.y) * (b.x - p.x);
    double error = 2 * DBL_EPSILON * (fabs(left) + fabs(right)) + DBL_MIN;
    return fabs(left - right) > error ? left - right : find_side_exactly(a, b, p);
}

/* ---- the crossing test ---- */

/* A ring is named by the offset of its first vertex, and a polygon by its exterior ring. */
struct edge {
    uint32_t offset, ring, polygon;
};

struct search {
    const uint8_t *data;
    uint32_t width; /* The bytes of a vertex. */
    struct vertex point;
    uint32_t ring, polygon; /* Those of the edges that were last crossed. */
    bool is_odd;
    uint32_t container;  /* The polygon that contains the point unless a hole does, or 0. */
    enum location found; /* It is final unless it is LOCATION_EXTERIOR. */
};

static inline struct vertex read_vertex(const uint8_t *at)
{
    struct vertex v;
    memcpy(&v, at, sizeof v);
    return v;
}

static inline void end_ring(struct search *s)
{
    if (s->is_odd)
        s->container = s->ring == s->polygon ? s->polygon : 0;
    s->is_odd = false;
}

/* Edges arrive in their stored order. Those that do not reach the point's height may be left out.
 */
static inline void visit_edge(struct search *s, struct edge e)
{
    struct vertex a = read_vertex(s->data + e.offset), p = s->point;
    struct vertex b = read_vertex(s->data + e.offset + s->width);
    if ((a.y < p.y && b.y < p.y) || (a.y > p.y && b.y > p.y) || (a.x < p.x && b.x < p.x))
        return;
    if (e.ring != s->ring) {
        end_ring(s);
        s->ring = e.ring;
        s->polygon = e.polygon;
    }
    if (s->container && s->container != e.polygon) {
        s->found = LOCATION_INTERIOR;
        return;
    }
    if (e.ring != e.polygon && !s->container)
        return;
    bool is_crossing = (a.y > p.y) != (b.y > p.y);
    if (a.x > p.x && b.x > p.x) {
        s->is_odd ^= is_crossing;
        return;
    }
    double side = find_side(a, b, p); /* The point is within the edge's bounds. */
    if (side == 0 || isnan(side))
        s->found = side == 0 ? LOCATION_BOUNDARY : LOCATION_UNKNOWN;
    s->is_odd ^= is_crossing && (side > 0) == (b.y > a.y);
}

/* Walks over the rings of a stored shape. It ends early if the bytes are malformed. */
struct ring_cursor {
    struct buf_reader in;
    const uint8_t *data;
    uint32_t width, polygons_left, rings_left;
    struct edge first;
    uint32_t edge_count;
};

static uint32_t vertex_width(const struct geom_header *header)
{
    return (2U + header->has_z + header->has_m) * (uint32_t)sizeof(double);
}

static struct ring_cursor open_rings(const struct bytes_view *stored,
                                     const struct geom_header *header)
{
    struct ring_cursor c = {buf_reader_of(view_data(stored), stored->len), view_data(stored),
                            vertex_width(header), 1};
    (void)buf_take(&c.in, BODY_OFFSET);
    if (header->kind == GEOM_MULTIPOLYGON)
        c.polygons_left = buf_take_le32(&c.in);
    return c;
}

static bool next_ring(struct ring_cursor *c)
{
    bool is_exterior = !c->rings_left;
    for (; !c->rings_left && c->polygons_left && !c->in.bad; c->polygons_left--)
        c->rings_left = buf_take_le32(&c->in);
    if (!c->rings_left)
        return false;
    c->rings_left--;
    uint32_t count = buf_take_le32(&c->in);
    c->first.offset = c->first.ring = (uint32_t)(c->in.at - c->data);
    c->first.polygon = is_exterior ? c->first.ring : c->first.polygon;
    c->edge_count = count ? count - 1 : 0;
    (void)buf_take(&c->in, (size_t)count * c->width);
    compute_tick(1);
    return !c->in.bad;
}

static inline struct edge edge_at(const struct ring_cursor *c, uint32_t i)
{
    if (i % EDGES_PER_TICK == EDGES_PER_TICK - 1)
        compute_tick(EDGES_PER_TICK / EDGES_PER_UNIT);
    return (struct edge){c->first.offset + i * c->width, c->first.ring, c->first.polygon};
}

/* ---- the index ---- */

struct edge_index {
    double y_min, scale;
    uint32_t band_count;
    uint32_t *starts; /* Band i has the edges from starts[i] to starts[i + 1]. */
    struct edge *edges;
};

/* The result never decreases with y, so an edge is in the band of every height that it reaches. */
static inline uint32_t find_band(const struct edge_index *index, double y)
{
    double band = (y - index->y_min) * index->scale;
    return band >= index->band_count ? index->band_count - 1 : band > 0 ? (uint32_t)band : 0;
}

/* Returns the number of entries, or UINT64_MAX if a height is NaN. If the index has `starts`, it
 * counts the entries of band i in starts[i + 2]. If it also has `edges`, it stores them at
 * starts[i + 1], which then advances to the start of the next band. */
static uint64_t distribute(struct ring_cursor c, struct edge_index *index)
{
    uint64_t count = 0;
    while (next_ring(&c))
        for (uint32_t i = 0; i < c.edge_count; i++) {
            struct edge e = edge_at(&c, i);
            double a = read_vertex(c.data + e.offset).y;
            double b = read_vertex(c.data + e.offset + c.width).y;
            if (isnan(a) || isnan(b))
                return UINT64_MAX;
            uint32_t low = find_band(index, a < b ? a : b), high = find_band(index, a < b ? b : a);
            count += high - low + 1;
            for (uint32_t band = low; index->starts && band <= high; band++)
                if (index->edges)
                    index->edges[index->starts[band + 1]++] = e;
                else
                    index->starts[band + 2]++;
        }
    return count;
}

struct edge_index *edge_index_build(const struct bytes_view *stored,
                                    const struct geom_header *header, struct arena *arena)
{
    struct ring_cursor rings = open_rings(stored, header);
    uint32_t edge_count = stored->len / rings.width;
    double height = header->bounds.y_max - header->bounds.y_min;
    struct edge_index index = {.y_min = header->bounds.y_min,
                               .band_count =
                                   edge_count < BAND_COUNT_MAX ? edge_count : BAND_COUNT_MAX};
    uint64_t count = UINT64_MAX;
    if (!(height >= EXACT_MIN && height <= EXACT_MAX))
        return NULL;
    for (;; index.band_count /= 2) { /* Tall edges would be in too many narrow bands. */
        index.scale = index.band_count / height;
        count = distribute(rings, &index);
        if (count == UINT64_MAX)
            return NULL;
        if (count <= (uint64_t)ENTRIES_PER_EDGE_MAX * edge_count)
            break;
    }
    size_t start_bytes = (index.band_count + 2) * sizeof *index.starts;
    struct edge_index *whole =
        arena_try_alloc(arena, sizeof index + start_bytes + count * sizeof *index.edges);
    if (!whole)
        return NULL;
    index.starts = memset(whole + 1, 0, start_bytes);
    (void)distribute(rings, &index);
    for (uint32_t i = 2; i < index.band_count + 2; i++)
        index.starts[i] += index.starts[i - 1];
    index.edges = (struct edge *)(index.starts + index.band_count + 2);
    (void)distribute(rings, &index);
    *whole = index;
    return whole;
}

enum location locate_point(const struct bytes_view *stored, const struct geom_header *header,
                           const struct edge_index *index, double x, double y)
{
    struct search s = {view_data(stored), vertex_width(header), {x, y}};
    if (index) {
        uint32_t band = find_band(index, y), first = index->starts[band];
        for (uint32_t i = first; i < index->starts[band + 1] && !s.found; i++) {
            visit_edge(&s, index->edges[i]);
            if ((i - first) % EDGES_PER_UNIT == EDGES_PER_UNIT - 1)
                compute_tick(1);
        }
    } else {
        for (struct ring_cursor c = open_rings(stored, header); !s.found && next_ring(&c);) {
            for (uint32_t i = 0; i < c.edge_count && !s.found; i++)
                visit_edge(&s, edge_at(&c, i));
            compute_tick(c.edge_count % EDGES_PER_TICK / EDGES_PER_UNIT);
        }
    }
    end_ring(&s);
    return s.found ? s.found : s.container ? LOCATION_INTERIOR : LOCATION_EXTERIOR;
}
