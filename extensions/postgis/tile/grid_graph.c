/* grid_graph.c: snap rounding. The cell of a point includes its lower edges, but not its upper. */
#include "extensions/postgis/tile/grid_graph.h"

#include <math.h>

#include "base/sort.h"
#include "types/type/type_module.h"

/* An edge of a ring. `low` precedes `high` in the order of the vertices. */
struct edge {
    struct grid_point low, high;
};

/* The part of an edge between two successive hot cells. */
struct piece {
    uint32_t ends[2];
};

struct builder {
    struct arena *arena;
    struct edge *edges;
    uint32_t edge_count;
    struct grid_point *cells; /* The hot cells. */
    uint32_t cell_count, cell_capacity;
    uint32_t *rows; /* The first cell with each y. A last entry holds cell_count. */
    uint32_t row_count;
    struct piece *pieces;
    uint32_t piece_count, piece_capacity;
};

static int compare_points(struct grid_point a, struct grid_point b)
{
    return a.y != b.y ? (a.y > b.y) - (a.y < b.y) : (a.x > b.x) - (a.x < b.x);
}

static int sign_of(__int128 value)
{
    return (value > 0) - (value < 0);
}

/* Returns a copy of a full array that has twice its capacity, or NULL on failure. */
static void *grow(struct builder *b, const void *items, size_t size, uint32_t *capacity,
                  struct err *err)
{
    void *larger = form_zeros(b->arena, 2 * size * *capacity, err);
    if (!larger)
        return NULL;
    compute_copy(larger, items, size * *capacity);
    *capacity *= 2;
    return larger;
}

/* The comparison gets a counter of its calls as its context. */
static int sort_items(struct builder *b, void *items, uint32_t count, size_t size,
                      sort_compare_fn *compare, struct err *err)
{
    if (type_check_room(b->arena, count * size, err))
        return err->code;
    sort_stable(items, count, size, compare, &(size_t){0}, compute_over);
    return compute_check(1, err);
}

/* ---- edges ---- */

static int compare_edges(const void *a, const void *b, void *calls)
{
    const struct edge *p = a, *q = b;
    (void)compute_byte((*(size_t *)calls)++);
    int order = compare_points(p->low, q->low);
    return order ? order : compare_points(p->high, q->high);
}

static int add_ring(struct builder *b, const struct geom *ring, struct err *err)
{
    struct grid_point previous = {0};
    for (uint32_t i = 0; ring->count && i <= ring->count; i++) {
        const double *v = geom_vertex(ring, i < ring->count ? i : 0);
        double size = fabs(v[0]) > fabs(v[1]) ? fabs(v[0]) : fabs(v[1]);
        if (!(size <= GRID_COORDINATE_MAX)) {
            err_set(err, ERR_NUMERIC_VALUE_OUT_OF_RANGE,
                    "the coordinate %g is out of range for a vector tile", size);
            return err_hint(err, "Let ST_AsMVTGeom clip the polygon.");
        }

        struct grid_point p = {(int64_t)v[0], (int64_t)v[1]};
        int order = i ? compare_points(previous, p) : 0;
        if (order)
            b->edges[b->edge_count++] =
                order < 0 ? (struct edge){previous, p} : (struct edge){p, previous};
        previous = p;
        (void)compute_byte(i);
    }
    return compute_check(1 + ring->count % 16384 / 16, err);
}

/* Collects the edges in sorted order. Equal edges cancel here already, because a detailed shape
 * can have thousands of them in a few cells, and all their pairs would be tested. */
static int collect_edges(struct builder *b, const struct geom *polygons, struct err *err)
{
    b->edges = form_zeros(b->arena, (geom_count_vertices(polygons) + 1) * sizeof *b->edges, err);
    if (!b->edges)
        return err->code;
    for (uint32_t i = 0; i < polygons->count; i++)
        for (uint32_t k = 0; k < polygons->parts[i].count; k++)
            if (add_ring(b, &polygons->parts[i].parts[k], err))
                return err->code;
    if (sort_items(b, b->edges, b->edge_count, sizeof *b->edges, compare_edges, err))
        return err->code;

    uint32_t kept = 0;
    size_t calls = 0;
    for (uint32_t i = 0; i < b->edge_count; i++) {
        if (kept && !compare_edges(&b->edges[kept - 1], &b->edges[i], &calls))
            kept--;
        else
            b->edges[kept++] = b->edges[i];
    }
    b->edge_count = kept;
    return 0;
}

