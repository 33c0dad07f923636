#include "planner/stat/stat.h"

#include <math.h>
#include <string.h>

#include "planner/stat/stat_missing.h"
#include "types/type/numeric/numeric.h"
#include "types/type/type.h"

static const struct stat_column no_columns[1]; /* tells a stand-in */

const struct stat_table *stat_missing_init(struct stat_missing *missing)
{
    *missing = (struct stat_missing){.table.columns = (void *)(uintptr_t)no_columns};
    return &missing->table;
}

const struct stat_column *stat_column_of(const struct stat_table *t, int32_t attnum)
{
    if (t && t->columns == no_columns)
        ((struct stat_missing *)(uintptr_t)t)->missed |= stat_missing_bit(attnum);
    for (uint32_t i = 0; t && i < t->n_columns; i++)
        if (t->columns[i].attnum == attnum)
            return &t->columns[i];
    return NULL;
}

static double clamp(double x)
{
    return x > 0 ? x < 1 ? x : 1 : 0; /* NaN: 0 */
}

static double common_total(const struct stat_column *c)
{
    double total = 0;
    for (uint32_t i = 0; i < c->n_common; i++)
        total += (double)c->common_frac[i];
    return total;
}

static double as_number(uint32_t type, const struct datum *d);

/* A sample of a cyclic integer column can suggest more values than fit between its bounds. */
static double count_possible(const struct stat_column *c)
{
    if (!c->n_bounds || (c->type != TYPE_INT2 && c->type != TYPE_INT4 && c->type != TYPE_DATE &&
                         c->type != TYPE_INT8))
        return HUGE_VAL;
    return as_number(c->type, &c->bounds[c->n_bounds - 1]) - as_number(c->type, c->bounds) + 1 +
           c->n_common;
}

double stat_distinct(const struct stat_column *c, double table_rows, double rows)
{
    double all = !c || c->distinct == 0 ? STAT_DEFAULT_DISTINCT
                 : c->distinct < 0      ? -c->distinct * table_rows
                                        : fmin(c->distinct, count_possible(c));
    if (all > table_rows)
        all = table_rows;
    if (all < 1 || rows < 1)
        return 1;
    if (rows >= table_rows)
        return all;
    /* Some rows drawn from groups of equal size (Yao; here with repetition). */
    double seen = all * (1 - pow(1 - rows / table_rows, table_rows / all));
    return seen < 1 ? 1 : seen;
}

double stat_equal(const struct stat_column *c, double table_rows, const struct datum *value)
{
    if (!c)
        return STAT_DEFAULT_EQUAL;
    if (value && value->null)
        return 0;
    double distinct = stat_distinct(c, table_rows, table_rows), known = 1 - c->null_frac;
    if (!value)
        return clamp(known / distinct);
    for (uint32_t i = 0; i < c->n_common; i++)
        if (type_compare(c->type, value, &c->common[i]) == 0)
            return (double)c->common_frac[i];
    double rest = clamp(known - common_total(c)), others = distinct - c->n_common;
    if (others < 1)
        return clamp(rest < 1 / (table_rows + 1) ? rest : 1 / (table_rows + 1));
    double each = rest / others;
    /* No rarer than the rarest of the common ones would say. */
    if (c->n_common && each > (double)c->common_frac[c->n_common - 1])
        each = (double)c->common_frac[c->n_common - 1];
    return clamp(each);
}

/* ---- ranges ---- */

static double prefix_number(const uint8_t *at, uint32_t len, uint32_t skip)
{
    double x = 0, scale = 1;
    for (uint32_t i = skip; i < skip + 6; i++) {
        scale /= 256;
        x += (i < len ? at[i] : 0) * scale;
    }
    return x;
}

static double as_number(uint32_t type, const struct datum *d)
{
    if (type == TYPE_NUMERIC) {
        struct arena arena;
        struct numeric n;
        arena_init(&arena, NULL);
        numeric_open(d, &arena, &n);
        double x = numeric_to_f64(&n);
        arena_done(&arena);
        return x;
    }
    switch (d->kind) {
    case PHYS_BOOL:
        return d->u.b;
    case PHYS_INT16:
        return d->u.i16;
    case PHYS_INT32:
        return d->u.i32;
    case PHYS_INT64:
        return (double)d->u.i64;
    case PHYS_FLOAT32:
        return (double)d->u.f32;
    case PHYS_FLOAT64:
        return d->u.f64;
    default:
        return 0;
    }
}

