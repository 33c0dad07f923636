/* box_terms.c: reads conditions on bounding boxes, and estimates them from the values that the
 * statistics keep. Where those are too few, the shapes are assumed to be spread evenly. */
#include "planner/opt/node/box_terms.h"

#include <math.h>

#include "planner/catalog/privilege/policy.h"
#include "planner/opt/node/estimate.h"
#include "types/expr/imply.h"
#include "types/index/index_class.h"
#include "types/type/extension.h"

/* The share that a shape or a distance of unknown size finds. */
#define SHARE_UNKNOWN 1e-4

static const struct grid_space *find_space(const struct expr *e)
{
    if (e->op != EXPR_FUNC || e->n_args < 2 || !extension_has(e->func) ||
        e->args[0]->type != e->args[1]->type)
        return NULL;
    return item_space_of(e->args[0]->type);
}

bool box_term_read(const struct expr *term, struct box_term *out)
{
    const struct grid_space *space = find_space(term);
    const struct func_info *func = space ? func_info(term->func) : NULL;
    if (!func)
        return false;
    *out = (struct box_term){space, {term->args[0], term->args[1]}};
    if (term->n_args == 2 || !item_names_have(space->within, func->name))
        return item_names_have(space->meeting, func->name);
    out->distance = term->args[2];
    return out->distance->type == TYPE_FLOAT8;
}

const struct grid_space *box_term_space_of_distance(const struct expr *e)
{
    const struct grid_space *space = find_space(e);
    const struct func_info *func = space ? func_info(e->func) : NULL;
    return func && item_names_have(space->distances, func->name) ? space : NULL;
}

/* ---- estimates ---- */

struct box_sample {
    uint32_t count;
    struct grid_box *boxes;
    struct grid_box extent;
    double sides[GRID_AXES_MAX]; /* The mean sides of the boxes. */
    double rows;                 /* It is 0 unless the shape is a column of a table. */
};

static void add_value(struct planner *p, const struct grid_space *space, uint32_t type,
                      const struct datum *value, struct box_sample *sample)
{
    struct grid_box *box = &sample->boxes[sample->count];
    struct err ignored;
    if (value->null || space->find_box(type, value, p->arena, box, &ignored) ||
        !isfinite(box->high[0] - box->low[0] + box->high[1] - box->low[1]))
        return;
    if (!sample->count++)
        sample->extent = *box;
    for (uint32_t i = 0; i < space->axis_count; i++) {
        sample->extent.low[i] = fmin(sample->extent.low[i], box->low[i]);
        sample->extent.high[i] = fmax(sample->extent.high[i], box->high[i]);
        sample->sides[i] += (box->high[i] - box->low[i] - sample->sides[i]) / sample->count;
    }
}

static struct box_sample take_sample(struct planner *p, const struct grid_space *space,
                                     const struct expr *shape, const struct column_facts *f)
{
    struct box_sample sample = {0};
    const struct expr *bare = expr_bare(shape);
    if (bare->op == EXPR_CONST) {
        sample.boxes = arena_new(p->arena, struct grid_box);
        add_value(p, space, shape->type, &bare->value, &sample);
    }
    if (!f->rel)
        return sample;
    const struct stat_column *s = &f->stats;
    sample.rows = f->rows;
    if (s->type != shape->type || !statistics_are_visible(p->b->view, f->rel->object, s->attnum))
        return sample;
    sample.boxes = arena_array(p->arena, struct grid_box, s->n_common + s->n_bounds + 1);
    for (uint32_t i = 0; i < s->n_common + s->n_bounds; i++)
        add_value(p, space, s->type, i < s->n_common ? &s->common[i] : &s->bounds[i - s->n_common],
                  &sample);
    return sample;
}

/* Shapes on the sphere spread in two dimensions, so only the two smallest factors count. */
static double share_if_even(const struct grid_space *space, const struct box_sample *a,
                            const struct box_sample *b, double distance)
{
    double product = 1, largest = space->axis_count == 2 ? 1 : 0;
    for (uint32_t i = 0; i < space->axis_count; i++) {
        double side =
            fmax(a->extent.high[i] - a->extent.low[i], b->extent.high[i] - b->extent.low[i]);
        double factor = side > 0 ? fmin((a->sides[i] + b->sides[i] + 2 * distance) / side, 1) : 1;
        product *= factor;
        largest = fmax(largest, factor);
    }
    return largest > 0 ? product / largest : 0;
}

static double share_near_constant(const struct box_sample *column, const struct grid_box *box,
                                  double distance, double if_even)
{
    enum { HITS_MIN = 3 };
    double hits = 0;
    for (uint32_t i = 0; i < column->count; i++)
        hits += grid_gap(&column->boxes[i], box) <= distance;
    return hits >= HITS_MIN ? hits / column->count : fmin(if_even, (hits + 1) / column->count);
}

double box_term_share(struct planner *p, const struct box_term *term,
                      const struct column_facts *facts, const struct datum *given)
{
    struct box_sample a = take_sample(p, term->space, term->shapes[0], &facts[0]);
    struct box_sample b = take_sample(p, term->space, term->shapes[1], &facts[1]);
    const struct box_sample *large = a.rows > b.rows ? &a : &b, *small = a.rows > b.rows ? &b : &a;
    double distance = given && !given->null ? fmax(given->u.f64, 0) / term->space->within_unit : 0;
    /* The statistics lack long values. Such shapes are assumed to divide the area among them. */
    if (small->rows && (!small->count || !large->count))
        return 1 / (small->count ? large->rows : small->rows);
    if (large->count < 2)
        return SHARE_UNKNOWN;
    double share = share_if_even(term->space, large, small, distance);
    if (term->distance ? !given : !small->count)
        share = fmax(share, SHARE_UNKNOWN);
    else if (small->count && !small->rows)
        share = share_near_constant(large, small->boxes, distance, share);
    return fmin(fmax(share, 1 / large->rows), 1);
}