/* ---- hot cells ---- */

static int add_cell(struct builder *b, struct grid_point cell, struct err *err)
{
    if (b->cell_count == b->cell_capacity) {
        b->cells = grow(b, b->cells, sizeof cell, &b->cell_capacity, err);
        if (!b->cells)
            return err->code;
    }
    b->cells[b->cell_count++] = cell;
    return 0;
}

/* Rounds a fraction with a positive denominator to the nearest integer, and a half upward. */
static int64_t round_fraction(__int128 numerator, __int128 denominator)
{
    __int128 shifted = 2 * numerator + denominator, quotient = shifted / (2 * denominator);
    return (int64_t)(quotient - (quotient * 2 * denominator > shifted));
}

/* Adds the cell in which the interiors of two edges cross, if they do. */
static int add_crossing(struct builder *b, const struct edge *p, const struct edge *q,
                        struct err *err)
{
    __int128 before = grid_turn(q->low, q->high, p->low);
    __int128 after = grid_turn(q->low, q->high, p->high);
    if (sign_of(before) * sign_of(after) >= 0)
        return 0;
    int low_side = sign_of(grid_turn(p->low, p->high, q->low));
    if (low_side * sign_of(grid_turn(p->low, p->high, q->high)) >= 0)
        return 0;

    __int128 share = before * sign_of(before), whole = share + after * sign_of(after);
    struct grid_point cell = {p->low.x + round_fraction(share * (p->high.x - p->low.x), whole),
                              p->low.y + round_fraction(share * (p->high.y - p->low.y), whole)};
    return add_cell(b, cell, err);
}

/* Sweeps along y, and tests each edge against the earlier ones that reach beyond its lower end. */
static int add_crossings(struct builder *b, struct err *err)
{
    enum { TESTS_PER_CHECK = 1024 };
    struct active {
        int64_t x_min, x_max, y_max;
        const struct edge *edge;
    } *active = form_zeros(b->arena, b->edge_count * sizeof *active, err);
    if (!active)
        return err->code;

    uint32_t count = 0, tests = 0;
    for (const struct edge *e = b->edges; e < b->edges + b->edge_count; e++) {
        bool is_rising = e->low.x < e->high.x;
        const struct active own = {is_rising ? e->low.x : e->high.x,
                                   is_rising ? e->high.x : e->low.x, e->high.y, e};
        for (uint32_t i = 0; i < count;) {
            if (++tests % TESTS_PER_CHECK == 0 && compute_check(TESTS_PER_CHECK / 16, err))
                return err->code;
            if (active[i].y_max <= e->low.y) {
                active[i] = active[--count];
                continue;
            }
            bool is_near = (active[i].x_min < own.x_max) & (active[i].x_max > own.x_min);
            if (is_near && add_crossing(b, e, active[i].edge, err))
                return err->code;
            i++;
        }
        active[count++] = own;
    }
    return 0;
}

static int compare_cells(const void *a, const void *b, void *calls)
{
    (void)compute_byte((*(size_t *)calls)++);
    return compare_points(*(const struct grid_point *)a, *(const struct grid_point *)b);
}

/* Finds the hot cells, sorts them and divides them into rows. */
static int collect_cells(struct builder *b, struct err *err)
{
    b->cell_capacity = 2 * b->edge_count;
    b->cells = form_zeros(b->arena, b->cell_capacity * sizeof *b->cells, err);
    if (!b->cells)
        return err->code;
    b->cell_count = b->cell_capacity;
    for (uint32_t i = 0; i < b->edge_count; i++) {
        (void)compute_byte(i);
        b->cells[i] = b->edges[i].low;
        b->cells[b->edge_count + i] = b->edges[i].high;
    }
    if (add_crossings(b, err) ||
        sort_items(b, b->cells, b->cell_count, sizeof *b->cells, compare_cells, err))
        return err->code;

    b->rows = form_zeros(b->arena, (b->cell_count + 1) * sizeof *b->rows, err);
    if (!b->rows)
        return err->code;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < b->cell_count; i++) {
        (void)compute_byte(i);
        bool starts_row = !kept || b->cells[kept - 1].y != b->cells[i].y;
        if (starts_row)
            b->rows[b->row_count++] = kept;
        if (starts_row || b->cells[kept - 1].x != b->cells[i].x)
            b->cells[kept++] = b->cells[i];
    }
    b->rows[b->row_count] = b->cell_count = kept;
    return 0;
}