/* Where value lies between low and high, 0 .. 1. */
static double between(uint32_t type, const struct datum *low, const struct datum *value,
                      const struct datum *high)
{
    double l, v, h;
    if (type != TYPE_NUMERIC && low->kind == PHYS_BYTES) {
        const uint8_t *a = view_data(&low->u.bytes), *b = view_data(&high->u.bytes);
        uint32_t n = low->u.bytes.len < high->u.bytes.len ? low->u.bytes.len : high->u.bytes.len,
                 same = 0;
        while (same < n && a[same] == b[same])
            same++;
        l = prefix_number(a, low->u.bytes.len, same);
        h = prefix_number(b, high->u.bytes.len, same);
        v = prefix_number(view_data(&value->u.bytes), value->u.bytes.len, same);
    } else {
        l = as_number(type, low);
        v = as_number(type, value);
        h = as_number(type, high);
    }
    return h > l ? clamp((v - l) / (h - l)) : 0.5;
}

/* The share of a bucket that lies before `at`, 0 .. 1. An outermost bucket that is much wider than
 * its neighbour holds a tail: it begins half as dense as that, and thins out towards the one
 * extreme value that has made it so wide. */
static double below_in_bucket(const struct stat_column *c, uint32_t bucket, double at)
{
    const struct datum *b = c->bounds + bucket;
    bool is_last = bucket + 2 == c->n_bounds;
    if (c->n_bounds < 4 || (bucket && !is_last) ||
        (b->kind == PHYS_BYTES && c->type != TYPE_NUMERIC))
        return at;
    double neighbour = is_last ? between(c->type, b - 1, b, b + 1)
                               : 1 - between(c->type, b, b + 1, b + 2); /* of the two */
    if (neighbour <= 0 || neighbour >= 1.0 / 3)
        return at;
    double steep = (1 - neighbour) / neighbour / 2, from_inside = is_last ? at : 1 - at;
    double inside = steep * from_inside / (1 + (steep - 1) * from_inside);
    return is_last ? inside : 1 - inside;
}

static double below_in_histogram(const struct stat_column *c, const struct datum *value)
{
    uint32_t lo = 0, hi = c->n_bounds; /* first bound > value */
    while (lo < hi) {
        uint32_t mid = (lo + hi) / 2;
        if (type_compare(c->type, &c->bounds[mid], value) <= 0)
            lo = mid + 1;
        else
            hi = mid;
    }
    if (lo == 0)
        return 0;
    if (lo == c->n_bounds)
        return 1;
    double at = between(c->type, &c->bounds[lo - 1], value, &c->bounds[lo]);
    return (lo - 1 + below_in_bucket(c, lo - 1, at)) / (c->n_bounds - 1);
}

double stat_less(const struct stat_column *c, const struct datum *value, bool or_equal)
{
    if (!c || !value)
        return STAT_DEFAULT_RANGE;
    if (value->null)
        return 0;
    double share = 0, rest = clamp(1 - c->null_frac - common_total(c));
    for (uint32_t i = 0; i < c->n_common; i++) {
        int order = type_compare(c->type, &c->common[i], value);
        if (order < 0 || (order == 0 && or_equal))
            share += (double)c->common_frac[i];
    }
    share += rest * (c->n_bounds ? below_in_histogram(c, value) : STAT_DEFAULT_RANGE);
    return clamp(share);
}

/* ---- classes ---- */

static uint32_t find_common(const struct stat_column *c, const struct datum *value)
{
    uint32_t i = 0;
    while (i < c->n_common && type_compare(c->type, value, &c->common[i]) != 0)
        i++;
    return i;
}

uint8_t stat_class_of(const struct stat_column *c, const struct datum *value)
{
    if (value->null)
        return STAT_CLASS_NULL;
    uint32_t at = find_common(c, value);
    if (at < c->n_common)
        return (uint8_t)at;
    double buckets = c->n_bounds ? c->n_bounds - 1 : 1;
    double bucket = c->n_bounds ? below_in_histogram(c, value) * buckets : 0;
    return (uint8_t)(STAT_COMMON_MAX + fmin(bucket, buckets - 1));
}

bool stat_classes_equal(const struct stat_column *c, const struct datum *value, float *passes)
{
    uint32_t at = value && !value->null ? find_common(c, value) : c->n_common;
    if (at < c->n_common)
        passes[at] = 1;
    return at < c->n_common;
}

void stat_classes_less(const struct stat_column *c, const struct datum *value, bool or_equal,
                       float *passes)
{
    for (uint32_t i = 0; i < c->n_common; i++)
        passes[i] = type_compare(c->type, &c->common[i], value) < (int)or_equal;
    double below = c->n_bounds ? below_in_histogram(c, value) * (c->n_bounds - 1) : 0.5;
    for (uint32_t i = 0; i < STAT_BUCKETS_MAX; i++)
        passes[STAT_COMMON_MAX + i] = (float)clamp(below - i);
}