/* ---- pieces ---- */

/* Returns whether an edge meets a cell whose center is in the edge's bounding box. */
static bool meets_cell(const struct edge *e, struct grid_point cell)
{
    int64_t dx = e->high.x - e->low.x, dy = e->high.y - e->low.y;
    int64_t reach = (dx < 0 ? -dx : dx) + dy;
    __int128 offset = -2 * grid_turn(e->low, e->high, cell);
    bool touches_lowest_corner = offset == dy - dx;
    return (offset > -reach && offset < reach) || touches_lowest_corner;
}

/* Returns the first cell of a row whose x is at least `x`, or the end of the row. */
static uint32_t find_cell(const struct builder *b, uint32_t row, int64_t x)
{
    uint32_t first = b->rows[row];
    for (uint32_t count = b->rows[row + 1] - first; count > 1; count -= count / 2)
        first += b->cells[first + count / 2 - 1].x < x ? count / 2 : 0;
    return first + (b->cells[first].x < x);
}

/* Extends the path of an edge, which has reached the cell *last, to the cell `next`. */
static int add_piece(struct builder *b, uint32_t *last, uint32_t next, struct err *err)
{
    if (*last == next)
        return 0;
    if (b->piece_count == b->piece_capacity) {
        b->pieces = grow(b, b->pieces, sizeof *b->pieces, &b->piece_capacity, err);
        if (!b->pieces)
            return err->code;
    }
    b->pieces[b->piece_count++] = (struct piece){{*last, next}};
    *last = next;
    return 0;
}

/* Cuts an edge at the hot cells that it meets. It starts in the cell `last`, which is in `row`. */
static int route_edge(struct builder *b, const struct edge *e, uint32_t row, uint32_t last,
                      struct err *err)
{
    int64_t dx = e->high.x - e->low.x, dy = e->high.y - e->low.y;
    int64_t x_min = dx < 0 ? e->high.x : e->low.x, x_max = dx < 0 ? e->low.x : e->high.x;
    double slope = dy ? (double)dx / (double)dy : 0;
    /* The margin covers the half cell, the truncations and the errors of floating point. */
    int64_t reach = dy ? (int64_t)(fabs(slope) / 2) + 3 : dx;

    for (uint32_t steps = 1; row < b->row_count; row++, steps++) {
        int64_t y = b->cells[b->rows[row]].y;
        if (y > e->high.y)
            break;
        int64_t x = e->low.x + (int64_t)((double)(y - e->low.y) * slope);
        int64_t right = x + reach < x_max ? x + reach : x_max;
        uint32_t first = find_cell(b, row, x - reach > x_min ? x - reach : x_min), end = first;
        while (end < b->rows[row + 1] && b->cells[end].x <= right)
            (void)compute_byte(end++ - first);

        for (uint32_t i = 0; i < end - first; i++) {
            uint32_t cell = dx < 0 ? end - 1 - i : first + i;
            if (meets_cell(e, b->cells[cell]) && add_piece(b, &last, cell, err))
                return err->code;
            if (++steps % 64 == 0 && compute_check(16, err))
                return err->code;
        }
        if (steps % 64 == 63 && compute_check(16, err))
            return err->code;
    }
    return compute_check(2, err);
}

static int route_edges(struct builder *b, struct err *err)
{
    b->piece_capacity = 2 * b->edge_count;
    b->pieces = form_zeros(b->arena, b->piece_capacity * sizeof *b->pieces, err);
    if (!b->pieces)
        return err->code;

    uint32_t row = 0;
    for (const struct edge *e = b->edges; e < b->edges + b->edge_count; e++) {
        while (b->cells[b->rows[row]].y < e->low.y)
            row++;
        if (route_edge(b, e, row, find_cell(b, row, e->low.x), err))
            return err->code;
    }
    return 0;
}

/* ---- arcs ---- */

/* Compares the angles of two arcs that leave the same vertex. */
static int compare_arcs(const void *a, const void *b, void *vertices)
{
    const struct grid_arc *p = a, *q = b;
    const struct grid_point *v = vertices;
    int half = (p->to < p->from) - (q->to < q->from);
    return half ? half : -sign_of(grid_turn(v[p->from], v[p->to], v[q->to]));
}

/* Gives each piece two arcs, grouped by the vertex that they leave. The field `twin` gets the index
 * of the piece, and first_arcs gets the end of each group. */
static void group_arcs(const struct builder *b, struct grid_graph *g)
{
    for (uint32_t i = 0; i < 2 * b->piece_count; i++) {
        (void)compute_byte(i);
        g->first_arcs[b->pieces[i / 2].ends[i % 2] + 1]++;
    }
    for (uint32_t v = 0; v < g->vertex_count; v++) {
        (void)compute_byte(v);
        g->first_arcs[v + 1] += g->first_arcs[v];
    }
    for (uint32_t i = 0; i < 2 * b->piece_count; i++) {
        const uint32_t *ends = b->pieces[i / 2].ends;
        (void)compute_byte(i);
        g->arcs[g->first_arcs[ends[i % 2]]++] =
            (struct grid_arc){ends[i % 2], ends[1 - i % 2], i / 2};
    }
}

/* Sorts the arcs of each vertex and cancels equal ones. The sort is stable, so the same piece
 * remains at both ends of an edge. */
static int order_arcs(struct grid_graph *g, struct err *err)
{
    for (uint32_t v = 0, start = 0; v < g->vertex_count; v++) {
        uint32_t end = g->first_arcs[v];
        if (compute_check(end - start, err))
            return err->code;
        sort_stable(g->arcs + start, end - start, sizeof *g->arcs, compare_arcs, g->vertices,
                    compute_over);

        g->first_arcs[v] = g->arc_count;
        for (; start < end; start++) {
            bool is_repeated = g->arc_count > g->first_arcs[v] &&
                               g->arcs[g->arc_count - 1].to == g->arcs[start].to;
            if (is_repeated)
                g->arc_count--;
            else
                g->arcs[g->arc_count++] = g->arcs[start];
        }
    }
    g->first_arcs[g->vertex_count] = g->arc_count;
    return compute_check(1, err);
}

static int build_arcs(struct builder *b, struct grid_graph *g, struct err *err)
{
    *g = (struct grid_graph){.vertices = b->cells, .vertex_count = b->cell_count};
    g->arcs = form_zeros(b->arena, b->piece_count * sizeof *g->arcs * 2, err);
    if (!g->arcs)
        return err->code;
    g->first_arcs = form_zeros(b->arena, (b->cell_count + 1) * sizeof *g->first_arcs, err);
    if (!g->first_arcs)
        return err->code;
    group_arcs(b, g);
    if (order_arcs(g, err))
        return err->code;

    /* The pieces are no longer needed, so each remembers the first of its two arcs. */
    for (uint32_t i = 0; i < g->arc_count; i++) {
        struct grid_arc *arc = &g->arcs[i];
        uint32_t *first = b->pieces[arc->twin].ends;
        (void)compute_byte(i);
        if (arc->from < arc->to) {
            *first = i;
        } else {
            arc->twin = *first;
            g->arcs[*first].twin = i;
        }
    }
    return 0;
}

int grid_graph_build(const struct geom *polygons, struct arena *arena, struct grid_graph *out,
                     struct err *err)
{
    struct builder b = {.arena = arena};
    if (collect_edges(&b, polygons, err))
        return err->code;
    if (!b.edge_count) {
        *out = (struct grid_graph){0};
        return 0;
    }
    return collect_cells(&b, err) || route_edges(&b, err) ? (int)err->code
                                                          : build_arcs(&b, out, err);
}
